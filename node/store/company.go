package store

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/shard"
	"millrace/wal"
)

// The other brokers of a cluster: whether there are any, who holds the catalog, and where they listen. The catalog says so. What a
// node was started with, and what its data directory remembers, is where it looks before it has the catalog.

// company is a set as its part that deals with the other brokers sees it.
type company struct{ *Set }

func companyOf(s *Set) company { return company{s} }

// Alone says that no other node belongs to the cluster.
func Alone(s *Set) bool {
	if s.cluster == nil {
		return true
	}
	own, ok := s.shards.Load().Get(0)
	return ok && len(own.Members()) <= 1 && s.Catalog().Brokers.Len() <= 1
}

// linked says whether this node talks to others, or lets them come.
func (s company) linked() bool {
	return !s.o.alone() || s.o.PeerListen != "" || s.identity.Replica != 0
}

// catalogReplica is this node's replica of the catalog and all replicas that it knows; joins says that it is a new one, which
// others have to bring up.
func catalogReplica(i *Identity, own wal.RecoveredShard) (replica uint64, members []shard.Member, joins bool, err error) {
	if len(own.State) > 0 {
		replica, members, err = shard.Recorded(own)
		for n := range members { // a record of an older release, of a cluster of one node
			if m := &members[n]; m.Node < 0 && m.Replica == replica {
				m.Node, m.Directory = i.Node, i.Directory
			}
		}
		return replica, members, false, err
	}
	for _, m := range i.Controllers {
		members = append(members, shard.Member{Replica: m.Replica, Node: m.Node, Directory: m.Directory})
	}
	self, _ := i.controller(i.Node)
	return self.Replica, members, i.Replica != 0, nil
}

// startLinks begins to listen for other nodes and to dial those that are known. A free port is the same one after a restart, unless
// somebody else has taken it.
func (s company) startLinks() error {
	listen, given := s.o.PeerListen, ""
	if i := slices.IndexFunc(s.o.Peers, func(p peer.Address) bool { return p.Node == s.o.Node }); i >= 0 {
		given = s.o.Peers[i].Addr
	}
	listen = cmp.Or(listen, given, anyPort)
	_, port, ok := cutPort(listen)
	if !ok {
		return fmt.Errorf("the address for peers, %s, has no port", listen)
	}
	o := peer.Options{
		Self: s.identity.hello(), Listen: listen, Peers: s.peerList(), Secret: s.o.Secret, QueueBytes: s.o.PeerQueueBytes,
		Transport: s.o.PeerTransport, Certified: s.o.PeerTransport != nil,
		Relay:    func() bool { return s.Level() >= level.Six },
		Measured: func(node int32, roundTrip time.Duration) { s.cluster.measured(node, roundTrip) },
	}
	var err error
	if last := s.lastAddress(); port == "0" && last != "" && s.o.PeerAdvertise == "" {
		name, port, _ := cutPort(last)
		if listen != anyPort {
			name, _, _ = cutPort(listen)
		}
		o.Listen = name + ":" + port
		if s.links, err = peer.Start(s.host, o, handler{s.Set}); err != nil {
			s.host.Log.Warn("the other brokers reached this one at an address that it cannot have again; they will be told another one", "address", last, "error", err)
			o.Listen = listen
		}
	}
	if s.links == nil {
		if s.links, err = peer.Start(s.host, o, handler{s.Set}); err != nil {
			return err
		}
	}
	s.peerAddress = cmp.Or(s.o.PeerAdvertise, given, reachable(s.links.Addr(), s.o.PeerHost))
	return nil
}

// anyPort is where a node listens for others that nobody has told where to.
const anyPort = "127.0.0.1:0"

// lastAddress is where the others reached this node before it was started.
func (s company) lastAddress() string {
	if own, ok := s.Catalog().Broker(s.o.Node); ok && own.Peer != "" {
		return own.Peer
	}
	if i := slices.IndexFunc(s.identity.Peers, func(p peer.Address) bool { return p.Node == s.o.Node }); i >= 0 {
		return s.identity.Peers[i].Addr
	}
	return ""
}

