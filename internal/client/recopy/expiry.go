package recopy

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

const (
	// maxExpiryMargin limits how long before its expiry a record causes a warning.
	maxExpiryMargin = 24 * time.Hour
	// assumedRetention stands in for an unknown one. It is short, since a guard that cannot check must not pass.
	assumedRetention = time.Hour
)

// Expiry knows which records have expired in a topic because they keep an old timestamp, and what the topic's
// partitions can keep of them. It asks the brokers only when a record needs that, and is safe for concurrent use.
type Expiry struct {
	policy Policy
	k      admin.Client
	// retentionMillis is -1 if no record expires.
	retentionMillis int64
	// cutoffMillis is the oldest timestamp that has not expired, and marginMillis the oldest that is not about to.
	cutoffMillis, marginMillis int64

	mu sync.Mutex
	// topic and logs are nil until they are read.
	topic *topicLayout
	logs  kadm.ListedOffsets
	rooms map[adminapi.SegmentRoomRequest]adminapi.SegmentRoom
	// firstExpired has the lowest offset at which each partition has got an expired record.
	firstExpired map[int32]int64
}

// NewExpiry returns the Expiry of a topic at some time.
func NewExpiry(k admin.Client, p Policy, now time.Time) *Expiry {
	e := &Expiry{
		policy: p, k: k, retentionMillis: p.RetentionMs,
		rooms: map[adminapi.SegmentRoomRequest]adminapi.SegmentRoom{}, firstExpired: map[int32]int64{},
	}
	if p.Err != nil {
		e.retentionMillis = assumedRetention.Milliseconds()
	}
	if e.retentionMillis < 0 {
		return e
	}
	e.cutoffMillis = now.UnixMilli() - e.retentionMillis
	if p.Err == nil {
		e.marginMillis = e.cutoffMillis + min(e.retentionMillis/10, maxExpiryMargin.Milliseconds())
	}
	return e
}

// isBefore reports whether a timestamp precedes a limit. A record without one ages from its append.
func isBefore(timestamp time.Time, limit int64) bool {
	millis := timestamp.UnixMilli()
	return millis >= 0 && millis < limit
}

// HasExpired reports whether a record with this timestamp is past the retention.
func (e *Expiry) HasExpired(timestamp time.Time) bool { return isBefore(timestamp, e.cutoffMillis) }

// Risk describes expired records that no unexpired one keeps.
func (e *Expiry) Risk() string {
	if e.policy.Err != nil {
		return fmt.Sprintf("topic %s may at once delete records whose timestamps are over an hour old, "+
			"since its retention is unknown: %s", e.policy.Topic, e.policy.whyUnknown())
	}
	return fmt.Sprintf("topic %s would at once delete records whose timestamps are past its retention.ms=%d, "+
		"since no newer record is certain to share their segment: raise it to keep them",
		e.policy.Topic, e.retentionMillis)
}

// IsNear reports whether a record with this timestamp leaves consumers little time to read it.
func (e *Expiry) IsNear(timestamp time.Time) bool { return isBefore(timestamp, e.marginMillis) }

// Warning describes what IsNear has found.
func (e *Expiry) Warning() string {
	return fmt.Sprintf("topic %s will soon delete records whose timestamps are near its retention.ms=%d, or older: "+
		"raise it to keep them", e.policy.Topic, e.retentionMillis)
}

// topicLayout has the partitions that a topic has, or would be created with.
type topicLayout struct {
	partitions int32
	// home takes the expired records that have neither a partition nor a key. It has a leader, if any partition does.
	home int32
	// details is empty if the topic does not exist.
	details kadm.PartitionDetails
	err     error
}

// layout reads the topic's partitions once, also if that fails, since every record asks.
func (e *Expiry) layout(ctx context.Context) (*topicLayout, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.topic == nil {
		e.topic = e.readLayout(ctx)
	}
	return e.topic, e.topic.err
}

func (e *Expiry) readLayout(ctx context.Context) *topicLayout {
	if count := e.policy.NewPartitions; count > 0 {
		return &topicLayout{partitions: count, home: rand.Int32N(count)}
	}
	topics, err := e.k.Admin.ListTopicsWithInternal(ctx, e.policy.Topic)
	if err != nil {
		return &topicLayout{err: err}
	}
	t := topics[e.policy.Topic]
	if t.Err != nil {
		return &topicLayout{err: admin.TopicError{Topic: e.policy.Topic, Err: t.Err}}
	}
	layout := &topicLayout{partitions: max(int32(len(t.Partitions)), 1), details: t.Partitions}
	for _, partition := range rand.Perm(len(t.Partitions)) {
		if t.Partitions[int32(partition)].Leader >= 0 {
			layout.home = int32(partition)
			break
		}
	}
	return layout
}

