package simtest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/health"
	"millrace/internal/api/httpmember"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/config"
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

// A group gets queues in added partitions after a subscription, and after only a reset.
func TestQueuesReachAddedPartitions(t *testing.T) {
	withLockedRecords(t, func(x *simBrokers, a, _ *shareMember, _ int) error {
		at, err := x.c.Coordinator("g")
		err = errors.Join(err, a.heartbeat(-1), x.c.AlterShareOffsets(at, "reset", "t", []int64{0}))
		x.h.Clock.Sleep(3 * time.Second)
		err = errors.Join(err, x.c.CreatePartitions("t", 4))
		x.h.Clock.Sleep(5 * time.Second)
		for _, group := range []string{"g", "reset"} {
			starts, failed := x.c.ShareOffsets(at, group, "t", 4)
			if failed != nil || !slices.Equal(starts, []int64{0, 0, 0, 0}) {
				err = errors.Join(err, fmt.Errorf("group %s: got the start offsets %v, %v, want 0 without a fetch",
					group, starts, failed))
			}
		}
		return err
	})
}

// wantDiscards tries each way to discard the queues of a group, and compares the error codes.
func (x *simBrokers) wantDiscards(group, when string, want wire.ErrorCode) error {
	var at string
	err := x.eventually("the coordinator", func() (err error) {
		if at, err = x.c.Coordinator(group); err == nil {
			_, err = x.c.ShareOffsets(at, group, "none", 1)
		}
		return err
	})
	altered, deleted := x.c.AlterShareOffsets(at, group, "t", []int64{0}), x.c.DeleteShareOffsets(at, group, "t")
	response, removed := x.c.Do(at, &wire.DeleteGroupsRequest{GroupsNames: []string{group}})
	if removed == nil {
		removed = response.(*wire.DeleteGroupsResponse).Results[0].ErrorCode.Err()
	}
	for i, got := range []error{altered, deleted, removed} {
		if !errors.Is(got, want.Err()) {
			err = errors.Join(err, fmt.Errorf("request %d %s: got %v, want %v", i, when, got, want))
		}
	}
	return err
}

func TestALongLockPreventsResetAndDeletion(t *testing.T) {
	const lock = 90 * time.Second
	withLockedRecords(t, func(x *simBrokers, a, _ *shareMember, leader int) error {
		w, clock := x.newHTTPWorker(), x.h.Clock
		err := errors.Join(
			a.accept(x.listens[leader], 0, 3, wire.ErrNone), a.heartbeat(-1), w.heartbeat(0),
			w.gets(2, time.Second, "4-5:1"), w.choose(x.listens[leader], 4, ackRenew, lock), w.heartbeat(-1),
		)
		clock.Sleep(40 * time.Second) // the lock of offset 5 ends
		err = errors.Join(err, x.wantDiscards("g", "without members", wire.ErrNonEmptyGroup))
		for _, b := range x.brokers {
			b.Crash(sim.Power)
		}
		for i := range x.brokers {
			x.boot(i)
		}
		clock.Sleep(20 * time.Second)
		err = errors.Join(err, x.wantDiscards("g", "after a restart", wire.ErrNonEmptyGroup))
		clock.Sleep(lock / 2)
		return errors.Join(err, x.wantDiscards("g", "after the lock", wire.ErrNone))
	})
}

// Only a group that has had HTTP workers must wait for a leader, which alone knows the locks.
func TestUnknownLocksPreventResetAndDeletion(t *testing.T) {
	x := newSimBrokers(1, 10*time.Minute, 3,
		node.Config{Lanes: 1, Properties: map[string]string{"offsets.topic.num.partitions": "1"}})
	err := x.drive(time.Minute, func() error {
		x.c.SetReplicas(1)
		if err := x.createTopic("t", 1); err != nil {
			return err
		}
		w := x.newHTTPWorker()
		err := errors.Join(w.heartbeat(0), w.heartbeat(-1))
		x.h.Clock.Sleep(10 * time.Second)
		x.brokers[slices.Index(x.listens, x.c.Leader("t", 0))].Crash(sim.Power)
		x.h.Clock.Sleep(10 * time.Second)
		return errors.Join(err, x.wantDiscards("g", "without a leader", wire.ErrNonEmptyGroup),
			x.wantDiscards("other", "without HTTP workers", wire.ErrNone))
	})
	if err != nil {
		t.Fatal(err)
	}
}

func addPartitionsUnderBacklog(x *configWorld) func() {
	m := x.holdFirstInOrder()
	x.acknowledge(m, 0, ackAccept)
	count := int32(len(x.c.Topic("t").Partitions))
	x.must(x.c.CreatePartitions("t", count+1))
	x.h.Clock.Sleep(2 * time.Second)
	x.want(!x.reports(health.QueueKeysMoved), "got %s without a backlog, want no warning", x.healthAt(0))
	x.produceKeys("k")
	x.configureTopic(config.ShareReordering, "true")
	x.must(x.c.CreatePartitions("t", count+2))
	return func() {
		x.configureGroup(config.ShareOrder, "none")
		x.await("the warning ends without an order", func() bool { return !x.reports(health.QueueKeysMoved) })
		x.configureGroup(config.ShareOrder, "key")
		x.awaitProblem(health.QueueKeysMoved)
		x.produceKeys("later") // it is no part of the backlog
		x.must(m.gets(1, time.Second, "1-1:1"))
		x.acknowledge(m, 1, ackAccept)
		x.wantSaidOnce("partitions were added while an ordered share group had unfinished records")
	}
}

func (x *configWorld) wantSaidOnce(message string) {
	lines := 0
	for _, n := range x.brokers {
		lines += int(n.Said(message))
	}
	x.want(lines == 1, "got %d log lines %q, want 1", lines, message)
}

func commitBeyondEnd(x *configWorld) func() {
	commit := func(offset int64) {
		q := wire.NewOffsetCommitRequest()
		q.GroupId, q.GenerationIdOrMemberEpoch = "reader", -1
		q.Topics = []wire.OffsetCommitRequestTopic{{
			Name: "t", TopicId: x.c.Topic("t").ID,
			Partitions: []wire.OffsetCommitRequestPartition{{CommittedOffset: offset, CommittedLeaderEpoch: -1}},
		}}
		x.must(x.eventually("a commit", func() error {
			at, err := x.c.Coordinator(q.GroupId)
			if err != nil {
				return err
			}
			return x.ask(at, q).(*wire.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode.Err()
		}))
	}
	commit(2)
	return func() {
		x.produce(x.record("skipped", 1), x.record("read", 1))
		x.h.Clock.Sleep(30 * time.Second)
		got := x.awaitProblem(health.OffsetBeyondEnd).Message
		x.want(strings.HasSuffix(got, "offset 2 in partition 0 (end 1)"), "got %q, want offset 2 and the end 1", got)
		x.wantSaidOnce("a group has committed beyond the end of a partition")
		commit(1)
	}
}
