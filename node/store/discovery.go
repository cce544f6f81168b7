package store

import (
	"slices"
	"time"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/shard"
)

// Brokers may join while this one is offline. The catalog lists them, but its leader may be one of them, and unknown
// peers are rejected. A node that keeps rejecting one therefore sends a join request to the other brokers, whose
// response lists all catalog replicas with their addresses. That list holds until the local catalog has caught up.

const (
	// discoverAfter is how long an unknown peer is rejected before discovery starts; usually the catalog catches up
	// first. discoveryTimeout limits one attempt.
	discoverAfter    = 2 * time.Second
	discoveryTimeout = 5 * time.Second
)

// discovery tracks brokers that the local catalog does not list yet.
type discovery struct {
	// rejected receives the directory ids of peers that were rejected as unknown.
	rejected *host.Queue[catalog.ID]
	reported *host.Snapshot[reportedMembers]
}

// reportedMembers are the catalog replicas and peer addresses that another broker reported. It is immutable.
type reportedMembers struct {
	members []catalog.Member
	peers   []peer.Address
}

func newDiscovery(t host.Tasks, w host.Waiter) discovery {
	return discovery{host.NewQueue[catalog.ID](t, 1, w), host.NewSnapshot(t, &reportedMembers{})}
}

// admit overrides the rejection of an unknown peer if another broker has reported it as a member.
func (s *discovery) admit(hello peer.Hello, refusal error) error {
	if peer.CodeOf(refusal) != peer.RefusedForNow {
		return refusal
	}
	if slices.ContainsFunc(s.reported.Load().members, func(m catalog.Member) bool {
		return m.Node == hello.Node && m.Directory == hello.Directory
	}) {
		return nil
	}
	s.rejected.Post(hello.Directory)
	return refusal
}

// knownReplicas returns catalog replicas that the local Raft configuration may lack: admitted brokers and discovered
// ones.
func (m *membership) knownReplicas() []shard.Member {
	var all []shard.Member
	seen := map[shard.Member]bool{}
	for _, c := range slices.Concat(m.set.Catalog().Controllers, m.discovery.reported.Load().members) {
		member := shard.Member{Replica: c.Replica, Node: c.Node, Directory: c.Directory}
		if _, gone := m.set.Catalog().Gone.Get(c.Directory); !gone && !seen[member] {
			seen[member] = true
			all = append(all, member)
		}
	}
	return all
}

// addresses returns the addresses of nodes whose data directory the local catalog does not list.
func (h *reportedMembers) addresses(image *catalog.Image) []peer.Address {
	return slices.DeleteFunc(slices.Clone(h.peers), func(p peer.Address) bool {
		i := slices.IndexFunc(h.members, func(m catalog.Member) bool { return m.Node == p.Node })
		if i < 0 {
			return true
		}
		known, registered := image.Broker(p.Node)
		_, gone := image.Gone.Get(h.members[i].Directory)
		return gone || (registered && known.Directory == h.members[i].Directory)
	})
}

// runDiscovery is the task that starts discovery when an unknown peer keeps being rejected.
func (m *membership) runDiscovery(w host.Waiter) {
	since := map[catalog.ID]host.Instant{}
	var refused []catalog.ID
	for !m.set.tasks.Stopped() {
		w.Wait()
		refused, _ = m.discovery.rejected.Drain(refused[:0])
		now, persists := m.set.host.Clock.Now(), false
		for _, directory := range refused {
			first, again := since[directory]
			if !again {
				since[directory] = now
			}
			persists = persists || (again && now.Sub(first) >= discoverAfter)
		}
		if persists && m.discover() {
			clear(since)
		}
	}
}

// discover fetches the member list from another broker and reports whether it succeeded.
func (m *membership) discover() bool {
	s := m.set
	through := slices.DeleteFunc(m.peerList(), func(p peer.Address) bool { return p.Node == s.o.Node })
	for i, p := range through { // a look-up may take longer than the attempt
		through[i] = s.links.LastGood(p)
	}
	o := JoinOptions{
		Secret: s.o.Secret, Transport: s.o.PeerTransport, Transition: s.o.PeerTransition, Cancel: s.tasks.Stopping(),
		Knows: s.o.Knows, ClusterID: s.cluster.self.Load().ClusterID,
	}
	a, err := requestJoin(s.host, s.cluster.self.Load(), &o, through, m.address, s.peers.Deadline(discoveryTimeout))
	if err != nil {
		s.host.Log.Info("cannot discover brokers that joined while this node was offline; retrying", "reason", err)
		return false
	}
	reported := &reportedMembers{}
	if reported.members, err = datadir.ControllersFromMeta(a.Controllers); err != nil {
		s.limited.Warn("cannot decode the membership response of a broker", "error", err)
		return false
	}
	for _, p := range a.Peers {
		reported.peers = append(reported.peers, peer.Address{Node: p.Node, Addr: p.Address})
	}
	m.discovery.reported.Store(reported)
	s.metadata.changes.Wake() // makes followPeers dial the discovered brokers
	s.host.Log.Info("discovered brokers that joined while this node was offline",
		"cluster", catalog.ListNodes(catalog.NodesOf(reported.members)))
	return true
}
