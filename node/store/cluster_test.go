package store

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/store/internal/peercall"
)

func threeControllers() []catalog.Member {
	var members []catalog.Member
	for n := range 3 {
		members = append(members, catalog.Member{
			Node: int32(n + 1), Directory: catalog.ID{byte(n + 1)}, Replica: uint64(n + 1), Generation: 1,
		})
	}
	return members
}

// TestBootstrapDecision checks whether an empty node waits, creates a cluster, joins one or fails, given its peers'
// responses.
func TestBootstrapDecision(t *testing.T) {
	peers := []int32{1, 2, 3}
	empty := func(node int32) peerIdentity {
		return peerIdentity{node: node, directory: catalog.ID{byte(node)}, peers: peers}
	}
	formed := func(node int32) peerIdentity {
		i := empty(node)
		i.cluster, i.controllers = "c", threeControllers()
		return i
	}
	with := func(i peerIdentity, change func(*peerIdentity)) peerIdentity {
		change(&i)
		return i
	}
	for _, c := range []struct {
		name    string
		self    int32
		answers []peerIdentity
		want    string
	}{
		{"nobody answers", 1, nil, "wait"},
		{"one is silent", 1, []peerIdentity{empty(2)}, "wait"},
		{"all are empty", 1, []peerIdentity{empty(2), empty(3)}, "found"},
		{"not the lowest", 2, []peerIdentity{empty(1), empty(3)}, "wait"},
		{"one is formed", 2, []peerIdentity{formed(1)}, "join"},
		{"the founder was wiped", 1, []peerIdentity{empty(2), with(formed(3), func(i *peerIdentity) {
			i.controllers[0].Directory = catalog.ID{9}
		})}, "error: is registered in cluster c with data directory"},
		{"not a member", 3, []peerIdentity{with(formed(1), func(i *peerIdentity) {
			i.controllers = i.controllers[:2]
		})}, "error: is not a member"},
		{"other peers", 1, []peerIdentity{with(empty(2), func(i *peerIdentity) {
			i.peers = []int32{1, 2, 4}
		})}, "error: started with peers 1, 2, 4"},
		{"another node's address", 1, []peerIdentity{with(empty(3), func(i *peerIdentity) {
			i.node = 2
		})}, "error: correct the list"},
	} {
		f := bootstrap{
			self: datadir.Identity{Node: c.self, Directory: catalog.ID{byte(c.self)}}, peers: peers,
			responses: map[int32]peerIdentity{},
		}
		for i, a := range c.answers {
			at := a.node
			if c.name == "another node's address" {
				at = []int32{3}[i]
			}
			f.responses[at] = a
		}
		join, members, err := f.decide()
		got := "wait"
		switch {
		case err != nil:
			got = "error: " + err.Error()
		case join != nil:
			got = "join"
		case members != nil:
			got = "found"
			if len(members) != len(peers) {
				t.Errorf("%s: got members %v, want all peers", c.name, members)
			}
		}
		if c.want != got && (!strings.HasPrefix(c.want, "error: ") ||
			!strings.Contains(got, strings.TrimPrefix(c.want, "error: "))) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

// TestAdmission checks which peer handshakes are accepted.
func TestAdmission(t *testing.T) {
	image, _ := catalog.Apply(catalog.Empty(), 1, catalog.RegisterBroker{
		Node: 2, Directory: catalog.ID{2}, Incarnation: catalog.ID{7}, Boots: 5,
	})
	self := &datadir.Identity{Node: 1, ClusterID: "c", Directory: catalog.ID{1}, Controllers: threeControllers()}
	image, _ = catalog.Apply(image, 2, catalog.RegisterBroker{
		Node: 1, Directory: catalog.ID{1}, Incarnation: catalog.ID{6}, Boots: 1,
	})
	joined := &datadir.Identity{Node: 3, ClusterID: "c", Directory: catalog.ID{3}, Controllers: threeControllers()}
	peers := []int32{1, 2, 3, 4}
	for _, c := range []struct {
		name  string
		self  *datadir.Identity
		hello peer.Hello
		want  string
	}{
		{"a member", self, peer.Hello{Cluster: "c", Node: 2, Directory: [16]byte{2}, Boots: 6}, ""},
		{"the registered one",
			self, peer.Hello{Cluster: "c", Node: 2, Directory: [16]byte{2}, Incarnation: [16]byte{7}, Boots: 5}, ""},
		{"a member that has not heard yet", self, peer.Hello{Node: 3, Directory: [16]byte{3}, Boots: 1}, ""},
		{"another cluster", self, peer.Hello{Cluster: "d", Node: 2, Directory: [16]byte{2}, Boots: 6},
			"belongs to cluster d"},
		{"a guest", self, peer.Hello{Node: -5}, ""},
		{"a guest from another cluster", self, peer.Hello{Cluster: "d", Node: -3}, "belongs to cluster d"},
		{"a wiped disk", self, peer.Hello{Node: 2, Directory: [16]byte{8}, Boots: 1}, "started with another"},
		{"an old copy", self, peer.Hello{Cluster: "c",
			Node: 2, Directory: [16]byte{2}, Incarnation: [16]byte{9}, Boots: 4}, "is an old copy"},
		{"a clone", self, peer.Hello{Cluster: "c", Node: 2, Directory: [16]byte{2}, Incarnation: [16]byte{9}, Boots: 5},
			"is a copy"},
		{"no member", self, peer.Hello{Node: 4, Directory: [16]byte{4}, Boots: 1}, "is not a member"},
		{"unknown to a node that is still catching up",
			joined, peer.Hello{Node: 4, Directory: [16]byte{4}, Boots: 1}, "is not known here yet"},
		{"a stranger", self, peer.Hello{Node: 5, Directory: [16]byte{5}, Boots: 1}, "is not in the peer list"},
		{"anybody, before there is a cluster",
			&datadir.Identity{Node: 1}, peer.Hello{Cluster: "c", Node: 2, Directory: [16]byte{2}, Boots: 6}, ""},
	} {
		err := admit(c.self, peers, image, c.hello)
		if got := fmt.Sprint(err); (c.want == "" && err != nil) || (c.want != "" && !strings.Contains(got, c.want)) {
			t.Errorf("%s: got %s, want %q", c.name, got, c.want)
		}
	}
}

// TestMessageRoundTrip encodes and decodes peer messages, and feeds the decoders truncated and random input.
func TestMessageRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var leaders []*announcement
		for range rapid.IntRange(0, 5).Draw(t, "leaders") {
			leaders = append(leaders, &announcement{
				Shard: rapid.Uint64().Draw(t, "shard"), Term: rapid.Uint64().Draw(t, "term"),
				InSync:   rapid.SliceOfN(rapid.Int32(), 1, 5).Draw(t, "in sync"),
				sequence: rapid.Uint64().Draw(t, "sequence"),
			})
		}
		flags := nodeFlags(rapid.Byte().Draw(t, "flags"))
		b := encodeLeaders(flags, leaders)
		gotFlags, got, err := decodeLeaders(b)
		if err != nil || gotFlags != flags || !reflect.DeepEqual(got, leaders) {
			t.Fatalf("got %v, %v; want %v", got, err, leaders)
		}
		if _, _, err := decodeLeaders(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")]); err == nil {
			t.Fatal("truncated message: got no error, want one")
		}
		garbage := rapid.SliceOf(rapid.Byte()).Draw(t, "garbage")
		decodeLeaders(garbage)
		decodeHeartbeat(garbage)
		decodeQuorum(garbage)
		decodeIntroduction(garbage)
		decodeOutcome(garbage)
	})
	q := Quorum{
		Term: 3, Commit: 9, Voters: []Voter{{Node: 2, Directory: catalog.ID{5}, Match: 8, LastContact: -1, LastCaughtUp: 77}},
	}
	if got, err := decodeQuorum(encodeQuorum(q)); err != nil || !reflect.DeepEqual(got, q) {
		t.Errorf("got %+v, %v; want %+v", got, err, q)
	}
	if got, err := decodeHeartbeat(encodeHeartbeat(heartbeat{epoch: 7, incarnation: catalog.ID{3}})); err != nil ||
		got.epoch != 7 || got.incarnation != (catalog.ID{3}) {
		t.Errorf("got heartbeat %+v, %v; want epoch 7 and incarnation 3", got, err)
	}
	if _, _, err := decodeLeaders([]byte{peercall.Version, 0, 0xff, 0xff, 0xff, 0xff, 0x0f}); err == nil {
		t.Error("count larger than the message: got no error, want one")
	}
}

