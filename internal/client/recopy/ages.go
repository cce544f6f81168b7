package recopy

import (
	"context"
	"fmt"
	"math"
	"math/bits"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
)

// batchedBytes is how much of a copy, over all partitions, a writer is assumed to send at a time, with one batch for
// each partition.
const batchedBytes = 64 << 10

// Ages follows the records of a copy in their order, and finds the expired ones that retention would delete at once.
//
// Retention deletes whole segments, the oldest first. An expired record therefore stays if an unexpired one precedes
// it in its partition, or follows it in the same segment. Until such a record follows, it waits.
type Ages struct {
	*Expiry
	// maxBytes limits the records that count as sharing a segment, for a writer that must hold them in memory.
	maxBytes int64
	tails    map[int32]*tail
	// waiting counts the tails with waiting records.
	waiting int
	// placed is the recordSize of the records so far.
	placed int64
}

// tail is the end of a partition, after the records so far.
type tail struct {
	state tailState
	// keeper is the newest timestamp that the partition of a keptTail is known to have.
	keeper int64
	// filling is set while records join the segment of the first expired one. room is what that has left.
	filling bool
	room    adminapi.SegmentRoom
	// memory is what is left of maxBytes.
	memory int64
	// count, oldest and newest describe the records that have joined, and so limit the deltas in their batches.
	count, oldest, newest int64
	// batchEnd is the value of placed at which the next batch begins.
	batchEnd int64
}

type tailState uint8

const (
	// unknownTail has got no record yet.
	unknownTail tailState = iota
	waitingTail
	// lostTail has expired records that were given up, and no unexpired one.
	lostTail
	// keptTail has an unexpired record, so whatever follows stays until that expires.
	keptTail
)

// Step is what a record means for the copy.
type Step struct {
	// Partition is where the record goes, or -1 if that does not matter.
	Partition int32
	// Waits is set for an expired record that needs an unexpired one to follow.
	Waits bool
	// Lost means that the waiting records of its partition may be deleted at once, and so may the record itself if
	// it has expired.
	Lost bool
	// NewBatch means that the record must not share a batch with earlier ones. A broker rolls before a batch whose last
	// records do not fit, which would part the expired records from those that keep them.
	NewBatch bool
}

// NewAges returns an Ages before the first record. Each pass over an input needs its own.
func (e *Expiry) NewAges() *Ages {
	return &Ages{Expiry: e, maxBytes: math.MaxInt64, tails: map[int32]*tail{}}
}

// Add takes the next record. If that has no key and its partition is -1, Add may set the partition, which the
// producer must keep.
func (a *Ages) Add(ctx context.Context, r *kgo.Record) (Step, error) {
	if a.retentionMillis < 0 {
		return Step{Partition: -1}, nil
	}
	step, err := a.add(ctx, r)
	if err != nil {
		return step, fmt.Errorf("checking whether topic %s keeps expired records: %w", a.policy.Topic, err)
	}
	return step, nil
}

func (a *Ages) add(ctx context.Context, r *kgo.Record) (step Step, err error) {
	expired, millis := a.HasExpired(r.Timestamp), r.Timestamp.UnixMilli()
	if r.Timestamp.IsZero() {
		millis = time.Now().UnixMilli()
	}
	if step.Partition, err = a.place(ctx, r, expired); err != nil || step.Partition < 0 {
		return step, err
	}
	t := a.tailOf(step.Partition)
	if expired && t.state == keptTail && !a.isKept(t) {
		*t = tail{}
	}
	if t.state == unknownTail && expired {
		if err := a.begin(ctx, t, step.Partition, millis); err != nil {
			return step, err
		}
	}
	a.placed += int64(recordSize(r))
	if t.filling && !t.take(r, millis, a.placed) {
		t.filling = false
		step.NewBatch, step.Lost = t.state == keptTail, t.state == waitingTail
		if step.Lost {
			a.setState(t, lostTail)
		}
	}
	switch {
	case expired:
		step.Waits, step.Lost = t.state == waitingTail, t.state == lostTail
	case millis >= 0: // a record without a timestamp does not count in the age of a segment
		a.keep(t, millis)
	}
	return step, nil
}

// keep notes an unexpired record of a partition.
func (a *Ages) keep(t *tail, millis int64) {
	t.keeper = max(t.keeper, millis)
	a.setState(t, keptTail)
}