// hasUnexpired reports whether a partition has an unexpired record. Retention deletes no segment after that one's.
func (e *Expiry) hasUnexpired(ctx context.Context, partition int32) (bool, error) {
	if e.policy.NewPartitions > 0 {
		return false, nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.logs == nil {
		logs, err := e.k.Admin.ListOffsetsAfterMilli(ctx, e.cutoffMillis, e.policy.Topic)
		if _, partial := errors.AsType[*kadm.ShardErrors](err); err != nil && !partial {
			return false, err
		}
		e.logs = logs
	}
	first, listed := e.logs.Lookup(e.policy.Topic, partition)
	if !listed {
		return false, fmt.Errorf("topic %s has no partition %d, or its leader is unavailable", e.policy.Topic, partition)
	}
	if first.Err != nil {
		return false, admin.TopicError{Topic: e.policy.Topic, Err: first.Err}
	}
	return first.Timestamp >= e.cutoffMillis, nil
}

// room returns what shares a segment with the next record of a partition, which has this timestamp.
func (e *Expiry) room(ctx context.Context, partition int32, millis int64) (adminapi.SegmentRoom, error) {
	leader := int32(-1)
	topic, _ := e.layout(ctx) // without it, SegmentRoom looks for the leader
	if detail, listed := topic.details[partition]; listed {
		leader = detail.Leader
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	q := adminapi.SegmentRoomRequest{Topic: e.policy.Topic, Partition: partition, Timestamp: millis}
	if room, asked := e.rooms[q]; asked {
		return room, nil
	}
	room, err := e.k.SegmentRoom(ctx, leader, q)
	// A dry run needs no WRITE.
	if errors.Is(err, admin.ErrNoPolicyCalls) || errors.Is(err, kerr.TopicAuthorizationFailed) {
		room, err = e.roomByConfigs(ctx, q)
	}
	if err != nil {
		return adminapi.SegmentRoom{}, err
	}
	e.rooms[q] = *room
	return *room, nil
}

// roomByConfigs finds no room in a partition with records, since the size and the age of its segment are unknown.
func (e *Expiry) roomByConfigs(ctx context.Context, q adminapi.SegmentRoomRequest) (*adminapi.SegmentRoom, error) {
	if e.policy.NewPartitions == 0 {
		bounds, err := boundsOf(ctx, e.k, q.Topic)
		if b := bounds[admin.TopicPartition{Topic: q.Topic, Partition: q.Partition}]; err != nil || b.start < b.end {
			return &adminapi.SegmentRoom{}, err
		}
	}
	return new(e.policy.emptyPartitionRoom(q.Timestamp)), nil
}

// NoteWritten takes a record that was written, for Verify.
func (e *Expiry) NoteWritten(partition int32, offset int64, timestamp time.Time) {
	if offset < 0 || !e.HasExpired(timestamp) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if first, noted := e.firstExpired[partition]; !noted || offset < first {
		e.firstExpired[partition] = offset
	}
}

// Verify fails if the topic has already deleted an expired record that was written since the last call. Retention can
// run before the unexpired record has arrived, and a broker can roll a segment for reasons that nothing predicts.
func (e *Expiry) Verify(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.firstExpired) == 0 {
		return nil
	}
	defer clear(e.firstExpired)
	const unchecked = "the records were written, but whether retention has kept the expired ones is unknown: %w"
	starts, err := e.k.Admin.ListStartOffsets(ctx, e.policy.Topic)
	if _, partial := errors.AsType[*kadm.ShardErrors](err); err != nil && !partial {
		return fmt.Errorf(unchecked, err)
	}
	for partition, first := range e.firstExpired {
		start, listed := starts.Lookup(e.policy.Topic, partition)
		switch {
		case !listed || start.Err != nil:
			return fmt.Errorf(unchecked, fmt.Errorf("the leader of partition %d has not responded", partition))
		case start.Offset > first:
			return fmt.Errorf("the copy is incomplete: topic %s has already deleted offsets %d to %d of partition %d, "+
				"which had expired records; raise its retention, and copy them again",
				e.policy.Topic, first, start.Offset-1, partition)
		}
	}
	return nil
}
