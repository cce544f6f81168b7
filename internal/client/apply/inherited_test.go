package apply

import "testing"

func TestRetentionIsComparedOnEveryBroker(t *testing.T) {
	for _, c := range []struct {
		second     string
		down, want bool
	}{{"5", false, false}, {"-1", false, true}, {"", false, true}, {"5", true, true}} {
		s := newState()
		s.brokers = []string{"1", "2"}
		s.items[ID{Kind: kindTopic, Name: "t"}] = &found{replicaDown: c.down}
		s.items[ID{kindBroker, "1", "log.retention.ms"}] = &found{value: "5"}
		if c.second != "" {
			s.items[ID{kindBroker, "2", "log.retention.ms"}] = &found{value: c.second}
		} else {
			s.unknown[ID{Kind: kindBroker, Name: "2"}] = errRaced
		}
		got := s.dataLoss(&Change{Action: Create, ID: ID{kindTopic, "t", "retention.ms"}, item: &item{value: "10"}}, nil)
		if (got != "") != c.want {
			t.Errorf("broker 2 has %q, a replica is down: %t: got %q, want data loss: %t", c.second, c.down, got, c.want)
		}
	}
}
