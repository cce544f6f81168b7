package recordapi

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/ctxtime"
	"millrace/internal/httpmember"
	"millrace/node"
	"millrace/node/access"
)

const (
	maxQueueMembers        = 512
	maxQueueMembersPerUser = 128
	// memberIdleTime is how long a member stays after its last receive, if no lock lasts longer.
	memberIdleTime   = 10 * time.Second
	heartbeatTimeout = 5 * time.Second
	leaveTimeout     = time.Second

	joinEpoch  = 0
	leaveEpoch = -1
)

// queueMembers has this broker's members of share groups.
type queueMembers struct {
	mu      sync.Mutex
	byKey   map[memberKey]*queueMember
	closed  bool
	running sync.WaitGroup
}

// memberKey leaves out the client's host, or a fleet of workers would exceed the size of a group. That is safe because
// a member reads no records: each receive fetches as its own client.
type memberKey struct {
	identity, user, group, topic string
	topicID                      [16]byte
}

// queueMember subscribes a share group to a topic for all of a user's receives at this broker, and tells those that
// wait where there are jobs. It holds no locks.
type queueMember struct {
	memberKey
	id      string
	kafka   *kgo.Client
	gateway node.Gateway
	// ctx ends with the membership. Its cause is the error for the receives that still wait.
	ctx context.Context
	end context.CancelCauseFunc
	// joined is closed once assigned is set.
	joined   chan struct{}
	assigned atomic.Pointer[[]int32]
	// offers is unbuffered, so that each offer goes to the receive that has waited for longest.
	offers chan offer

	// queueMembers.mu guards the number of receives in progress, and the timer that ends an idle member at until.
	receives int
	idle     *time.Timer
	until    time.Time
}

func newMemberID(user, group string) string {
	var nonce httpmember.Nonce
	rand.Read(nonce[:])
	return httpmember.New(nonce, user, group)
}

// use returns the member for a request, which stays until the matching call of release.
func (all *queueMembers) use(c *queueCall) (*queueMember, error) {
	who := access.Who{Principals: c.user.Who().Principals, Token: c.user.Who().Token}
	key := memberKey{who.Key(), who.User(), c.group, c.topic, c.topicID}
	all.mu.Lock()
	defer all.mu.Unlock()
	if m := all.byKey[key]; m != nil && m.ctx.Err() == nil {
		m.receives++
		return m, nil
	}
	if err := all.admit(key.user); err != nil {
		return nil, err
	}
	k, err := c.user.NewKafka()
	if err != nil {
		return nil, err
	}
	m := &queueMember{
		memberKey: key, id: newMemberID(key.user, key.group), kafka: k, gateway: c.gateway,
		joined: make(chan struct{}), offers: make(chan offer), receives: 1,
	}
	m.ctx, m.end = context.WithCancelCause(context.Background())
	m.idle = time.AfterFunc(memberIdleTime, func() { all.endIfIdle(m) })
	all.byKey[key] = m
	all.running.Go(func() {
		m.run()
		all.remove(m)
	})
	return m, nil
}

// admit checks the limits for a new member. Without authentication all clients are one user, who may have all members.
func (all *queueMembers) admit(user string) error {
	own := 0
	for key := range all.byKey {
		if key.user == user {
			own++
		}
	}
	switch {
	case all.closed:
		return refuse(http.StatusServiceUnavailable, "the broker is stopping")
	case len(all.byKey) >= maxQueueMembers:
		return refuse(http.StatusTooManyRequests, "the broker is receiving from its limit of %d queues",
			maxQueueMembers)
	case own >= maxQueueMembersPerUser && user != access.Anonymous:
		return refuse(http.StatusTooManyRequests, "%s has reached the limit of %d queues per user on this broker",
			user, maxQueueMembersPerUser)
	}
	return nil
}

// release keeps the member for as long as the request's locks may last: a group without members can be deleted or
// reset, and would look unused while its workers are busy.
func (all *queueMembers) release(m *queueMember, lockMillis int32) {
	all.mu.Lock()
	defer all.mu.Unlock()
	m.receives--
	stay := max(memberIdleTime, time.Duration(lockMillis)*time.Millisecond, time.Until(m.until))
	m.until = time.Now().Add(stay)
	if m.receives == 0 && m.ctx.Err() == nil {
		m.idle.Reset(stay)
	}
}

