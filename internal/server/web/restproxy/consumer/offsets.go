package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
	"millrace/internal/system/ctxtime"
)

// Offset is a committed offset: that of the next record to read.
type Offset struct {
	rest.TopicPartition
	Offset   int64  `json:"offset"`
	Metadata string `json:"metadata"`
}

const (
	autoCommitDelay = 5 * time.Second
	retryDelay      = 250 * time.Millisecond
	// rebalanceWait is how long a commit waits for a member to join.
	rebalanceWait = 10 * time.Second
)

// Commit commits offsets, or without any the positions.
func (c *Consumer) Commit(ctx context.Context, u endpoint.User, offsets []Offset) error {
	s, err := c.session(u)
	if err != nil {
		return err
	}
	return ctxtime.Retry{Pause: retryDelay, For: rebalanceWait}.Do(ctx, func() (bool, error) {
		err := s.commit(ctx, offsets, false)
		if !rebalancing(err) {
			return true, err
		}
		err = rest.Errorf(40903, "Illegal state: the instance is not a current member of the active group: %v", err)
		return !s.subscribed(), err
	})
}

// autoCommit commits the positions that have moved. After a failure they remain due.
func (s *session) autoCommit() {
	if s.AutoCommit {
		ctx, cancel := context.WithTimeout(s.ctx, closeTimeout)
		defer cancel()
		_ = s.commit(ctx, nil, true)
	}
}

// scheduleCommit is called with mu held.
func (s *session) scheduleCommit() {
	if !s.AutoCommit || s.scheduled {
		return
	}
	s.scheduled = true
	time.AfterFunc(autoCommitDelay, func() {
		s.mu.Lock()
		s.scheduled = false
		s.mu.Unlock()
		s.autoCommit()
	})
}

func (s *session) commit(ctx context.Context, offsets []Offset, onlyMoved bool) error {
	s.committing.Lock()
	defer s.committing.Unlock()
	taken := map[*position]int64{}
	if len(offsets) == 0 {
		s.mu.Lock()
		for p, at := range s.positions {
			if at.next >= 0 && (!onlyMoved || at.next != at.committed) {
				offsets, taken[at] = append(offsets, Offset{TopicPartition: p, Offset: at.next}), at.next
			}
		}
		s.mu.Unlock()
	}
	if len(offsets) == 0 {
		return nil
	}
	q, topics := kmsg.NewPtrOffsetCommitRequest(), map[string][]kmsg.OffsetCommitRequestTopicPartition{}
	q.Group = s.Group
	q.MemberID, q.Generation = s.client.GroupMetadata()
	for _, o := range offsets {
		topics[o.Topic] = append(topics[o.Topic], kmsg.OffsetCommitRequestTopicPartition{Partition: o.Partition, Offset: o.Offset, LeaderEpoch: -1, Metadata: &o.Metadata})
	}
	for topic, partitions := range topics {
		q.Topics = append(q.Topics, kmsg.OffsetCommitRequestTopic{Topic: topic, Partitions: partitions})
	}
	a, err := q.RequestWith(ctx, s.client)
	if err != nil {
		return fmt.Errorf("committing offsets: %w", err)
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); errors.Is(err, kerr.UnknownTopicOrPartition) {
				return rest.Errorf(40402, "Partition %d of topic %s not found.", p.Partition, t.Topic)
			} else if err != nil {
				return fmt.Errorf("committing the offset of %s-%d: %w", t.Topic, p.Partition, err)
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for at, offset := range taken {
		at.committed = offset
	}
	return nil
}

// Committed returns the group's offsets for those of the partitions that have one.
func (c *Consumer) Committed(ctx context.Context, u endpoint.User, partitions []rest.TopicPartition) ([]Offset, error) {
	s, err := c.session(u)
	if err != nil {
		return nil, err
	}
	return s.committed(ctx, partitions)
}

func (s *session) committed(ctx context.Context, partitions []rest.TopicPartition) ([]Offset, error) {
	offsets := []Offset{}
	if len(partitions) == 0 {
		return offsets, nil
	}
	group, topics := kmsg.NewOffsetFetchRequestGroup(), map[string][]int32{}
	group.Group = s.Group
	for _, p := range partitions {
		topics[p.Topic] = append(topics[p.Topic], p.Partition)
	}
	for topic, list := range topics {
		group.Topics = append(group.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: topic, Partitions: list})
	}
	q := kmsg.NewPtrOffsetFetchRequest()
	q.Groups, q.RequireStable = append(q.Groups, group), true
	a, err := q.RequestWith(ctx, s.client)
	if err != nil {
		return nil, fmt.Errorf("fetching committed offsets: %w", err)
	}
	found := map[rest.TopicPartition]Offset{}
	for _, g := range a.Groups {
		if err := kerr.ErrorForCode(g.ErrorCode); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return nil, fmt.Errorf("fetching committed offsets: %w", err)
		}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				o := Offset{Topic: t.Topic, Partition: p.Partition, Offset: p.Offset}
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
					return nil, fmt.Errorf("fetching the committed offset of %v: %w", o.TopicPartition, err)
				}
				if p.Metadata != nil {
					o.Metadata = *p.Metadata
				}
				found[o.TopicPartition] = o
			}
		}
	}
	for _, p := range partitions {
		if o, ok := found[p]; ok && o.Offset >= 0 {
			offsets = append(offsets, o)
		}
	}
	return offsets, nil
}

// resolve looks up unknown positions: the committed offset, or else by auto.offset.reset. It reports whether all are known; that of a
// missing or leaderless partition is not.
func (s *session) resolve(ctx context.Context) (complete bool, err error) {
	var unknown, uncommitted []rest.TopicPartition
	asked := map[rest.TopicPartition]*position{}
	s.mu.Lock()
	for p, at := range s.positions {
		if at.next < 0 {
			unknown, asked[p] = append(unknown, p), at
		}
	}
	s.mu.Unlock()
	committed, err := s.committed(ctx, unknown)
	if err != nil {
		if kerr.IsRetriable(err) {
			err = nil
		}
		return false, err
	}
	found := map[rest.TopicPartition]position{}
	for _, o := range committed {
		found[o.TopicPartition] = position{o.Offset, o.Offset}
	}
	for _, p := range unknown {
		if _, ok := found[p]; !ok {
			uncommitted = append(uncommitted, p)
		}
	}
	if len(uncommitted) > 0 && s.Reset == "none" {
		return false, rest.Errorf(40903, "Illegal state: %v has no committed offset, and auto.offset.reset is none", uncommitted[0])
	}
	at := int64(rest.Latest)
	if s.Reset == "earliest" {
		at = rest.Earliest
	}
	listed, _ := rest.ListOffsets(ctx, s.client, uncommitted, at, s.ReadCommitted) // the others are looked up again
	for p, offset := range listed {
		found[p] = position{offset, -1}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, at := range found {
		*asked[p] = at
	}
	if len(found) > 0 {
		s.changed()
	}
	return len(found) == len(unknown), nil
}
