package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
)

// TestJoiningWithoutFindCoordinator joins the first group of a broker without asking for its coordinator.
func TestJoiningWithoutFindCoordinator(t *testing.T) {
	consumer := wire.NewConsumerGroupHeartbeatRequest()
	consumer.GroupId, consumer.MemberId, consumer.MemberEpoch, consumer.RebalanceTimeoutMs = "g", "m", 0, 5000
	consumer.SubscribedTopicNames, consumer.TopicPartitions = []string{"t"}, []wire.ConsumerGroupHeartbeatRequestTopicPartitions{}
	classic := wire.NewJoinGroupRequest()
	classic.GroupId, classic.SessionTimeoutMs, classic.RebalanceTimeoutMs, classic.ProtocolType = "g", 10_000, 10_000, "consumer"
	classic.Protocols = []wire.JoinGroupRequestProtocol{{Name: "range"}}
	for _, q := range []wire.Message{consumer, classic} {
		x := newSimBrokers(1, 10*time.Minute, 1, node.Config{Lanes: 1})
		err := x.drive(time.Minute, func() error {
			if err := x.createTopic("t", 1); err != nil {
				return err
			}
			m, err := x.c.Do(x.listens[0], q)
			if err != nil {
				return err
			}
			switch a := m.(type) {
			case *wire.ConsumerGroupHeartbeatResponse:
				return a.ErrorCode.Err()
			case *wire.JoinGroupResponse:
				if a.ErrorCode != wire.ErrMemberIdRequired {
					return fmt.Errorf("joined: %w", a.ErrorCode)
				}
			}
			return nil
		})
		if err != nil {
			t.Errorf("%s: %v", wire.Name(q.APIKey()), err)
		}
	}
}
