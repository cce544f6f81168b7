package catalog

import (
	"strings"
	"testing"

	"millrace/internal/base/level"
)

// decide applies a command through its encoding, and wants a refusal with a text, or none.
func decide(t *testing.T, i **Image, c Command, want string) {
	t.Helper()
	decoded, err := DecodeCommand(Encode(c, (*i).Level()), level.Newest)
	if err != nil {
		t.Fatal(err)
	}
	next, r := Apply(*i, (*i).Index+1, decoded)
	if (want == "" && r.Error != 0) || !strings.Contains(r.Message, want) {
		t.Fatalf("%#v: %v %q, want %q", c, r.Error, r.Message, want)
	}
	var records []Record
	records = append(records, Records(Empty(), next)...)
	if *i, err = Restore(records, level.Newest); err != nil {
		t.Fatal(err)
	}
}

// TestBrokersComeAndGo admits brokers to the cluster of a lone one, replaces the directory of one, and forgets one.
func TestBrokersComeAndGo(t *testing.T) {
	i := Empty()
	one := []Member{{Node: 1, Directory: ID{1}, Replica: 1, Generation: 1}}
	decide(t, &i, Format{ClusterID: "c", Level: level.Four, Controllers: one}, "")
	decide(t, &i, RegisterBroker{Node: 1, Directory: ID{1}, Boots: 1}, "")
	number := func(node int32, directory byte) uint64 {
		for _, m := range i.Controllers {
			if m.Node == node && m.Directory == (ID{directory}) {
				return m.Replica
			}
		}
		return 0
	}
	decide(t, &i, AdmitBroker{Node: -1, Directory: ID{2}, Peer: "b:1"}, "")
	decide(t, &i, AdmitBroker{Node: -1, Directory: ID{2}, Peer: "b:2"}, "") // the same again
	decide(t, &i, AdmitBroker{Node: 7, Directory: ID{7}, Peer: "g:1"}, "")
	decide(t, &i, AdmitBroker{Node: -1, Directory: ID{8}, Peer: "h:1"}, "")
	if number(2, 2) != 2 || number(7, 7) != 3 || number(8, 8) != 4 || len(i.Controllers) != 4 {
		t.Fatalf("replicas of the catalog: %v", i.Controllers)
	}
	if b, _ := i.Broker(2); b == nil || b.Peer != "b:2" || !b.Fenced || b.Directory != (ID{2}) {
		t.Fatalf("the new broker: %+v", b)
	}
	decide(t, &i, AdmitBroker{Node: 2, Directory: ID{9}}, "node 2 is already registered as a broker with data directory")
	decide(t, &i, AdmitBroker{Node: 3, Directory: ID{2}}, "belongs to node 2")
	decide(t, &i, RegisterBroker{Node: 2, Directory: ID{2}, Boots: 1, Peer: "b:2"}, "")
	decide(t, &i, CreateTopic{ID: ID{5}, Name: "t", Assignments: [][]int32{{1, 2}, {2, 1}}}, "")

	b, _ := i.Broker(2)
	decide(t, &i, LoseDirectory{Node: 2, Directory: ID{2}}, "is alive")
	decide(t, &i, FenceBroker{Node: 2, Epoch: b.Epoch, Fenced: true}, "")
	decide(t, &i, UnregisterBroker{Node: 2}, "still has replicas of 2 partitions")
	decide(t, &i, LoseDirectory{Node: 2, Directory: ID{3}}, "not")
	decide(t, &i, LoseDirectory{Node: 2, Directory: ID{2}}, "")
	decide(t, &i, RegisterBroker{Node: 2, Directory: ID{2}, Boots: 2}, "was given up")
	decide(t, &i, AdmitBroker{Node: 2, Directory: ID{2}}, "was given up")
	decide(t, &i, AdmitBroker{Node: 2, Directory: ID{12}, Peer: "b:3"}, "")
	decide(t, &i, RegisterBroker{Node: 2, Directory: ID{12}, Boots: 1, Peer: "b:3"}, "")
	if number(2, 12) < 5 || number(2, 2) != 0 {
		t.Fatalf("replicas of the catalog: %v", i.Controllers)
	}

	decide(t, &i, LoseDirectory{Node: 8, Directory: ID{8}}, "")
	decide(t, &i, UnregisterBroker{Node: 8}, "")
	decide(t, &i, AdmitBroker{Node: -1, Directory: ID{8}}, "was given up")
	decide(t, &i, AdmitBroker{Node: -1, Directory: ID{20}}, "")
	if number(9, 20) == 0 {
		t.Fatalf("an id was given twice: %v", i.Controllers)
	}
}

func TestReplaceDirectoryNeedsTheCheckedImage(t *testing.T) {
	i := Empty()
	decide(t, &i, Format{ClusterID: "c", Level: level.Nine}, "")
	fence := func(node int32, fenced bool) {
		b, _ := i.Broker(node)
		decide(t, &i, FenceBroker{Node: node, Epoch: b.Epoch, Fenced: fenced}, "")
	}
	replace := func(node int32) ReplaceDirectory {
		return ReplaceDirectory{LoseDirectory{Node: node, Directory: ID{byte(node)}}, i.Index}
	}
	for node := int32(1); node <= 2; node++ {
		decide(t, &i, RegisterBroker{Node: node, Directory: ID{byte(node)}, Boots: 1}, "")
		decide(t, &i, replace(node), "is alive")
		fence(node, true)
	}

	beforeReturn := replace(1)
	fence(1, false)
	fence(1, true)
	decide(t, &i, beforeReturn, "has changed")

	first, second := replace(1), replace(2)
	decide(t, &i, first, "")
	decide(t, &i, second, "has changed")
	var replacing int32
	i.Document(Replacing, &replacing)
	if _, gone := i.Gone.Get(ID{1}); !gone || i.Gone.Len() != 1 || replacing != 1 {
		t.Errorf("got %d lost directories and the replacement of broker %d, want only that of broker 1", i.Gone.Len(), replacing)
	}
	if _, err := DecodeCommand(Encode(first, level.Nine), level.Eight); err == nil {
		t.Error("got no error from a release of level 8, want it to reject the command")
	}
}
