package harness

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/system/ctxtime"
	"millrace/internal/testkit/testcluster"
	"millrace/internal/testkit/verdict"
)

const (
	// leaveEpoch is the member epoch of a heartbeat that leaves the group.
	leaveEpoch = -1
	// transactionGrace lets a restarted program meet its predecessor's open transaction.
	transactionGrace = verdict.Time(1500 * time.Millisecond)
)

// startReaper does at once what the brokers would do after a dead process's session and transaction timeouts. A member or a
// transaction is dead if it has sent nothing since a process ended, and its connection is closed.
func (r *run) startReaper(ctx context.Context) (err error) {
	if r.admin, err = r.client(); err != nil {
		return err
	}
	ctx, r.stopReaper = context.WithCancel(ctx)
	r.reaper.Go(func() {
		for ; ctx.Err() == nil; ctxtime.Sleep(ctx, 5*pollInterval) {
			s := r.seen.sessions()
			dead := func(c contact) bool { return c.at <= s.abandonedAt && !r.injector.Open(c.conn) }
			for id, m := range s.members {
				if dead(m.contact) {
					r.evict(ctx, id, m)
				}
			}
			for id, t := range s.transactions {
				if dead(t.contact) && r.seen.now()-t.at > transactionGrace {
					r.expire(ctx, id, t)
				}
			}
		}
	})
	return nil
}

// evict removes a member from its group, and reports whether it was one.
func (r *run) evict(ctx context.Context, id memberID, m member) bool {
	ctx, cancel := context.WithTimeout(ctx, aimTimeout)
	defer cancel()
	coordinator, err := r.cluster.Coordinator(ctx, testcluster.Group, id.group)
	if err != nil {
		return false
	}
	response, err := r.admin.Broker(int(coordinator)).RetriableRequest(ctx, leaveRequest(id, m))
	if err != nil {
		return false
	}
	var code int16
	switch a := response.(type) {
	case *kmsg.LeaveGroupResponse:
		if code = a.ErrorCode; code == 0 && len(a.Members) > 0 {
			code = a.Members[0].ErrorCode
		}
	case *kmsg.ConsumerGroupHeartbeatResponse:
		code = a.ErrorCode
	case *kmsg.ShareGroupHeartbeatResponse:
		code = a.ErrorCode
	case *kmsg.StreamsGroupHeartbeatResponse:
		code = a.ErrorCode
	}
	if !kerr.IsRetriable(kerr.ErrorForCode(code)) {
		r.seen.evicted(id, m)
	}
	return code == 0
}

func leaveRequest(id memberID, m member) kmsg.Request {
	switch m.heartbeat {
	case classicHeartbeat:
		return &kmsg.LeaveGroupRequest{Group: id.group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: id.id, InstanceID: m.instance}}}
	case shareHeartbeat:
		return &kmsg.ShareGroupHeartbeatRequest{GroupID: id.group, MemberID: id.id, MemberEpoch: leaveEpoch}
	case kmsg.ConsumerGroupHeartbeat.Name():
		q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		q.Group, q.MemberID, q.InstanceID, q.MemberEpoch = id.group, id.id, m.instance, leaveEpoch
		return q
	}
	q := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	q.Group, q.MemberID, q.InstanceID, q.MemberEpoch = id.group, id.id, m.instance, leaveEpoch
	return q
}

// expire aborts a transaction. Its epoch keeps that from affecting a successor with the same transactional id.
func (r *run) expire(ctx context.Context, id string, t openTransaction) {
	ctx, cancel := context.WithTimeout(ctx, aimTimeout)
	defer cancel()
	a, err := (&kmsg.EndTxnRequest{TransactionalID: id, ProducerID: t.producer, ProducerEpoch: t.epoch}).RequestWith(ctx, r.admin)
	if err != nil {
		return
	}
	if err = kerr.ErrorForCode(a.ErrorCode); !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) {
		r.seen.expired(id, t)
	}
}