// reachable is where others reach a listener. One on all addresses of a machine is reached by the name that the machine has.
func reachable(addr, name string) string {
	at, port, _ := cutPort(addr)
	if ip, err := netip.ParseAddr(strings.Trim(at, "[]")); name == "" || at != "" && (err != nil || !ip.IsUnspecified()) {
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

// PeerList is where the nodes of the cluster listen for each other; none when nobody can join a lone one.
func PeerList(s *Set) []peer.Address {
	if s.cluster == nil {
		return nil
	}
	return companyOf(s).everyone()
}

// everyone is peerList with this node.
func (s company) everyone() []peer.Address {
	list := s.peerList()
	own := slices.IndexFunc(list, func(p peer.Address) bool { return p.Node == s.o.Node })
	if own < 0 {
		return append(list, peer.Address{Node: s.o.Node, Addr: s.peerAddress})
	}
	list[own].Addr = cmp.Or(s.o.PeerAdvertise, list[own].Addr)
	return list
}

// VotingNodes are those whose majority changes the catalog.
func VotingNodes(s *Set) []int32 {
	var nodes []int32
	for _, m := range s.catalog.Members() {
		if !m.Learner {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// PeerAddress is where the other brokers reach this one; empty when they cannot.
func PeerAddress(s *Set) string { return s.peerAddress }

// peerList is where all nodes of the cluster listen, as far as this one knows. The addresses that it was started with hold for the
// directories that the cluster knew then.
func (s company) peerList() []peer.Address {
	image, list := s.Catalog(), slices.Clone(s.o.Peers)
	find := func(node int32) int {
		return slices.IndexFunc(list, func(p peer.Address) bool { return p.Node == node })
	}
	for _, p := range s.identity.Peers {
		if find(p.Node) < 0 {
			list = append(list, p)
		}
	}
	given := len(s.o.Peers)
	for _, b := range image.Brokers.All {
		at := find(b.Node)
		was, known := s.identity.controller(b.Node)
		switch {
		case b.Peer == "":
		case at < 0:
			list = append(list, peer.Address{Node: b.Node, Addr: b.Peer})
		case at >= given || known && was.Directory != b.Directory:
			list[at].Addr = b.Peer
		}
	}
	for _, p := range s.cluster.strangers.told.Load().addresses(image) {
		if at := find(p.Node); at >= 0 {
			list[at] = p
		} else {
			list = append(list, p)
		}
	}
	return slices.DeleteFunc(list, func(p peer.Address) bool {
		_, registered := image.Broker(p.Node)
		return !registered && wasHere(image, p.Node)
	})
}

// wasHere says whether a node has been a broker whose directory is gone for good.
func wasHere(image *catalog.Image, node int32) bool {
	for _, was := range image.Gone.All {
		if was == node {
			return true
		}
	}
	return false
}

// followPeers is the task that lets the links follow the catalog, and that tells the catalog where this node listens.
func (s company) followPeers(w host.Waiter) {
	s.WatchCatalog(w)
	list := s.peerList()
	s.links.SetPeers(list) // a broker may have joined since the links began
	var heardOf []shard.Member
	for !s.stopped() {
		if now := s.heardOf(); !slices.Equal(now, heardOf) {
			heardOf = now
			shard.Acquaint(s.catalog, now)
		}
		now := s.peerList()
		for _, p := range list { // one that is unregistered may come back, unless its directory is gone for good
			if !slices.ContainsFunc(now, func(o peer.Address) bool { return o.Node == p.Node }) && !wasHere(s.Catalog(), p.Node) {
				now = append(now, p)
			}
		}
		if !slices.Equal(now, list) {
			list = now
			s.links.SetPeers(now)
		}
		s.tellPeer()
		w.Wait()
	}
}

// tellPeer registers this node once more when the catalog does not say where it listens: at level 3 it could not.
func (s company) tellPeer() {
	own, ok := s.Catalog().Broker(s.o.Node)
	if !ok || own.Fenced || own.Peer != "" || s.Catalog().Level() < level.Four || own.Incarnation != s.identity.Incarnation || s.peerAddress == "" {
		return
	}
	r := s.Change(catalog.RegisterBroker{
		Node: own.Node, Incarnation: own.Incarnation, Directory: own.Directory, Rack: own.Rack, Listeners: own.Listeners, Lanes: own.Lanes,
		Boots: own.Boots, Machine: own.Machine, Peer: s.peerAddress,
	}, s.host.Clock.Now().Add(servedFor))
	if r.Error != wire.ErrNone {
		s.host.Log.Warn("the catalog has not heard where this node listens for others", "error", r.Error, "reason", r.Message)
	}
}

// awaitCompany waits while the cluster is this node.
func (s company) awaitCompany(w host.Waiter) {
	if !Alone(s.Set) {
		return
	}
	s.WatchCatalog(w)
	defer s.UnwatchCatalog(w)
	for Alone(s.Set) && !s.stopped() {
		w.Wait()
	}
}

// remember notes in the identity who holds the catalog and where the nodes listen, for the next start; false says that it knows. Who
// has not changed since the cluster was formed needs no notes.
func (s company) remember(i *Identity) bool {
	all := s.catalog.Members()
	members, own := newestMembers(all), uint64(0)
	for _, m := range all {
		if m.Node == i.Node && m.Directory == i.Directory {
			own = m.Replica
		}
	}
	if own == 0 || slices.Equal(members, i.Controllers) {
		return false
	}
	i.Controllers, i.Replica, i.Peers = members, own, s.everyone()
	return true
}

// newestMembers are replicas of the catalog, one for each node, in their order: a node whose disk is replaced has two for a while.
func newestMembers(all []shard.Member) []catalog.Member {
	var members []catalog.Member
	for _, m := range all {
		at := slices.IndexFunc(members, func(o catalog.Member) bool { return o.Node == m.Node })
		switch is := (catalog.Member{Node: m.Node, Directory: m.Directory, Replica: m.Replica, Generation: 1}); {
		case at < 0:
			members = append(members, is)
		case members[at].Replica < m.Replica:
			members[at] = is
		}
	}
	slices.SortFunc(members, func(a, b catalog.Member) int { return cmp.Compare(a.Node, b.Node) })
	return members
}

// admit decides whether a node is let in. It is a pure function.
func admit(self *Identity, peers []int32, image *catalog.Image, hello peer.Hello) error {
	registered, known := image.Broker(hello.Node)
	member, founder := self.controller(hello.Node)
	if i := slices.IndexFunc(image.Controllers, func(m catalog.Member) bool { return m.Node == hello.Node }); i >= 0 {
		member, founder = image.Controllers[i], true
	}
	switch {
	case self.formed() && hello.Node < 0: // it can ask to be taken in, and nothing else
		return nil
	case !known && !founder && !slices.Contains(peers, hello.Node) && (!self.formed() || hello.Cluster != self.ClusterID):
		return fmt.Errorf("node %d is not among the peers %s with which node %d was started", hello.Node, listNodes(peers), self.Node)
	case !self.formed():
		return nil
	case hello.Cluster != "" && hello.Cluster != self.ClusterID:
		return fmt.Errorf("node %d belongs to cluster %s, node %d to cluster %s: check the list of peers and the data directories",
			hello.Node, hello.Cluster, self.Node, self.ClusterID)
	}
	if node, gone := image.Gone.Get(hello.Directory); gone {
		return fmt.Errorf(catalog.GivenUp, catalog.ID(hello.Directory), node)
	}
	directory := member.Directory
	if known {
		directory = registered.Directory
	}
	switch {
	case directory == hello.Directory:
	case hello.Cluster == "" && known && replaced(image, directory): // it asks to be taken in, with the peers that it always had
		return nil
	case hello.Cluster != "": // the catalog has admitted it, and this node will hear so
		return fmt.Errorf("node %d %s", hello.Node, peer.NotYet)
	case !known && !founder:
		return errors.New(notMember(hello.Node, self.ClusterID, self.nodes()))
	default:
		return errors.New(wiped(hello.Node, self.ClusterID, directory))
	}
	if known && registered.Boots > 0 {
		return copied(registered, hello)
	}
	return nil
}

// replaced says that the directory of a broker is gone for good, so that it can come back with another one.
func replaced(image *catalog.Image, directory catalog.ID) bool {
	_, gone := image.Gone.Get(directory)
	return gone
}

// goneForGood ends the refusal of a directory that was given up.
var goneForGood = catalog.GivenUp[strings.LastIndex(catalog.GivenUp, "%d")+len("%d"):]

// notMember is the sentence for an empty node that was started with the peers of a cluster that does not know it.
func notMember(node int32, cluster string, nodes []int32) string {
	return fmt.Sprintf("node %d is not a member of cluster %s, which consists of the nodes %s: let it join with `millrace start --join HOST:PORT`",
		node, cluster, listNodes(nodes))
}

// copied says whether a node comes with an old copy of its data directory, or with a clone.
func copied(b *catalog.Broker, hello peer.Hello) error {
	switch {
	case hello.Boots < b.Boots:
		return peer.OldCopyError(fmt.Sprintf("the data directory of node %d is an old copy, or a copy of it was started meanwhile: this is its start %d, "+
			"but the cluster has seen start %d; %s", hello.Node, hello.Boots, b.Boots, peer.AdviceOnCopies))
	case hello.Boots == b.Boots && b.Incarnation != catalog.ID{} && hello.Incarnation != b.Incarnation:
		return fmt.Errorf("the data directory of node %d is a copy, and another process runs on the original: stop one of the two, and delete its copy", hello.Node)
	}
	return nil
}

// memberNodes are the nodes of a shard's replicas, in order.
func memberNodes(s *shard.Shard) []int32 {
	var nodes []int32
	for _, m := range s.Members() {
		nodes = append(nodes, m.Node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// guest says that a node belongs to the cluster no more than to ask to be taken in.
func guest(node int32) bool { return node < 0 }
