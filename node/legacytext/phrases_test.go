package legacytext

import "testing"

// released has messages as release 0.4.0 writes them, by the function that must recognize them. They are literals, so that
// a change of a phrase fails the test.
var released = []struct {
	name     string
	matches  func(string) bool
	messages []string
}{
	{"IsNotYet", IsNotYet, []string{"node 4 is not known here yet"}},
	{"IsWrongSecret", IsWrongSecret, []string{"the cluster secrets of the two nodes differ"}},
	{"IsCopy", IsCopy, []string{
		"data directory 0a of node 3 is an old copy, or a clone: another process had boot count 2 before",
		"the data directory of node 3 is a copy, and another process runs on the original",
		"node 3 runs twice on copies of data directory 0a (boot count 2): stop one of the two and delete its directory",
	}},
	{"IsDeclaredLost", func(text string) bool { return IsDeclaredLost(text, "AQID") }, []string{
		"data directory AQID of node 3 was given up and never belongs to the cluster again: start with an empty one",
	}},
	{"IsReclaim", IsReclaim, []string{"it had moved there before the metadata was recovered without that move"}},
	{"IsLostFence", IsLostFence, []string{"they had stopped before the metadata was recovered"}},
	{"MoveMayLoseRecords", MoveMayLoseRecords, []string{
		"most replicas of its shard are lost: of brokers 1, 2, 3 it has lost 2, 3; lost may be what only brokers 2, 3 had",
	}},
	{"IsUnknownCall", IsUnknownCall, []string{"this release does not know calls of this kind: 12"}},
	{"IsGuestCall", IsGuestCall, []string{"a node outside the cluster may send only join requests"}},
	{"no function", nil, []string{
		"",
		"node 4 is not in the peer list (1, 2, 3) of node 1",
		"data directory BAUG of node 3 was given up and never belongs to the cluster again: start with an empty one",
	}},
}

func TestEachMessageHasOneMeaning(t *testing.T) {
	for _, owner := range released {
		for _, message := range owner.messages {
			for _, c := range released {
				if c.matches == nil {
					continue
				}
				if got, want := c.matches(message), c.name == owner.name; got != want {
					t.Errorf("%s(%q): got %t, want %t", c.name, message, got, want)
				}
			}
		}
	}
}
