package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Recopied is a range of a partition whose committed records were produced again.
type Recopied struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"startOffset"`
	End       int64  `json:"endOffset"`
	// Records were produced by this run. Undecided are those of transactions without a marker, which were left out.
	Records   int64 `json:"records"`
	Undecided int64 `json:"undecided"`
	// Late counts the records that other producers have written to the destination since an earlier run. The groups were
	// left before them.
	Late int64 `json:"late,omitempty"`
}

// recopy produces a range exactly once: each transaction also commits its progress, as the offset of a group.
type recopy struct {
	Recopied
	from, to Client
	// source is the topic to read. The destination must have a topic of that name too, for the progress.
	source string
	// id is the transactional id and the group.
	id string
	// sameBelow is the offset up to which both clusters have the same records.
	sameBelow int64
	// written is the range that the destination has got since the failover, apart from fetched late writes.
	written Recopied
	// beforeCommit, if not nil, gets the produced records of a transaction with their former offsets.
	beforeCommit func(records []*kgo.Record, former []int64) error
}

// scan passes all records from an offset to the end of the range, with aborted ones and markers.
func (c *recopy) scan(ctx context.Context, next int64, do func([]*kgo.Record) error) error {
	reader, err := kgo.NewClient(append(slices.Clone(c.from.Kafka.Opts()), kgo.KeepControlRecords(), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.source: {c.Partition: kgo.NewOffset().At(next)}}))...)
	if err != nil {
		return err
	}
	defer reader.Close()
	for next < c.End {
		limited, cancel := context.WithTimeout(ctx, time.Minute)
		fetches := reader.PollFetches(limited)
		cancel()
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("read offset %d: %w", next, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { next = r.Offset + 1 })
		if err := do(slices.DeleteFunc(fetches.Records(), func(r *kgo.Record) bool { return r.Offset >= c.End })); err != nil {
			return err
		}
	}
	return nil
}

// progress returns the offset up to which earlier runs have copied, or -1.
func (c *recopy) progress(ctx context.Context) (int64, error) {
	offsets, err := c.to.Admin.FetchOffsets(kadm.RequireStable(ctx), c.id)
	if o, ok := offsets.Lookup(c.source, c.Partition); ok {
		return o.At, o.Err
	} else if errors.Is(err, kerr.GroupIDNotFound) {
		err = nil
	}
	return -1, err
}

func (c *recopy) run(ctx context.Context) error {
	writer, err := kgo.NewClient(append(slices.Clone(c.to.Kafka.Opts()), kgo.TransactionalID(c.id), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(64<<20), kgo.ProducerLinger(0))...)
	if err != nil {
		return err
	}
	defer writer.Close()
	if _, _, err := writer.ProducerID(ctx); err != nil { // it fences a concurrent run, and aborts an interrupted one
		return err
	}
	next, err := c.progress(ctx)
	if err != nil {
		return err
	}
	return c.scanCommitted(ctx, max(next, c.Start), func(records []*kgo.Record) error { return c.write(ctx, writer, records) })
}

// scanCommitted is scan for the committed records. A read_committed consumer would stop for ever at a transaction without a
// marker, so the markers are read first.
func (c *recopy) scanCommitted(ctx context.Context, next int64, do func([]*kgo.Record) error) error {
	commits := map[int64][]bool{}
	if err := c.scan(ctx, next, func(records []*kgo.Record) error {
		for _, r := range records {
			if r.Attrs.IsControl() {
				commits[r.ProducerID] = append(commits[r.ProducerID], len(r.Key) >= 4 && r.Key[3] == 1)
			}
		}
		return nil
	}); err != nil {
		return err
	}
	return c.scan(ctx, next, func(records []*kgo.Record) error {
		var committed []*kgo.Record
		for _, r := range records {
			switch outcomes := commits[r.ProducerID]; {
			case r.Attrs.IsControl():
				commits[r.ProducerID] = outcomes[min(1, len(outcomes)):]
			case r.Attrs.IsTransactional() && len(outcomes) == 0:
				c.Undecided++
			case !r.Attrs.IsTransactional() || outcomes[0]:
				committed = append(committed, r)
			}
		}
		return do(committed)
	})
}

func (c *recopy) write(ctx context.Context, writer *kgo.Client, records []*kgo.Record) error {
	if len(records) == 0 {
		return nil
	}
	if err := writer.BeginTransaction(); err != nil {
		return err
	}
	former, sent, size := make([]int64, len(records)), 0, 0
	for i, r := range records {
		former[i] = r.Offset
		records[i] = &kgo.Record{Topic: c.Topic, Partition: c.Partition, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp}
		// Small batches fit the topic's limit, and a large record goes alone.
		size += recordSize(r)
		if i+1 == len(records) || size+recordSize(records[i+1]) > 64<<10 {
			if err := writer.ProduceSync(ctx, records[sent:i+1]...).FirstErr(); err != nil {
				return errors.Join(err, writer.EndTransaction(ctx, kgo.TryAbort))
			}
			sent, size = i+1, 0
		}
	}
	err := c.addProgress(ctx, writer, former[len(former)-1]+1)
	if err == nil && c.beforeCommit != nil {
		err = c.beforeCommit(records, former)
	}
	c.Records += int64(len(records))
	return errors.Join(err, writer.EndTransaction(ctx, err == nil))
}

func recordSize(r *kgo.Record) int {
	size := 16 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

func (c *recopy) addProgress(ctx context.Context, writer *kgo.Client, next int64) error {
	id, epoch, err := writer.ProducerID(ctx)
	if err != nil {
		return err
	}
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: c.id, ProducerID: id, ProducerEpoch: epoch, Group: c.id}
	added, err := add.RequestWith(ctx, writer)
	if err != nil {
		return err
	} else if added.ErrorCode != 0 {
		return kerr.ErrorForCode(added.ErrorCode)
	}
	topics, err := c.to.Admin.ListTopics(ctx, c.source)
	if err != nil {
		return err
	}
	commit := &kmsg.TxnOffsetCommitRequest{TransactionalID: c.id, Group: c.id, ProducerID: id, ProducerEpoch: epoch, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{
			Topic: c.source, TopicID: topics[c.source].ID,
			Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: c.Partition, Offset: next, LeaderEpoch: -1}},
		}}}
	a, err := commit.RequestWith(ctx, writer)
	if err != nil || len(a.Topics) == 0 || len(a.Topics[0].Partitions) == 0 {
		return cmp.Or(err, errors.New("the commit of the progress has no result"))
	}
	return kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode)
}

// RestoreLost appends the committed records of lost topics to the selected topics that they came from.
func (k Client) RestoreLost(ctx context.Context, mirror string, selects func(string) bool) ([]Recopied, error) {
	ranges, err := k.Lost(ctx, mirror)
	all := []Recopied{}
	for _, r := range ranges {
		if r.Replaced || !selects(r.Topic) {
			continue
		}
		c := recopy{from: k, to: k, source: r.KeptIn, id: "millrace-restore." + r.KeptIn}
		c.Recopied = Recopied{Topic: r.Topic, Partition: r.Partition, Start: r.Start, End: r.End}
		if err := c.run(ctx); errors.Is(err, kerr.PolicyViolation) {
			return nil, &Error{Kind: Rejected, Message: "topic " + r.Topic + " is read-only", Hint: ReadOnlyHint}
		} else if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", r.KeptIn, r.Partition, err)
		}
		all = append(all, c.Recopied)
	}
	return all, err
}
