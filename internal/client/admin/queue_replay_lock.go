package admin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/system/ctxtime"
)

// replaySession is how long a replay that was killed or paused excludes others.
const replaySession = 10 * time.Second

// replaySessions are tried in order, since brokers may limit the session timeout.
var replaySessions = []time.Duration{
	replaySession, 6 * time.Second, 30 * time.Second, 45 * time.Second, time.Minute, 5 * time.Minute, 30 * time.Minute,
}

// replayLock is the membership of one run in the replay group of a queue (decision 148). The run offers a protocol
// with a random name, so the coordinator refuses every other run, and the commits of any that has lost its membership.
type replayLock struct {
	// kafka is the lock's own client, so that no heartbeat waits behind a slow request.
	kafka *kgo.Client
	// queue is the share group, and group its replay group. run is both the protocol's name and the instance ID.
	queue, group, run string
	member            string
	generation        int32
	session           time.Duration
	// confirmed is when the latest successful heartbeat was sent. The membership lasts for a session from then.
	confirmed      atomic.Pointer[time.Time]
	stopHeartbeats context.CancelFunc
}

// lockReplay excludes other replays of a share group until release. If one is running it fails, unless waiting is set:
// then it reports to that, and waits until a replay that was killed would have lost its membership.
func (k Client) lockReplay(ctx context.Context, queue string, waiting Notify) (*replayLock, error) {
	kafka, err := kgo.NewClient(k.Kafka.Opts()...)
	if err != nil {
		return nil, err
	}
	l := &replayLock{kafka: kafka, queue: queue, group: adminapi.ReplayGroup(queue), run: "replay-" + rand.Text()}
	for _, l.session = range replaySessions {
		if err = l.join(ctx); !errors.Is(err, kerr.InvalidSessionTimeout) {
			break
		}
	}
	if errors.Is(err, kerr.InconsistentGroupProtocol) && waiting != nil {
		waiting("waiting for another replay of share group %s to end", human.OneLine(queue))
		retry := ctxtime.Retry{Pause: 200 * time.Millisecond, For: l.session + 2*time.Second}
		err = retry.Do(ctx, func() (bool, error) {
			err := l.join(ctx)
			return !errors.Is(err, kerr.InconsistentGroupProtocol), err
		})
	}
	if err != nil {
		l.leave(ctx)
		return nil, l.explainRefusal(err)
	}
	ctx, l.stopHeartbeats = context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		for ctxtime.Sleep(ctx, l.session/10) == nil {
			_ = l.heartbeat(ctx) // the next action meets an error that persists
		}
	}()
	return l, nil
}

func (l *replayLock) explainRefusal(err error) error {
	if !errors.Is(err, kerr.InconsistentGroupProtocol) {
		return GroupError{l.group, fmt.Errorf("excluding other replays: %w", err)}
	}
	return &Error{Kind: Rejected, Message: "another replay of share group " + human.OneLine(l.queue) + " is running",
		Hint: fmt.Sprintf("`millrace group describe %s` shows its host; a killed or paused one is removed after %s",
			human.ShellArgument(l.group, "GROUP"), human.Seconds(l.session.Seconds()))}
}

// join becomes the group's only member, and begins again if the coordinator changes before it has stored that.
func (l *replayLock) join(ctx context.Context) error {
	return ctxtime.Retry{Pause: 200 * time.Millisecond}.Do(ctx, func() (bool, error) {
		err := retryCoordinator(ctx, func() error { return l.joinOnce(ctx) })
		return !lostMembership(err), err
	})
}

// joinOnce joins as a static member, since a refused dynamic one would leave a pending member ID behind.
func (l *replayLock) joinOnce(ctx context.Context) error {
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.InstanceID, join.ProtocolType = l.group, &l.run, adminapi.ReplayProtocol
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: l.run}}
	join.SessionTimeoutMillis = int32(l.session.Milliseconds())
	join.RebalanceTimeoutMillis = join.SessionTimeoutMillis
	joined, err := join.RequestWith(ctx, l.kafka)
	if err == nil {
		err = kerr.ErrorForCode(joined.ErrorCode)
	}
	if err != nil {
		return err
	}
	l.member, l.generation = joined.MemberID, joined.Generation
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group, sync.InstanceID, sync.MemberID, sync.Generation = l.group, &l.run, l.member, l.generation
	sync.ProtocolType, sync.Protocol = &join.ProtocolType, &l.run
	synced, err := sync.RequestWith(ctx, l.kafka)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(synced.ErrorCode)
}

