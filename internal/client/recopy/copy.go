package recopy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

// rangeCopy produces a range exactly once: each transaction also commits its progress, as the offset of a group.
type rangeCopy struct {
	Range
	// read is the range. The destination must have a topic of its name too, for the progress.
	read logRange
	to   admin.Client
	into *destination
	// id is the transactional id. It also names the group, unless that is set.
	id, group string
	progress  copyProgress
	// copyOf returns the record to produce, or nil if the destination already has it.
	copyOf func(*kgo.Record) *kgo.Record
	// superseded has the keys whose records are left out. beforeWrite, if not nil, can add some before each transaction.
	superseded  map[digest]bool
	beforeWrite func(context.Context) error
	// beforeCommit, if not nil, gets the produced records of a transaction with their former offsets.
	beforeCommit func(records []*kgo.Record, former []int64) error
	shared       sharedSegment
}

// copyProgress is what earlier runs have committed. The exported fields are the offset's metadata.
type copyProgress struct {
	// next is the first offset that they have not copied, or -1 if there was no run.
	next int64
	// Producers are the producer ids of their copies, and Groups is a digest of the positions that they have moved.
	Producers []int64 `json:"producers,omitempty"`
	Groups    string  `json:"groups,omitempty"`
}

func (p *copyProgress) metadata() string {
	text, _ := json.Marshal(p) // it has only numbers and strings
	return string(text)
}

func (c *rangeCopy) groupID() string { return cmp.Or(c.group, c.id) }

func (c *rangeCopy) readProgress(ctx context.Context) error {
	c.progress = copyProgress{next: -1}
	offsets, err := c.fetchProgress(ctx)
	o, found := offsets.Lookup(c.read.topic, c.Partition)
	switch {
	case found:
		c.progress.next = o.At
		_ = json.Unmarshal([]byte(o.Metadata), &c.progress) // release 0.2.0 has written none
		return o.Err
	case errors.Is(err, kerr.GroupIDNotFound):
		return nil
	}
	return err
}

// fetchProgress waits for the group's coordinator. Kafka creates its coordinators when a group is first used.
func (c *rangeCopy) fetchProgress(ctx context.Context) (offsets kadm.OffsetResponses, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err = ctxtime.Poll(ctx, time.Second, func() (bool, error) {
		offsets, err = c.to.Admin.FetchOffsets(kadm.RequireStable(ctx), c.groupID())
		return !kerr.IsRetriable(err), err
	})
	return offsets, err
}

// pending returns the part of the range that no run has copied.
func (c *rangeCopy) pending() logRange { return c.read.from(max(c.read.start, c.progress.next)) }

// saveProgress commits the progress outside of a transaction.
func (c *rangeCopy) saveProgress(ctx context.Context, next int64) error {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: c.read.topic, Partition: c.Partition, At: next, LeaderEpoch: -1, Metadata: c.progress.metadata()})
	return c.to.Admin.CommitAllOffsets(ctx, c.groupID(), offsets)
}

// newWriter returns a producer with a transactional id.
func newWriter(k admin.Client, id string, into *destination) (*kgo.Client, error) {
	return kgo.NewClient(append(slices.Clone(k.Kafka.Opts()),
		kgo.TransactionalID(id), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(64<<20), kgo.ProducerLinger(0), kgo.WithCompressor(into))...)
}

// run copies what is pending. begin, if not nil, runs first, once no other run can interfere.
func (c *rangeCopy) run(ctx context.Context, begin func(writer *kgo.Client) error) error {
	writer, err := newWriter(c.to, c.id, c.into)
	if err != nil {
		return err
	}
	defer writer.Close()
	producer, _, err := writer.ProducerID(ctx) // it fences a concurrent run, and aborts an interrupted one
	if err != nil {
		return err
	}
	if err := c.readProgress(ctx); err != nil {
		return err
	}
	c.noteProducer(producer)
	if begin != nil {
		if err := begin(writer); err != nil {
			return err
		}
	}
	c.Records, c.Superseded = 0, 0 // the plan's counts
	err = c.pending().scanCommitted(ctx, func(committed, _ []*kgo.Record) error { return c.write(ctx, writer, committed) })
	if err != nil {
		return err
	}
	return c.finish(ctx, writer, max(c.read.end, c.progress.next))
}

