package recopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

const (
	// maxExpiryMargin limits how long before its expiry a record causes a warning.
	maxExpiryMargin = 24 * time.Hour
	// assumedRetention stands in for an unknown one. It is short, since a guard that cannot check must not pass.
	assumedRetention = time.Hour
	// clockStep is the least that Advance moves the time by, since the brokers must be asked again afterwards.
	clockStep = time.Second
	// verifyPatience is how long Verify waits for a partition's leader.
	verifyPatience = 30 * time.Second
)

// Expiry knows which records have expired in a topic because they keep an old timestamp, and what the topic's
// partitions can keep of them. It asks the brokers only when a record needs that, and is safe for concurrent use.
type Expiry struct {
	policy Policy
	k      admin.Client
	// retentionMillis is -1 if no record expires.
	retentionMillis int64
	// cutoffMillis is the oldest timestamp that has not expired. Those within marginMillis after it are about to.
	cutoffMillis atomic.Int64
	marginMillis int64

	mu sync.Mutex
	// topic is nil until it is read. logs has the first record of each partition from a timestamp on.
	topic *topicLayout
	logs  map[int64]kadm.ListedOffsets
	rooms map[adminapi.SegmentRoomRequest]adminapi.SegmentRoom
	// firstExpired has the lowest offset at which each partition has got an expired record since the last Verify.
	// verified has the same for the records that Verify has found.
	firstExpired, verified map[int32]int64
	// newest has the newest timestamp that a restore has written to each partition, which logs may not show yet.
	newest map[int32]int64
}

// NewExpiry returns the Expiry of a topic at some time.
func NewExpiry(k admin.Client, p Policy, now time.Time) *Expiry {
	e := &Expiry{
		policy: p, k: k, retentionMillis: p.RetentionMs,
		logs: map[int64]kadm.ListedOffsets{}, rooms: map[adminapi.SegmentRoomRequest]adminapi.SegmentRoom{},
		firstExpired: map[int32]int64{}, verified: map[int32]int64{}, newest: map[int32]int64{},
	}
	if p.Err != nil {
		e.retentionMillis = assumedRetention.Milliseconds()
	}
	if e.retentionMillis < 0 {
		return e
	}
	e.cutoffMillis.Store(now.UnixMilli() - e.retentionMillis)
	if p.Err == nil {
		e.marginMillis = min(e.retentionMillis/10, maxExpiryMargin.Milliseconds())
	}
	return e
}

// Advance moves the time forward, and forgets what the brokers have said of the partitions. A pass that writes must
// call it as it goes, since the records that keep expired ones expire too. A pass that only plans judges one moment.
func (e *Expiry) Advance(now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	cutoff := now.UnixMilli() - e.retentionMillis
	if e.retentionMillis < 0 || cutoff < e.cutoffMillis.Load()+clockStep.Milliseconds() {
		return
	}
	e.cutoffMillis.Store(cutoff)
	clear(e.logs)
	clear(e.rooms)
}

// isBefore reports whether a timestamp precedes a limit. A record without one ages from its append.
func isBefore(timestamp time.Time, limit int64) bool {
	millis := timestamp.UnixMilli()
	return millis >= 0 && millis < limit
}

// HasExpired reports whether a record with this timestamp is past the retention.
func (e *Expiry) HasExpired(timestamp time.Time) bool {
	return isBefore(timestamp, e.cutoffMillis.Load())
}

// Risk describes expired records that no unexpired one keeps.
func (e *Expiry) Risk() string {
	if e.policy.Err != nil {
		return fmt.Sprintf("topic %s may at once delete records whose timestamps are over an hour old, "+
			"since its retention is unknown: %s", e.policy.Topic, e.policy.whyUnknown())
	}
	return fmt.Sprintf("topic %s may at once delete records whose timestamps are past its retention.ms=%d, "+
		"since no unexpired record is certain to share their segment: raise it to keep them",
		e.policy.Topic, e.retentionMillis)
}

// IsNear reports whether a record with this timestamp leaves consumers little time to read it.
func (e *Expiry) IsNear(timestamp time.Time) bool {
	return e.policy.Err == nil && isBefore(timestamp, e.cutoffMillis.Load()+e.marginMillis)
}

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

// uncached makes a listing read the topic's metadata from a broker. The client's cache may still say that the topic or
// a partition does not exist, and kadm bypasses it only for a request of the authorized operations.
func uncached(ctx context.Context) context.Context { return kadm.WithAuthorizedOps(ctx) }

