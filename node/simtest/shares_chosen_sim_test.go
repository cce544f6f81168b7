package simtest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/internal/httpmember"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/access"
	"millrace/sim"
)

func (x *simBrokers) newHTTPWorker() *shareMember {
	return x.newShareMember(httpmember.New(httpmember.Nonce{}, access.Anonymous, "g"))
}

// choose renews the lock of an offset for a time, or releases it with that delay.
func (m *shareMember) choose(at string, offset int64, kind int8, d time.Duration) error {
	batches := []wire.ShareAcknowledgeRequestAcknowledgementBatch{
		{FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{kind}},
	}
	partitions := []wire.ShareAcknowledgeRequestAcknowledgePartition{{AcknowledgementBatches: batches}}
	response, err := m.c.Do(at, &wire.ShareAcknowledgeRequest{
		GroupId: new("g"), MemberId: &m.id, IsRenewAck: kind == ackRenew,
		MillraceLockMs: d.Milliseconds(), MillraceDelay: d.Milliseconds() + 1,
		Topics: []wire.ShareAcknowledgeRequestAcknowledgeTopic{{TopicId: m.x.c.Topic("t").ID, Partitions: partitions}},
	})
	if err != nil {
		return err
	}
	a := response.(*wire.ShareAcknowledgeResponse)
	if a.ErrorCode != wire.ErrNone {
		return a.ErrorCode
	}
	return a.Responses[0].Partitions[0].ErrorCode.Err()
}

func TestChosenTimesSurviveAFailoverAReassignmentAndARestart(t *testing.T) {
	const lock, delay = 100 * time.Second, 110 * time.Second
	withLockedRecords(t, func(x *simBrokers, a, b *shareMember, leader int) error {
		w, clock, other := x.newHTTPWorker(), x.h.Clock, (leader+1)%3
		began := clock.Now()
		err := errors.Join(
			a.accept(x.listens[leader], 0, 3, wire.ErrNone), w.gets(2, time.Second, "4-5:1"),
			w.choose(x.listens[other], 4, ackRenew, lock), w.choose(x.listens[other], 5, ackRelease, delay),
		)
		x.brokers[leader].Crash(sim.Power)
		clock.Sleep(5 * time.Second)
		x.boot(leader)
		err = errors.Join(err, b.gets(1, 20*time.Second, ""), x.moveTo(other, leader),
			x.eventually("the move", func() error { return x.ledBy(leader) }), b.gets(1, 35*time.Second, ""))
		x.brokers[leader].Crash(sim.Power)
		clock.Sleep(time.Second)
		x.boot(leader)
		for i, want := range []time.Duration{lock, delay} {
			got := ""
			for got == "" && err == nil {
				got, err = b.fetch(1, 20*time.Second)
			}
			took := clock.Now().Sub(began)
			if got != fmt.Sprintf("%d-%[1]d:2", 4+i) || took < want || took > want+2*time.Second {
				err = errors.Join(err, fmt.Errorf("got %q after %v, want offset %d after %v", got, took, 4+i, want))
			}
		}
		return err
	})
}

func receiveWithoutQueue(x *configWorld) func() {
	w := x.newHTTPWorker()
	x.must(w.heartbeat(0))
	x.must(w.gets(1, time.Second, ""))
	return func() {
		x.must(w.heartbeat(-1))
		at, err := x.c.Coordinator("g")
		x.must(err)
		x.must(x.c.AlterShareOffsets(at, "g", "t", []int64{0}))
		x.must(w.gets(1, time.Second, "0-0:1"))
		x.acknowledge(w, 0, ackAccept)
	}
}

func TestAHoldReachesAddedPartitions(t *testing.T) {
	withLockedRecords(t, func(x *simBrokers, a, _ *shareMember, _ int) error {
		err := errors.Join(a.heartbeat(-1), x.c.AlterGroup("g", "millrace.share.retention.hold.bytes", "1000000"))
		x.h.Clock.Sleep(3 * time.Second)
		err = errors.Join(err, x.c.CreatePartitions("t", 4))
		x.h.Clock.Sleep(5 * time.Second)
		for partition := range int32(4) {
			if set, _ := node.Queues(x.started[0], x.c.Topic("t").ID, partition); set.Get("g") == nil {
				err = errors.Join(err, fmt.Errorf("partition %d: got no queue, want one without a fetch", partition))
			}
		}
		return err
	})
}