// TestAnnouncementsHaveAnOrder checks that leader announcements are ordered by term, and then by sequence.
func TestAnnouncementsHaveAnOrder(t *testing.T) {
	a := func(term, sequence uint64, node int32) *announcement {
		return &announcement{Term: term, Node: node, sequence: sequence}
	}
	inOrder := []*announcement{a(1, 9, 1), a(2, 3, 2), a(2, 4, 2), a(5, 1, 1)}
	for i, older := range inOrder {
		for j, newer := range inOrder {
			if newer.newer(older) != (j > i) {
				t.Errorf("%+v newer than %+v: got %v, want %v", newer, older, newer.newer(older), j > i)
			}
		}
	}
	if !slices.IsSortedFunc(inOrder, func(a, b *announcement) int { return int(a.Term) - int(b.Term) }) {
		t.Error("got unsorted test cases, want them sorted by term")
	}
}

// TestElectionOrder checks that shards with the same preferred leader have different successors.
func TestElectionOrder(t *testing.T) {
	first := map[int32]bool{}
	for id := range uint64(4) {
		s := &catalog.Shard{ID: id, Preferred: 2, Members: threeControllers()}
		members := electionOrder(s)
		if len(members) != 3 || members[0].Node != 2 {
			t.Fatalf("got members %v, want three with node 2 first", members)
		}
		first[members[1].Node] = true
	}
	if len(first) != 2 {
		t.Errorf("got successors %v, want two different nodes", first)
	}
}
