package store

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
)

// The catalog is the authority on members and their addresses. Until the local image has them, a node uses the
// configured peers and the meta file.

// membership tracks the brokers of the cluster and their peer addresses, and admits new brokers.
type membership struct {
	// recorded are the members that updateIdentity saw last. Only the level task uses it.
	recorded []shard.Member
	set      *Set
	// address is this node's advertised peer address. It is empty until startLinks has run.
	address string
	// discovery tracks the peers that the local catalog does not list yet. startCluster initializes it.
	discovery discovery
	// announced are the addresses that peers have announced (address.go). Only the cluster task stores them.
	announced *host.Snapshot[[]announcedAddress]
}

// Alone reports whether this node is the only member of its cluster.
func (s *Set) Alone() bool {
	if s.cluster == nil {
		return true
	}
	own, ok := s.shards.Load().Get(0)
	return ok && len(own.Members()) <= 1 && s.Catalog().Brokers.Len() <= 1
}

// linked reports whether this node has peers or accepts joins.
func (s *Set) linked() bool {
	return !s.o.alone() || s.o.PeerListen != "" || s.identity.Replica != 0
}

// startLinks starts listening for peers and dialling the known ones.
func (m *membership) startLinks() (err error) {
	s := m.set
	o := peer.Options{
		Self: s.cluster.hello(), Peers: m.peerList(), QueueBytes: s.o.PeerQueueBytes,
		Opened: s.o.Opened, Carried: s.countCarried,
		Interests: s.cluster.topology.interests, Reachable: s.cluster.dialsOnDemand, AppendStreams: s.appendStreams,
		Relay: true, StartedLater: s.startedLater,
		Measured: func(node int32, roundTrip time.Duration) { s.cluster.measured(node, roundTrip) },
	}
	s.links, m.address, err = s.o.listenForPeers(s.host, o, lastPeerAddress(&s.identity, s.Catalog()), handler{s})
	if err != nil {
		return err
	}
	s.peers.Links = s.links
	return nil
}

// reachable returns the address to advertise for a listener: a wildcard address is replaced by the machine's name.
func reachable(addr, name string) string {
	at, port, _ := cutPort(addr)
	ip, err := netip.ParseAddr(strings.Trim(at, "[]"))
	wildcard := at == "" || (err == nil && ip.IsUnspecified())
	if name == "" || !wildcard {
		return addr
	}
	if strings.Contains(name, ":") && !strings.HasPrefix(name, "[") {
		name = "[" + name + "]"
	}
	return name + ":" + port
}

func cutPort(addr string) (name, port string, ok bool) {
	i := strings.LastIndexByte(addr, ':')
	if i < 0 {
		return addr, "", false
	}
	return addr[:i], addr[i+1:], true
}

// PeerList returns the peer addresses of all nodes, or nil for a single node that accepts no joins.
func (s *Set) PeerList() []peer.Address {
	if s.cluster == nil {
		return nil
	}
	return s.membership.allPeers()
}

// allPeers is peerList including this node.
func (m *membership) allPeers() []peer.Address {
	list := m.peerList()
	own := slices.IndexFunc(list, func(p peer.Address) bool { return p.Node == m.set.o.Node })
	if own < 0 {
		return append(list, peer.Address{Node: m.set.o.Node, Addr: m.address})
	}
	list[own].Addr = cmp.Or(m.set.o.PeerAdvertise, list[own].Addr)
	return list
}