// findUnexpired returns the timestamp of an unexpired record of a partition, or -1. Retention deletes no segment after
// that one's. It prefers a record that is not about to expire, so that the answer lasts.
func (e *Expiry) findUnexpired(ctx context.Context, partition int32) (int64, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	cutoff := e.cutoffMillis.Load()
	if newest, written := e.newest[partition]; written && newest >= cutoff {
		return newest, nil
	}
	if e.policy.NewPartitions > 0 {
		return -1, nil
	}
	for _, from := range []int64{cutoff + e.marginMillis, cutoff} {
		if e.logs[from] == nil {
			logs, err := e.k.Admin.ListOffsetsAfterMilli(uncached(ctx), from, e.policy.Topic)
			if _, partial := errors.AsType[*kadm.ShardErrors](err); err != nil && !partial {
				return -1, err
			}
			e.logs[from] = logs
		}
		first, listed := e.logs[from].Lookup(e.policy.Topic, partition)
		switch {
		case !listed:
			return -1, fmt.Errorf("topic %s has no partition %d, or its leader is unavailable",
				e.policy.Topic, partition)
		case first.Err != nil:
			return -1, admin.TopicError{Topic: e.policy.Topic, Err: first.Err}
		case first.Timestamp >= from:
			return first.Timestamp, nil
		}
	}
	return -1, nil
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
	keepLowest(e.firstExpired, partition, offset)
}

// noteNewest takes records that were written, since they may keep those of a later range in their partition.
func (e *Expiry) noteNewest(records []*kgo.Record) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range records {
		e.newest[r.Partition] = max(e.newest[r.Partition], r.Timestamp.UnixMilli())
	}
}

func keepLowest(offsets map[int32]int64, partition int32, offset int64) {
	if first, noted := offsets[partition]; !noted || offset < first {
		offsets[partition] = offset
	}
}

// Verify fails if the topic has already deleted an expired record that was written since the last call. Retention can
// run before the unexpired record has arrived, and a broker can roll a segment for reasons that nothing predicts.
func (e *Expiry) Verify(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	defer clear(e.firstExpired)
	if err := e.verify(ctx, e.firstExpired); err != nil {
		return err
	}
	for partition, offset := range e.firstExpired {
		keepLowest(e.verified, partition, offset)
	}
	return nil
}

// VerifyAgain is Verify for the records that have passed it, at the end of a copy that verifies each of its parts.
func (e *Expiry) VerifyAgain(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.verify(ctx, e.verified)
}

func (e *Expiry) verify(ctx context.Context, firstExpired map[int32]int64) error {
	if len(firstExpired) == 0 {
		return nil
	}
	starts, err := e.logStarts(ctx, firstExpired)
	if err != nil {
		const unchecked = "the records were written, but whether retention has kept the expired ones is unknown: %w"
		return fmt.Errorf(unchecked, err)
	}
	for _, partition := range slices.Sorted(maps.Keys(firstExpired)) {
		if first, start := firstExpired[partition], starts[partition]; start > first {
			return fmt.Errorf("the copy is incomplete: topic %s has already deleted offsets %d to %d of partition %d, "+
				"which had expired records; raise its retention, and copy them again",
				e.policy.Topic, first, start-1, partition)
		}
	}
	return nil
}

// logStarts returns the log start of the partitions in a map. It tries again while one has no leader, or while a
// broker has not learnt of a topic that the copy has created.
func (e *Expiry) logStarts(ctx context.Context, of map[int32]int64) (map[int32]int64, error) {
	starts := map[int32]int64{}
	err := ctxtime.Retry{Pause: 100 * time.Millisecond, For: verifyPatience}.Do(ctx, func() (bool, error) {
		listed, err := e.k.Admin.ListStartOffsets(uncached(ctx), e.policy.Topic)
		if _, denied := errors.AsType[*kadm.AuthError](err); denied {
			return true, err
		}
		if _, partial := errors.AsType[*kadm.ShardErrors](err); err != nil && !partial {
			return false, err
		}
		for partition := range of {
			start, found := listed.Lookup(e.policy.Topic, partition)
			if !found || start.Err != nil {
				return false, fmt.Errorf("the leader of partition %d has not responded", partition)
			}
			starts[partition] = start.Offset
		}
		return true, nil
	})
	return starts, err
}
