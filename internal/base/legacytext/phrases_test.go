package legacytext

import "testing"

// released has messages as release 0.4.0 writes them, by the function that must recognize them. They are literals, so that
// a change of a phrase fails the test.
var released = []struct {
	name     string
	matches  func(string) bool
	messages []string
}{
	{"IsReclaim", IsReclaim, []string{"it had moved there before the metadata was recovered without that move"}},
	{"IsLostFence", IsLostFence, []string{"they had stopped before the metadata was recovered"}},
	{"MoveMayLoseRecords", MoveMayLoseRecords, []string{
		"most replicas of its shard are lost: of brokers 1, 2, 3 it has lost 2, 3; lost may be what only brokers 2, 3 had",
	}},
	{"IsLaneChange", IsLaneChange, []string{
		"the leader's lanes were used unevenly",
		"the topic's replication.route was changed",
		"the bucket's latency limits the topic's producers",
	}},
	{"IsAutomaticMove", IsAutomaticMove, []string{
		"broker 2 drains",
		"broker 2 was silent for 30m0s",
		"two replicas were in one rack",
		"a broker has lost its disk, and 3 partitions have replicas there",
	}},
	{"IsDiverged", IsDiverged, []string{"the replica is from another history than the shard's leader"}},
	{"IncompleteColumns", yields(IncompleteColumns, "v"), []string{"Debezium did not send the unchanged value of v"}},
	{"IsUnknownAdminCall", IsUnknownAdminCall, []string{`the broker does not know the operation "added"`}},
	{"no function", nil, []string{
		"",
		"node 4 is not in the peer list (1, 2, 3) of node 1",
		"data directory BAUG of node 3 was given up and never belongs to the cluster again: start with an empty one",
	}},
}

func yields(cut func(string) (string, bool), want string) func(string) bool {
	return func(text string) bool {
		got, ok := cut(text)
		return ok && got == want
	}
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
