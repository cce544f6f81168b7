package recordapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	heartbeatTimeout = 5 * time.Second
	leaveTimeout     = time.Second

	joinEpoch  = 0
	leaveEpoch = -1
)

// run keeps the member in its group until it ends.
func (m *queueMember) run() {
	defer m.closeClients()
	m.tasks.Go(m.maintain)
	cause := m.sendHeartbeats()
	m.all.mu.Lock()
	m.all.remove(m, cause)
	m.all.mu.Unlock()
	m.tasks.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	_, _ = m.heartbeat(ctx, leaveEpoch, nil) // after a failure, the session timeout removes the member
}

func (m *queueMember) closeClients() {
	for _, k := range m.kafka {
		if k != nil {
			k.Close()
		}
	}
}

// sendHeartbeats returns when the member has ended, or after an error that a retry does not cure. Receives continue
// with the last assignment while the coordinator is unavailable.
func (m *queueMember) sendHeartbeats() error {
	epoch := int32(joinEpoch)
	for {
		pause := retryPause
		topics := m.prune(true)
		a, err := m.heartbeat(m.ctx, epoch, topics)
		switch {
		case err == nil:
			epoch = a.MemberEpoch
			if m.adopt(a.Assignment, topics) {
				pause = time.Duration(a.HeartbeatIntervalMillis) * time.Millisecond
			}
		case errors.Is(err, kerr.GroupIDNotFound) && epoch == joinEpoch:
			return notShareGroup(m.group)
		case errors.Is(err, kerr.GroupMaxSizeReached):
			return refuse(http.StatusTooManyRequests, "group %.100q is full (group.share.max.size)", m.group)
		case errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.UnknownMemberID),
			errors.Is(err, kerr.FencedMemberEpoch):
			epoch = joinEpoch
		case errors.Is(err, kerr.TopicAuthorizationFailed): // prune drops the topic once this broker has the new ACLs
		case !temporary(err):
			return fmt.Errorf("joining group %.100q: %w", m.group, err)
		}
		select {
		case <-time.After(pause):
		case <-m.subscribed:
		case <-m.ctx.Done():
			return errMemberLeft
		}
	}
}

func (m *queueMember) heartbeat(
	ctx context.Context, epoch int32, topics []*subscription,
) (*kmsg.ShareGroupHeartbeatResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, heartbeatTimeout)
	defer cancel()
	q := kmsg.NewPtrShareGroupHeartbeatRequest()
	q.GroupID, q.MemberID, q.MemberEpoch = m.group, m.id, epoch
	for _, s := range topics {
		q.SubscribedTopicNames = append(q.SubscribedTopicNames, s.topic)
	}
	// franz-go does not look for a new coordinator after a failed heartbeat, so each one begins with a lookup.
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey = m.group
	found, err := find.RequestWith(ctx, m.kafka[longLane])
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(found.ErrorCode); err != nil {
		return nil, err
	}
	a, err := q.RequestWith(ctx, m.kafka[longLane].Broker(int(found.NodeID)))
	if err != nil {
		return nil, err
	}
	return a, kerr.ErrorForCode(a.ErrorCode)
}

// adopt stores an assignment, and reports whether each subscription has one now. It has all partitions, except those
// whose offsets are still being reset.
func (m *queueMember) adopt(assignment *kmsg.ShareGroupHeartbeatResponseAssignment, all []*subscription) bool {
	byTopic := map[[16]byte]*[]int32{}
	if assignment != nil {
		for _, t := range assignment.TopicPartitions {
			byTopic[t.TopicID] = &t.Partitions
		}
	}
	complete := true
	for _, s := range all {
		if partitions := byTopic[s.topicID]; partitions != nil && s.assigned.Swap(partitions) == nil {
			close(s.joined)
			notify(m.adopted)
		}
		complete = complete && s.assigned.Load() != nil
	}
	return complete
}

// awaitJoin waits for the subscription's first assignment.
func (s *subscription) awaitJoin(ctx context.Context) error {
	select {
	case <-s.joined:
		return nil
	case <-s.ctx.Done():
		return context.Cause(s.ctx)
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(readTimeout):
		return refuse(http.StatusServiceUnavailable, "the coordinator of group %.100q assigned nothing within %v",
			s.member.group, readTimeout)
	}
}