func lostMembership(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) ||
		errors.Is(err, kerr.FencedInstanceID) || errors.Is(err, kerr.RebalanceInProgress)
}

// explain converts the error of a member's request.
func (l *replayLock) explain(err error, doing string) error {
	switch {
	case err == nil:
		return nil
	case lostMembership(err), errors.Is(err, kerr.GroupIDNotFound):
		return &Error{Kind: Rejected, Hint: "run the replay again to continue", Message: "the replay of share group " +
			human.OneLine(l.queue) + " was paused or disconnected for too long, and another may have taken over"}
	}
	return GroupError{l.group, fmt.Errorf("%s: %w", doing, err)}
}

func (l *replayLock) heartbeat(ctx context.Context) error {
	q := kmsg.NewPtrHeartbeatRequest()
	q.Group, q.InstanceID, q.MemberID, q.Generation = l.group, &l.run, l.member, l.generation
	sent := time.Now()
	a, err := q.RequestWith(ctx, l.kafka)
	if err == nil {
		err = kerr.ErrorForCode(a.ErrorCode)
	}
	if err == nil {
		l.confirmed.Store(&sent)
	}
	return err
}

// remaining returns how long the membership is certain to last, less a margin. It also reads the wall clock, since the
// monotonic one may stand still while the machine is suspended.
func (l *replayLock) remaining() time.Duration {
	confirmed := l.confirmed.Load()
	if confirmed == nil {
		return 0
	}
	return l.session*9/10 - max(time.Since(*confirmed), time.Since(confirmed.Round(0)))
}

// act confirms the membership, and runs an action with a context that ends before a successor can begin. The leaders
// of partitions do not know the membership, so this is what stops a run that was paused. An error means that the action
// has not run.
func (l *replayLock) act(ctx context.Context, action func(context.Context)) error {
	for confirmed := false; !confirmed; confirmed = l.remaining() > 0 {
		if err := retryCoordinator(ctx, func() error { return l.heartbeat(ctx) }); err != nil {
			return l.explain(err, "excluding other replays")
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for left := l.remaining(); left > 0 && ctx.Err() == nil; left = l.remaining() {
			_ = ctxtime.Sleep(ctx, left)
		}
	}()
	action(ctx)
	return nil
}

// commit stores an offset of the dead letter topic.
func (l *replayLock) commit(ctx context.Context, topic kadm.TopicDetail, index int32, at int64, metadata string) error {
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Partition, p.Offset, p.Metadata = index, at, &metadata
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Group, q.InstanceID, q.MemberID, q.Generation = l.group, &l.run, l.member, l.generation
	q.Topics = []kmsg.OffsetCommitRequestTopic{
		{Topic: topic.Topic, TopicID: topic.ID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}},
	}
	return l.explain(retryCoordinator(ctx, func() error {
		a, err := q.RequestWith(ctx, l.kafka)
		switch {
		case err != nil:
			return err
		case len(a.Topics) != 1 || len(a.Topics[0].Partitions) != 1:
			return errors.New("the response omits the partition")
		}
		return kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode)
	}), "saving the position of the replay")
}

func (l *replayLock) release(ctx context.Context) {
	l.stopHeartbeats()
	l.leave(ctx)
}

// leave ends the membership, also after ctx has ended. If that fails, the session's timeout does it.
func (l *replayLock) leave(ctx context.Context) {
	defer l.kafka.Close()
	if l.member == "" {
		return
	}
	ctx, cancel := detachedContext(ctx)
	defer cancel()
	q := kmsg.NewPtrLeaveGroupRequest()
	q.Group, q.MemberID = l.group, l.member
	q.Members = []kmsg.LeaveGroupRequestMember{{MemberID: l.member, InstanceID: &l.run}}
	_, _ = q.RequestWith(ctx, l.kafka)
}
