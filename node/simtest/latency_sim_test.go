package simtest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
)

// A read index takes a follower two round trips, which is more than a second in both cases.
func TestNewPartitionsGetLeadersOverSlowLinks(t *testing.T) {
	for _, c := range []struct {
		name      string
		slow      []int
		roundTrip time.Duration
	}{
		{"all brokers", []int{0, 1, 2}, 800 * time.Millisecond},
		{"one broker", []int{1}, 1200 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := runConfigWorld(3, nil, func(x *configWorld) {
				x.must(x.awaitBrokers())
				x.delayLinks(c.slow, c.roundTrip)
				x.h.Clock.Sleep(time.Minute)
				x.must(x.eventually("create the topic", x.createWithoutWaiting))
				x.awaitHealthy()
				// The leaders may still have to create the partitions that the controller has registered.
				x.h.Clock.Sleep(2 * c.roundTrip)
				got := x.leadersOfT()
				x.want(len(got) == 3 && !slices.Contains(got, -1), "got the leaders %v while healthy, want three", got)
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

// The health check needs a read index at a follower, which takes two round trips.
func TestEveryBrokerReachesTheControllerOverSlowLinks(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		x.must(x.awaitBrokers())
		x.must(x.eventually("create the topic", x.createWithoutWaiting))
		x.delayLinks([]int{0, 1, 2}, 1100*time.Millisecond)
		x.h.Clock.Sleep(time.Minute)
		for i := range x.brokers {
			got := x.healthAt(i)
			x.want(strings.Contains(got, `"healthy":true`), "broker %d: got %s, want a healthy cluster", i+1, got)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// delayLinks sets the round trip between some brokers and all others.
func (x *configWorld) delayLinks(slow []int, roundTrip time.Duration) {
	for _, i := range slow {
		for _, other := range x.brokers {
			x.world.SetLatency(x.brokers[i], other, roundTrip/2)
			x.world.SetLatency(other, x.brokers[i], roundTrip/2)
		}
	}
}

// createWithoutWaiting creates the topic t with too short a timeout for its elections.
func (x *configWorld) createWithoutWaiting() error {
	q := wire.NewCreateTopicsRequest()
	q.TimeoutMs = 3000
	q.Topics = []wire.CreateTopicsRequestCreatableTopic{{Name: "t", NumPartitions: 3, ReplicationFactor: 3}}
	code := x.ask(x.listens[0], q).(*wire.CreateTopicsResponse).Topics[0].ErrorCode
	if code == wire.ErrTopicAlreadyExists {
		return nil
	}
	return code.Err()
}

func (x *configWorld) leadersOfT() (leaders []int32) {
	q := wire.NewMetadataRequest()
	q.Topics = []wire.MetadataRequestTopic{{Name: new("t")}}
	for _, p := range x.ask(x.listens[0], q).(*wire.MetadataResponse).Topics[0].Partitions {
		leaders = append(leaders, p.LeaderId)
	}
	return leaders
}