// finish follows the last write, and commits the progress next.
func (c *rangeCopy) finish(ctx context.Context, writer *kgo.Client, next int64) error {
	if err := c.writeHeld(ctx, writer); err != nil {
		return err
	}
	if err := c.saveProgress(ctx, next); err != nil {
		return err
	}
	return c.into.ages.Verify(ctx)
}

func (c *rangeCopy) noteProducer(id int64) {
	if !slices.Contains(c.progress.Producers, id) {
		c.progress.Producers = append(c.progress.Producers, id)
	}
}

func (c *rangeCopy) isSuperseded(r *kgo.Record) bool {
	return len(c.superseded) > 0 && r.Key != nil && c.superseded[digestOf(r.Key)]
}

// writeNow produces records in one transaction.
func (c *rangeCopy) writeNow(ctx context.Context, writer *kgo.Client, records []*kgo.Record) error {
	if c.beforeWrite != nil {
		if err := c.beforeWrite(ctx); err != nil {
			return err
		}
	}
	var copies []*kgo.Record
	var former []int64
	for _, r := range records {
		switch produced := c.copyOf(r); {
		case produced == nil:
		case c.isSuperseded(r):
			c.Superseded++
		default:
			copies = append(copies, produced)
			former = append(former, r.Offset)
		}
	}
	if len(copies) == 0 {
		return nil
	}
	if err := c.recheckAges(ctx, copies, time.Now()); err != nil {
		return err
	}
	c.Records += int64(len(copies))
	return c.transact(ctx, writer, copies, former[len(former)-1]+1, func() error {
		c.noteAges(copies)
		if c.beforeCommit == nil {
			return nil
		}
		return c.beforeCommit(copies, former)
	})
}

// transact produces records, and commits them with the progress next. beforeCommit runs once they have their offsets.
func (c *rangeCopy) transact(
	ctx context.Context, writer *kgo.Client, records []*kgo.Record, next int64, beforeCommit func() error,
) error {
	if err := writer.BeginTransaction(); err != nil {
		return err
	}
	for _, batch := range splitBatches(records, c.into.batchSize()) {
		if err := c.to.ProduceWithinBudget(ctx, writer, c.Topic, batch).FirstErr(); err != nil {
			return errors.Join(err, writer.EndTransaction(ctx, kgo.TryAbort))
		}
	}
	err := c.addProgress(ctx, writer, next)
	if err == nil {
		err = beforeCommit()
	}
	return errors.Join(err, writer.EndTransaction(ctx, err == nil))
}

// newRecord returns a record's copy for the destination.
func (c *rangeCopy) newRecord(r *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: c.Topic, Partition: c.Partition, Key: r.Key, Value: r.Value, Headers: withOrigin(r), Timestamp: r.Timestamp}
}

func (c *rangeCopy) addProgress(ctx context.Context, writer *kgo.Client, next int64) error {
	id, epoch, err := writer.ProducerID(ctx)
	if err != nil {
		return err
	}
	c.noteProducer(id) // the coordinator assigns another one when the epoch is exhausted
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: c.id, ProducerID: id, ProducerEpoch: epoch, Group: c.groupID()}
	added, err := add.RequestWith(ctx, writer)
	if err != nil {
		return err
	}
	if added.ErrorCode != 0 {
		return kerr.ErrorForCode(added.ErrorCode)
	}
	topics, err := c.to.Admin.ListTopics(ctx, c.read.topic)
	if err != nil {
		return err
	}
	offset := kmsg.TxnOffsetCommitRequestTopicPartition{Partition: c.Partition, Offset: next, LeaderEpoch: -1, Metadata: new(c.progress.metadata())}
	commit := &kmsg.TxnOffsetCommitRequest{TransactionalID: c.id, Group: c.groupID(),
		ProducerID: id, ProducerEpoch: epoch, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{
			Topic: c.read.topic, TopicID: topics[c.read.topic].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{offset},
		}}}
	a, err := commit.RequestWith(ctx, writer)
	if err != nil || len(a.Topics) == 0 || len(a.Topics[0].Partitions) == 0 {
		return cmp.Or(err, errors.New("the commit of the progress has no result"))
	}
	return kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode)
}
