package recopy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
)

// logBounds are the start, last stable offset and end of a partition.
type logBounds struct{ start, stable, end int64 }

// boundsOf returns the bounds of all partitions of some topics.
func boundsOf(ctx context.Context, k admin.Client, topics ...string) (map[admin.TopicPartition]logBounds, error) {
	all := map[admin.TopicPartition]logBounds{}
	if len(topics) == 0 { // kadm would list all
		return all, nil
	}
	var starts, stable, ends kadm.ListedOffsets
	for _, step := range []struct {
		into *kadm.ListedOffsets
		list func(context.Context, ...string) (kadm.ListedOffsets, error)
	}{{&starts, k.Admin.ListStartOffsets}, {&stable, k.Admin.ListCommittedOffsets}, {&ends, k.Admin.ListEndOffsets}} {
		offsets, err := step.list(ctx, topics...)
		if err != nil {
			return nil, err
		}
		offsets.Each(func(o kadm.ListedOffset) {
			if o.Err != nil {
				err = cmp.Or[error](err, admin.TopicError{Topic: o.Topic, Err: o.Err})
			}
		})
		if err != nil {
			return nil, err
		}
		*step.into = offsets
	}
	ends.Each(func(o kadm.ListedOffset) {
		key := admin.TopicPartition{Topic: o.Topic, Partition: o.Partition}
		all[key] = logBounds{starts[o.Topic][o.Partition].Offset, stable[o.Topic][o.Partition].Offset, o.Offset}
	})
	return all, nil
}

// logRange is the offsets of a partition from start up to, but not including, end.
type logRange struct {
	cluster    admin.Client
	topic      string
	partition  int32
	start, end int64
}

// partitionsOf returns all of each partition of a topic, in their order.
func partitionsOf(ctx context.Context, k admin.Client, topic string) (partitions []logRange, _ error) {
	bounds, err := boundsOf(ctx, k, topic)
	for id, b := range bounds {
		partitions = append(partitions, logRange{k, topic, id.Partition, b.start, b.end})
	}
	slices.SortFunc(partitions, func(a, b logRange) int { return cmp.Compare(a.partition, b.partition) })
	return partitions, err
}

func (x logRange) from(start int64) logRange {
	x.start = start
	return x
}

// scan passes all records of the range, with aborted ones and markers.
func (x logRange) scan(ctx context.Context, do func([]*kgo.Record) error) error {
	var refused error
	o := logread.Options{Markers: true, Patience: logread.Patience, ReadAhead: true}
	err := x.reader().Read(ctx, x.ranges(), o, func(records []*kgo.Record) error {
		refused = do(records)
		return refused
	})
	return cmp.Or(refused, x.readError(err))
}

func (x logRange) reader() *logread.Reader {
	return &logread.Reader{Client: x.cluster.Kafka, Topic: x.topic}
}

func (x logRange) ranges() []logread.Range {
	return []logread.Range{{Partition: x.partition, From: x.start, To: x.end}}
}

func (x logRange) readError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("read topic %s: %w", x.topic, err)
}

// count returns the number of offsets that have a record or a marker.
func (x logRange) count(ctx context.Context) (n int64, err error) {
	err = x.scan(ctx, func(records []*kgo.Record) error {
		n += int64(len(records))
		return nil
	})
	return n, err
}

// hasGaps reports whether compaction has removed records of the range, whatever the topic's policy is by now.
func (x logRange) hasGaps(ctx context.Context) (bool, error) {
	remaining, err := x.count(ctx)
	return remaining < x.end-x.start, err
}

// outcomes has, by producer id, whether each of the markers ahead of a reader commits.
type outcomes map[int64][]bool

// scanCommitted passes the committed records, and apart from them those of transactions that have no marker in the range.
// A read_committed consumer would stop for ever at such a transaction, so the markers are read ahead from the first one on.
func (x logRange) scanCommitted(ctx context.Context, do func(committed, undecided []*kgo.Record) error) error {
	var ahead outcomes
	return x.scan(ctx, func(records []*kgo.Record) (err error) {
		var committed, undecided []*kgo.Record
		for _, r := range records {
			if ahead == nil && r.Attrs.IsTransactional() {
				if ahead, err = x.from(r.Offset).readOutcomes(ctx); err != nil {
					return err
				}
			}
			next := ahead[r.ProducerID]
			switch {
			case r.Attrs.IsControl():
				if len(next) > 0 {
					ahead[r.ProducerID] = next[1:]
				}
			case r.Attrs.IsTransactional() && len(next) == 0:
				undecided = append(undecided, r)
			case !r.Attrs.IsTransactional() || next[0]:
				committed = append(committed, r)
			}
		}
		return do(committed, undecided)
	})
}

// commits reports whether a transaction marker is that of a commit.
func commits(marker *kgo.Record) bool { return len(marker.Key) >= 4 && marker.Key[3] == 1 }

func (x logRange) readOutcomes(ctx context.Context) (outcomes, error) {
	all := outcomes{}
	return all, x.scan(ctx, func(records []*kgo.Record) error {
		for _, r := range records {
			if r.Attrs.IsControl() {
				all[r.ProducerID] = append(all[r.ProducerID], commits(r))
			}
		}
		return nil
	})
}

// eachCommitted visits the committed records, and returns the number of undecided ones.
func (x logRange) eachCommitted(ctx context.Context, visit func(*kgo.Record)) (undecided int64, _ error) {
	err := x.scanCommitted(ctx, func(committed, open []*kgo.Record) error {
		undecided += int64(len(open))
		for _, r := range committed {
			visit(r)
		}
		return nil
	})
	return undecided, err
}

// eachKeyed visits the records that have a key, and are committed or undecided.
func (x logRange) eachKeyed(ctx context.Context, visit func(*kgo.Record)) error {
	return x.scanCommitted(ctx, func(committed, undecided []*kgo.Record) error {
		for _, r := range slices.Concat(committed, undecided) {
			if r.Key != nil {
				visit(r)
			}
		}
		return nil
	})
}