// isKept reports whether a partition is known to have a record that is still unexpired.
func (a *Ages) isKept(t *tail) bool { return t.state == keptTail && t.keeper >= a.cutoffMillis.Load() }

// place returns the partition of a record, or -1. It sends records without a key to a single partition if they have
// expired, or may be needed to keep such records, since a producer would scatter them.
func (a *Ages) place(ctx context.Context, r *kgo.Record, expired bool) (int32, error) {
	if r.Partition >= 0 {
		return r.Partition, nil
	}
	topic, err := a.layout(ctx)
	switch {
	case err != nil && expired:
		return -1, err
	case err != nil: // the write reports that
		return -1, nil
	case r.Key != nil:
		return hashKey(r.Key, topic.partitions), nil
	}
	t := a.tailOf(topic.home)
	needed := !a.isKept(t) && !r.Timestamp.IsZero()
	if expired || needed || t.filling {
		r.Partition = topic.home
	}
	if topic.partitions == 1 {
		return 0, nil
	}
	return r.Partition, nil
}

// hashKey returns the partition that Kafka's producers choose for a key.
func hashKey(key []byte, partitions int32) int32 {
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: key}, int(partitions)))
}

func (a *Ages) tailOf(partition int32) *tail {
	t := a.tails[partition]
	if t == nil {
		t = &tail{}
		a.tails[partition] = t
	}
	return t
}

func (a *Ages) setState(t *tail, state tailState) {
	if t.state == waitingTail {
		a.waiting--
	}
	if state == waitingTail {
		a.waiting++
	}
	t.state = state
}

// begin looks at a partition that gets an expired record, and is not known to have an unexpired one.
func (a *Ages) begin(ctx context.Context, t *tail, partition int32, millis int64) error {
	keeper, err := a.findUnexpired(ctx, partition)
	if err != nil {
		return err
	}
	if keeper >= 0 {
		a.keep(t, keeper)
		return nil
	}
	if t.room, err = a.room(ctx, partition, millis); err != nil {
		return err
	}
	t.filling, t.memory, t.oldest, t.newest = true, a.maxBytes, millis, millis
	a.setState(t, waitingTail)
	return nil
}

// take reports whether a record fits the segment, and deducts it from the room.
func (t *tail) take(r *kgo.Record, millis, placed int64) bool {
	t.oldest, t.newest = min(t.oldest, millis), max(t.newest, millis)
	size := encodedSize(r, t.newest-t.oldest, t.count)
	t.count++
	headers := min(size/16, batchHeaderSize) // the topic may allow only small batches
	if placed >= t.batchEnd {
		headers, t.batchEnd = batchHeaderSize, placed+batchedBytes
	}
	t.room.Bytes -= size + headers
	t.memory -= int64(recordSize(r))
	return t.room.Bytes >= 0 && t.memory >= 0 && millis <= t.room.MaxTimestamp
}

// encodedSize is the size of a record in a batch, with some distance from the batch's first timestamp and offset.
func encodedSize(r *kgo.Record, timestampDelta, offsetDelta int64) int64 {
	const attributesSize = 1
	field := func(length int) int64 { return varintSize(int64(length)) + int64(length) }
	size := attributesSize + varintSize(timestampDelta) + varintSize(offsetDelta)
	size += field(len(r.Key)) + field(len(r.Value)) + varintSize(int64(len(r.Headers)))
	for _, h := range r.Headers {
		size += field(len(h.Key)) + field(len(h.Value))
	}
	return varintSize(size) + size
}

// varintSize is the size of a number that is not negative, in zigzag encoding.
func varintSize(n int64) int64 { return int64(bits.Len64(uint64(n))/7 + 1) }

// IsWaiting reports whether records of any partition wait. They would be lost if the copy ended here.
func (a *Ages) IsWaiting() bool { return a.waiting > 0 }

// IsWaitingIn is IsWaiting for one partition.
func (a *Ages) IsWaitingIn(partition int32) bool { return a.tailOf(partition).state == waitingTail }

// Withdraw forgets the waiting records, which the caller does not write.
func (a *Ages) Withdraw() {
	for partition, t := range a.tails {
		if t.state == waitingTail {
			delete(a.tails, partition)
		}
	}
	a.waiting = 0
}
