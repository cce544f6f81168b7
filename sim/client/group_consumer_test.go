package client

import (
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim"
)

// revokingCoordinator assigns partitions 0 and 1 to a member that joins, and then only partition 0.
func revokingCoordinator(conn host.Conn, m wire.Message) wire.Message {
	switch m := m.(type) {
	case *wire.ApiVersionsRequest:
		return serves(wire.KeyMetadata, wire.KeyFindCoordinator, wire.KeyConsumerGroupHeartbeat)
	case *wire.ConsumerGroupHeartbeatRequest:
		assigned := wire.ConsumerGroupHeartbeatResponseTopicPartitions{TopicId: wire.UUID{1}, Partitions: []int32{0}}
		if m.MemberEpoch == 0 {
			assigned.Partitions = []int32{0, 1}
		}
		a := wire.NewConsumerGroupHeartbeatResponse()
		a.MemberEpoch, a.Assignment = 1, &wire.ConsumerGroupHeartbeatResponseAssignment{}
		a.Assignment.TopicPartitions = append(a.Assignment.TopicPartitions, assigned)
		return a
	}
	return new(group).answer(conn, m)
}

func TestLateRevocationEndsAllOwnership(t *testing.T) {
	w := sim.New(1, sim.Options{Limit: time.Minute})
	defer w.Close()
	scripted(w, revokingCoordinator)
	w.AddNode("c").Boot(func(h host.Host) {
		c := New(h, Options{Name: "c", Brokers: []string{"broker:9092"}, Timeout: 3 * time.Second, Violated: w.Fail})
		m := NewMember(c, MemberOptions{
			Group: "g", Protocol: Consumer, Topics: []string{"t"}, Session: 10 * time.Second, Rebalance: 10 * time.Second,
			Slow: func() time.Duration { return 9 * time.Second },
		})
		for _, step := range []struct {
			state string
			after time.Duration
			owns  bool
		}{
			{"joined", 0, true},
			{"told to revoke", 0, true},
			{"revoking, in time", 7 * time.Second, true},
			{"revoking, late", 1500 * time.Millisecond, false},
			{"revocation confirmed", time.Second, true},
		} {
			h.Clock.Sleep(step.after)
			if err := m.Step(); err != nil {
				t.Errorf("%s: got %v, want a successful heartbeat", step.state, err)
			}
			if got := m.Has(TopicPartition{"t", 0}); got != step.owns {
				t.Errorf("%s: got ownership of the kept partition %t, want %t", step.state, got, step.owns)
			}
		}
		c.Close()
		w.Stop()
	})
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
}
