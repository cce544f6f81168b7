package store

import (
	"slices"
	"strings"
	"time"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
)

// Strangers are brokers that came while this one was away. The catalog tells of them, but its leader may be one, and nobody listens to
// a stranger. So a node that goes on refusing one asks the other brokers who is there, as one that joins does. They name all replicas of
// the catalog with their addresses. That holds until the catalog here says the same.

// strangeFor is how long a stranger is refused before the others are asked: mostly the catalog tells of it first. askAboutFor is how long
// they are asked.
const (
	discoverAfter    = 2 * time.Second
	discoveryTimeout = 5 * time.Second
)

// discovery is what a node knows of them.
type discovery struct {
	// rejected brings the directories of those that were not let in.
	rejected *host.Queue[catalog.ID]
	reported *host.Snapshot[reportedMembers]
}

// reportedMembers is what other brokers have said: the replicas of the catalog, and where nodes listen. It never changes.
type reportedMembers struct {
	members []catalog.Member
	peers   []peer.Address
}

func newDiscovery(t host.Tasks, w host.Waiter) discovery {
	return discovery{host.NewQueue[catalog.ID](t, 1, w), host.NewSnapshot(t, &reportedMembers{})}
}

// admit lets a node in after all that the catalog here does not know yet, when others have told of it.
func (s *discovery) admit(hello peer.Hello, refusal error) error {
	if refusal == nil || !strings.HasSuffix(refusal.Error(), peer.NotYet) {
		return refusal
	}
	if slices.ContainsFunc(s.reported.Load().members, func(m catalog.Member) bool { return m.Node == hello.Node && m.Directory == hello.Directory }) {
		return nil
	}
	s.rejected.Post(hello.Directory)
	return refusal
}

// knownReplicas are the replicas of the catalog that raft may not know here yet: brokers are admitted first, and others may have told of more.
func (m *membership) knownReplicas() []shard.Member {
	var all []shard.Member
	for _, c := range slices.Concat(m.set.Catalog().Controllers, m.discovery.reported.Load().members) {
		is := shard.Member{Replica: c.Replica, Node: c.Node, Directory: c.Directory}
		if _, gone := m.set.Catalog().Gone.Get(c.Directory); !gone && !slices.Contains(all, is) {
			all = append(all, is)
		}
	}
	return all
}

// addresses are where nodes listen whose directories the catalog here does not know.
func (h *reportedMembers) addresses(image *catalog.Image) []peer.Address {
	return slices.DeleteFunc(slices.Clone(h.peers), func(p peer.Address) bool {
		i := slices.IndexFunc(h.members, func(m catalog.Member) bool { return m.Node == p.Node })
		if i < 0 {
			return true
		}
		known, registered := image.Broker(p.Node)
		_, gone := image.Gone.Get(h.members[i].Directory)
		return gone || registered && known.Directory == h.members[i].Directory
	})
}

// runDiscovery is the task that asks about them.
func (m *membership) runDiscovery(w host.Waiter) {
	since := map[catalog.ID]host.Instant{}
	var refused []catalog.ID
	for !m.set.stopped() {
		w.Wait()
		refused, _ = m.discovery.rejected.Drain(refused[:0])
		now, lasts := m.set.host.Clock.Now(), false
		for _, directory := range refused {
			first, again := since[directory]
			if !again {
				since[directory] = now
			}
			lasts = lasts || again && now.Sub(first) >= discoverAfter
		}
		if lasts && m.discover() {
			clear(since)
		}
	}
}

// discover asks the other brokers who belongs to the cluster, and believes it; false says that nobody has answered.
func (m *membership) discover() bool {
	s := m.set
	through := slices.DeleteFunc(m.peerList(), func(p peer.Address) bool { return p.Node == s.o.Node })
	o := JoinOptions{Secret: s.o.Secret, Transport: s.o.PeerTransport, Cancel: s.stopping, Knows: s.o.Knows}
	a, err := requestJoin(s.host, s.cluster.self.Load(), &o, through, m.address, s.host.Clock.Now().Add(discoveryTimeout))
	if err != nil {
		s.host.Log.Info("cannot discover brokers that joined while this node was offline; retrying", "reason", err)
		return false
	}
	told := &reportedMembers{}
	if told.members, err = controllersFromMeta(a.Controllers); err != nil {
		s.host.Log.Warn("cannot decode the membership response of a broker", "error", err)
		return false
	}
	for _, p := range a.Peers {
		told.peers = append(told.peers, peer.Address{Node: p.Node, Addr: p.Address})
	}
	m.discovery.reported.Store(told)
	s.metadata.changes.Wake() // for followPeers
	s.host.Log.Info("discovered brokers that joined while this node was offline", "cluster", listNodes(nodesOf(told.members)))
	return true
}