func (all *queueMembers) endIfIdle(m *queueMember) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if m.receives == 0 && !time.Now().Before(m.until) {
		m.end(nil)
	}
}

func (all *queueMembers) remove(m *queueMember) {
	all.mu.Lock()
	defer all.mu.Unlock()
	m.idle.Stop()
	if all.byKey[m.memberKey] == m {
		delete(all.byKey, m.memberKey)
	}
}

func (all *queueMembers) close() {
	all.mu.Lock()
	all.closed = true
	for _, m := range all.byKey {
		m.end(nil)
	}
	all.mu.Unlock()
	all.running.Wait()
}

// run keeps the member in its group until it ends.
func (m *queueMember) run() {
	defer m.kafka.Close()
	var watching sync.WaitGroup
	watching.Go(m.watchLeaders)
	m.end(m.sendHeartbeats())
	watching.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	_, _ = m.heartbeat(ctx, leaveEpoch) // after a failure, the session timeout removes the member
}

// sendHeartbeats returns when the member has ended, or after an error that a retry does not cure. Receives continue
// with the last assignment while the coordinator is unavailable.
func (m *queueMember) sendHeartbeats() error {
	epoch := int32(joinEpoch)
	for {
		pause := retryPause
		a, err := m.heartbeat(m.ctx, epoch)
		switch {
		case err == nil:
			epoch = a.MemberEpoch
			m.adopt(a.Assignment)
			if m.assigned.Load() != nil {
				pause = time.Duration(a.HeartbeatIntervalMillis) * time.Millisecond
			}
		case errors.Is(err, kerr.GroupIDNotFound) && epoch == joinEpoch:
			return refuse(http.StatusConflict, "group %.100q exists, and is not a share group", m.group)
		case errors.Is(err, kerr.GroupMaxSizeReached):
			return refuse(http.StatusTooManyRequests, "group %.100q is full (group.share.max.size)", m.group)
		case errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.UnknownMemberID),
			errors.Is(err, kerr.FencedMemberEpoch):
			epoch = joinEpoch
		case !temporary(err):
			return fmt.Errorf("joining group %.100q: %w", m.group, err)
		}
		if err := ctxtime.Sleep(m.ctx, pause); err != nil {
			return err
		}
	}
}

func (m *queueMember) heartbeat(ctx context.Context, epoch int32) (*kmsg.ShareGroupHeartbeatResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, heartbeatTimeout)
	defer cancel()
	q := kmsg.NewPtrShareGroupHeartbeatRequest()
	q.GroupID, q.MemberID, q.MemberEpoch, q.SubscribedTopicNames = m.group, m.id, epoch, []string{m.topic}
	// franz-go does not look for a new coordinator after a failed heartbeat, so each one begins with a lookup.
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey = m.group
	found, err := find.RequestWith(ctx, m.kafka)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(found.ErrorCode); err != nil {
		return nil, err
	}
	a, err := q.RequestWith(ctx, m.kafka.Broker(int(found.NodeID)))
	if err != nil {
		return nil, err
	}
	return a, kerr.ErrorForCode(a.ErrorCode)
}

// adopt stores an assignment. It has all partitions, except those whose offsets are still being reset.
func (m *queueMember) adopt(assignment *kmsg.ShareGroupHeartbeatResponseAssignment) {
	if assignment == nil {
		return
	}
	for _, t := range assignment.TopicPartitions {
		if t.TopicID != m.topicID {
			continue
		}
		if m.assigned.Swap(&t.Partitions) == nil {
			close(m.joined)
		}
	}
}

// awaitJoin waits for the member's first assignment.
func (m *queueMember) awaitJoin(ctx context.Context) error {
	select {
	case <-m.joined:
		return nil
	case <-m.ctx.Done():
		return context.Cause(m.ctx)
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(readTimeout):
		return refuse(http.StatusServiceUnavailable, "the coordinator of group %.100q assigned nothing within %v",
			m.group, readTimeout)
	}
}