// VotingNodes returns the voters of the controller quorum.
func (s *Set) VotingNodes() []int32 {
	var nodes []int32
	for _, m := range s.catalog.Members() {
		if !m.Learner {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// PeerAddress returns this node's advertised peer address, or "" if it has none.
func (s *Set) PeerAddress() string { return s.membership.address }

// peerList returns the known peer addresses: recordedPeers, and those that were discovered or announced since.
func (m *membership) peerList() []peer.Address {
	s := m.set
	image := s.Catalog()
	list := recordedPeers(&s.o, &s.identity, image)
	for _, p := range m.discovery.reported.Load().addresses(image) {
		if i := slices.IndexFunc(list, func(known peer.Address) bool { return known.Node == p.Node }); i >= 0 {
			list[i] = p
		} else {
			list = append(list, p)
		}
	}
	return slices.DeleteFunc(m.withAnnounced(list, image), func(p peer.Address) bool {
		_, registered := image.Broker(p.Node)
		return !registered && recovery.HasLostDirectory(image, p.Node)
	})
}

// recordedPeers returns the peer addresses in the configuration, the meta file and an image. A configured address takes
// precedence as long as the node still has the data directory that the meta file knows.
func recordedPeers(o *Options, identity *datadir.Identity, image *catalog.Image) []peer.Address {
	list, positions := make([]peer.Address, 0, image.Brokers.Len()), make(map[int32]int, image.Brokers.Len())
	put := func(p peer.Address, replace bool) {
		if at, listed := positions[p.Node]; !listed {
			positions[p.Node] = len(list)
			list = append(list, p)
		} else if replace {
			list[at] = p
		}
	}
	for _, p := range slices.Concat(o.Peers, identity.Peers) {
		put(p, false)
	}
	for _, b := range image.Brokers.All {
		if b.Peer == "" {
			continue
		}
		replace := true
		if at, listed := positions[b.Node]; listed && at < len(o.Peers) {
			previous, known := identity.Controller(b.Node)
			replace = known && previous.Directory != b.Directory
		}
		put(peer.Address{Node: b.Node, Addr: b.Peer}, replace)
	}
	return list
}

// followPeers is the task that updates the links from the catalog.
func (m *membership) followPeers(w host.Waiter) {
	s := m.set
	s.WatchCatalog(w)
	list := m.peerList()
	s.links.SetPeers(list) // a broker may have joined since startLinks
	var known []shard.Member
	for !s.tasks.Stopped() {
		if now := m.knownReplicas(); !slices.Equal(now, known) {
			known = now
			s.catalog.Discover(now)
		}
		now := m.peerList()
		// Keep dialling an unregistered broker: it may return, unless its directory was declared lost.
		listed := make(map[int32]bool, len(now))
		for _, p := range now {
			listed[p.Node] = true
		}
		for _, p := range list {
			if !listed[p.Node] && !recovery.HasLostDirectory(s.Catalog(), p.Node) {
				now = append(now, p)
			}
		}
		if !slices.Equal(now, list) {
			list = now
			s.links.SetPeers(now)
		}
		w.Wait()
	}
}

// awaitPeers blocks while this node is the only member of its cluster.
func (s *Set) awaitPeers(w host.Waiter) {
	if !s.Alone() {
		return
	}
	s.WatchCatalog(w)
	defer s.UnwatchCatalog(w)
	for s.Alone() && !s.tasks.Stopped() {
		w.Wait()
	}
}

// updateIdentity copies the catalog's members and their addresses into the identity, for the next start, and reports
// whether it changed anything. The initial membership needs no update.
func (m *membership) updateIdentity(i *datadir.Identity) bool {
	all := m.set.catalog.Members()
	if slices.Equal(all, m.recorded) {
		return false
	}
	m.recorded = all
	members, own := newestMembers(all), uint64(0)
	for _, c := range all {
		if c.Node == i.Node && c.Directory == i.Directory {
			own = c.Replica
		}
	}
	if own == 0 || slices.Equal(members, i.Controllers) {
		return false
	}
	i.Controllers, i.Replica, i.Peers = members, own, m.allPeers()
	return true
}

// newestMembers returns the newest catalog replica of each node, sorted by node. A node has two while its disk is being
// replaced.
func newestMembers(all []shard.Member) []catalog.Member {
	members := make([]catalog.Member, len(all))
	for i, m := range all {
		members[i] = catalog.Member{Node: m.Node, Directory: m.Directory, Replica: m.Replica, Generation: 1}
	}
	slices.SortFunc(members, func(a, b catalog.Member) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(b.Replica, a.Replica))
	})
	return slices.CompactFunc(members, func(a, b catalog.Member) bool { return a.Node == b.Node })
}

// memberNodes returns the sorted nodes of a shard's replicas.
func memberNodes(s *shard.Shard) []int32 {
	var nodes []int32
	for _, m := range s.Members() {
		nodes = append(nodes, m.Node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// guest reports whether a node id is that of a non-member, which may only ask to join or to be replaced.
func guest(node int32) bool { return node < 0 }
