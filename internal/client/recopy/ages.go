package recopy

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
)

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
}

// tail is the end of a partition, after the records so far.
type tail struct {
	state tailState
	// filling is set while records join the segment of the first expired one. room is what that has left.
	filling bool
	room    adminapi.SegmentRoom
}

type tailState uint8

const (
	// unknownTail has got no record yet.
	unknownTail tailState = iota
	waitingTail
	// lostTail has expired records that were given up, and no unexpired one.
	lostTail
	// keptTail has an unexpired record, so whatever follows stays.
	keptTail
)

// Step is what a record means for the copy.
type Step struct {
	// Partition is where the record goes, or -1 if that does not matter.
	Partition int32
	// Waits is set for an expired record that needs an unexpired one to follow.
	Waits bool
	// Lost means that the waiting records of its partition would be deleted at once, and so would the record itself if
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
	if t.state == unknownTail && expired {
		if err := a.begin(ctx, t, step.Partition, millis); err != nil {
			return step, err
		}
	}
	if t.filling && !t.take(r, millis) {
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
		a.setState(t, keptTail)
	}
	return step, nil
}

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
	needed := t.state != keptTail && !r.Timestamp.IsZero()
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

// begin looks at a partition whose first record of the copy has expired.
func (a *Ages) begin(ctx context.Context, t *tail, partition int32, millis int64) error {
	kept, err := a.hasUnexpired(ctx, partition)
	if err != nil {
		return err
	}
	if kept {
		a.setState(t, keptTail)
		return nil
	}
	if t.room, err = a.room(ctx, partition, millis); err != nil {
		return err
	}
	t.room.Bytes, t.filling = min(t.room.Bytes, a.maxBytes)-batchHeaderSize, true
	a.setState(t, waitingTail)
	return nil
}

// take reports whether a record fits the segment, and deducts it from the room.
func (t *tail) take(r *kgo.Record, millis int64) bool {
	size := int64(recordSize(r))
	t.room.Bytes -= size + min(size/16, batchHeaderSize) // large records have a batch each
	return t.room.Bytes >= 0 && millis <= t.room.MaxTimestamp
}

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
