package simtest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
)

// shareMember sends the raw requests of one member of the share group g for partition 0 of t.
type shareMember struct {
	x      *simBrokers
	c      *client.Client
	id     string
	epochs map[string]int32 // of its sessions, by broker
	// mode is the acquire mode of its fetches.
	mode int8
}

func (x *simBrokers) newShareMember(id string) *shareMember {
	c := client.New(x.h, client.Options{Name: id, Brokers: x.listens, Timeout: time.Minute, Violated: x.world.Fail})
	return &shareMember{x: x, c: c, id: id, epochs: map[string]int32{}}
}

// heartbeat joins the group with epoch 0, and leaves it with -1.
func (m *shareMember) heartbeat(epoch int32) error {
	return m.x.eventually("heartbeat", func() error {
		at, err := m.c.Coordinator("g")
		if err != nil {
			return err
		}
		a, err := m.c.Do(at, &wire.ShareGroupHeartbeatRequest{GroupId: "g", MemberId: m.id, MemberEpoch: epoch, SubscribedTopicNames: []string{"t"}})
		if err != nil {
			return err
		}
		return a.(*wire.ShareGroupHeartbeatResponse).ErrorCode.Err()
	})
}

func (m *shareMember) nextEpoch(at string) int32 {
	m.epochs[at]++
	return m.epochs[at] - 1
}

// fetch returns what one fetch from the leader acquires, as "first-last:count ...".
func (m *shareMember) fetch(records int32, wait time.Duration) (got string, err error) {
	err = m.x.eventually("share fetch", func() error {
		if err := m.x.c.Refresh("t"); err != nil {
			return err
		}
		at, group := m.x.c.Leader("t", 0), "g"
		if at == "" {
			return wire.ErrLeaderNotAvailable
		}
		a, err := m.c.Do(at, &wire.ShareFetchRequest{
			GroupId: &group, MemberId: &m.id, ShareSessionEpoch: m.nextEpoch(at), MaxWaitMs: int32(wait.Milliseconds()), MinBytes: 1, MaxBytes: 1 << 20,
			ShareAcquireMode: m.mode,
			MaxRecords:       records, Topics: []wire.ShareFetchRequestFetchTopic{{TopicId: m.x.c.Topic("t").ID, Partitions: make([]wire.ShareFetchRequestFetchPartition, 1)}},
		})
		if err != nil {
			return err
		}
		response := a.(*wire.ShareFetchResponse)
		if response.ErrorCode != wire.ErrNone {
			m.epochs[at] = 0
			return response.ErrorCode
		}
		if records == 0 && len(response.Responses) == 0 {
			return nil
		}
		p := response.Responses[0].Partitions[0]
		var ranges []string
		for _, r := range p.AcquiredRecords {
			ranges = append(ranges, fmt.Sprintf("%d-%d:%d", r.FirstOffset, r.LastOffset, r.DeliveryCount))
		}
		got = strings.Join(ranges, " ")
		return p.ErrorCode.Err()
	})
	return got, err
}

func (m *shareMember) gets(records int32, wait time.Duration, want string) error {
	got, err := m.fetch(records, wait)
	if err == nil && got != want {
		err = fmt.Errorf("%s acquired %q, want %q", m.id, got, want)
	}
	return err
}

// The types of an acknowledgement.
const (
	ackAccept int8 = iota + 1
	ackRelease
	ackReject
	ackRenew
)

func (m *shareMember) accept(at string, first, last int64, want wire.ErrorCode) error {
	return m.acknowledge(at, first, last, ackAccept, want)
}

func (m *shareMember) acknowledge(at string, first, last int64, kind int8, want wire.ErrorCode) error {
	batches := []wire.ShareAcknowledgeRequestAcknowledgementBatch{{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{kind}}}
	return m.acknowledgeBatches(at, batches, want)
}

func (m *shareMember) acknowledgeBatches(at string, batches []wire.ShareAcknowledgeRequestAcknowledgementBatch, want wire.ErrorCode) error {
	group := "g"
	a, err := m.c.Do(at, &wire.ShareAcknowledgeRequest{
		GroupId: &group, MemberId: &m.id, ShareSessionEpoch: m.nextEpoch(at), IsRenewAck: batches[0].AcknowledgeTypes[0] == ackRenew,
		Topics: []wire.ShareAcknowledgeRequestAcknowledgeTopic{{
			TopicId: m.x.c.Topic("t").ID, Partitions: []wire.ShareAcknowledgeRequestAcknowledgePartition{{AcknowledgementBatches: batches}},
		}},
	})
	if err != nil {
		return err
	}
	response := a.(*wire.ShareAcknowledgeResponse)
	if response.ErrorCode != wire.ErrNone || response.Responses[0].Partitions[0].ErrorCode != want {
		return fmt.Errorf("%s acknowledges %+v: got %+v, want %v", m.id, batches, response, want)
	}
	return nil
}

func (x *simBrokers) produceMany(n int) error {
	for range n {
		if err := x.eventually("produce", func() error { return errors.Join(x.c.Refresh("t"), x.produceValue("t", 0, 10)) }); err != nil {
			return err
		}
	}
	return nil
}

// withLockedRecords runs a test in which member a holds offsets 0 to 3 of 6 at the broker with the index leader, and b holds nothing.
func withLockedRecords(t *testing.T, run func(x *simBrokers, a, b *shareMember, leader int) error) {
	for seed := range seedsOf(3) {
		x := newSimBrokers(seed, 10*time.Minute, 3, node.Config{Lanes: 1, Properties: map[string]string{"offsets.topic.num.partitions": "1"}})
		err := x.drive(time.Minute, func() error {
			a, b := x.newShareMember("a"), x.newShareMember("b")
			x.c.SetReplicas(3)
			if err := x.createTopic("t", 1); err != nil {
				return err
			}
			if err := errors.Join(a.heartbeat(0), a.gets(4, time.Second, ""), x.produceMany(6), a.gets(4, time.Second, "0-3:1")); err != nil {
				return err
			}
			return run(x, a, b, slices.Index(x.listens, x.c.Leader("t", 0)))
		})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestShareLocksSurviveAFailover(t *testing.T) {
	withLockedRecords(t, func(x *simBrokers, a, b *shareMember, leader int) error {
		x.brokers[leader].Crash(sim.Power)
		x.h.Clock.Sleep(3 * time.Second)
		return errors.Join(
			b.gets(10, 5*time.Second, "4-5:1"), b.accept(x.c.Leader("t", 0), 0, 0, wire.ErrInvalidRecordState), b.accept(x.c.Leader("t", 0), 4, 5, wire.ErrNone),
			a.gets(10, 0, ""), a.accept(x.c.Leader("t", 0), 0, 1, wire.ErrNone),
			b.gets(10, 20*time.Second, ""), b.gets(10, 20*time.Second, "2-3:2"),
		)
	})
}

func TestShareAcknowledgementsFollowAReassignment(t *testing.T) {
	withLockedRecords(t, func(x *simBrokers, a, b *shareMember, leader int) error {
		to := (leader + 1) % 3
		return errors.Join(
			x.moveTo(leader, to), x.eventually("the move", func() error { return x.ledBy(to) }),
			b.gets(10, 5*time.Second, "4-5:1"), b.accept(x.listens[to], 4, 5, wire.ErrNone),
			a.accept(x.listens[leader], 0, 2, wire.ErrNone), b.gets(10, 40*time.Second, "3-3:2"),
		)
	})
}

func TestAStoppingLeaderWaitsForAcknowledgements(t *testing.T) {
	withLockedRecords(t, func(x *simBrokers, a, b *shareMember, leader int) error {
		x.brokers[leader].Go("stop", func() { x.started[leader].Stop() })
		x.h.Clock.Sleep(3 * time.Second)
		if err := errors.Join(b.gets(10, time.Second, ""), x.ledBy(leader), a.accept(x.listens[leader], 0, 3, wire.ErrNone)); err != nil {
			return err
		}
		x.h.Clock.Sleep(time.Second)
		if x.ledBy(leader) == nil {
			return errors.New("the broker still leads a second after the last acknowledgement")
		}
		return errors.Join(b.gets(10, 5*time.Second, "4-5:1"), b.accept(x.c.Leader("t", 0), 4, 5, wire.ErrNone), b.gets(10, 40*time.Second, ""))
	})
}

func TestATransferWaitsForAcknowledgementsForFiveSeconds(t *testing.T) {
	withLockedRecords(t, func(x *simBrokers, _, b *shareMember, leader int) error {
		id, to := x.c.Topic("t").ID, (leader+1)%3
		x.brokers[leader].Go("transfer", func() { x.started[leader].Transfer(id, 0, int32(to+1)) })
		x.h.Clock.Sleep(4 * time.Second)
		if err := errors.Join(b.gets(10, time.Second, ""), x.ledBy(leader)); err != nil {
			return err
		}
		x.h.Clock.Sleep(1500 * time.Millisecond)
		return errors.Join(x.ledBy(to), b.gets(10, time.Second, "4-5:1"))
	})
}

func TestShareLocksEndWithTheConnection(t *testing.T) {
	withLockedRecords(t, func(x *simBrokers, a, b *shareMember, _ int) error {
		err := b.gets(10, time.Second, "4-5:1")
		a.c.Close()
		return errors.Join(err, b.gets(10, time.Second, "0-3:2"), b.gets(10, time.Second, ""))
	})
}

func TestARecreatedShareGroupBeginsAnew(t *testing.T) {
	withLockedRecords(t, func(x *simBrokers, a, b *shareMember, _ int) error {
		return errors.Join(
			a.heartbeat(-1), x.eventually("delete the group", func() error { return x.c.DeleteGroup("g") }),
			b.heartbeat(0), b.gets(10, 40*time.Second, ""), x.produceMany(1), b.gets(10, time.Second, "6-6:1"),
		)
	})
}
