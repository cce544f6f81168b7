//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// errDeletedKey means that a reader ended with a value for a key that was deleted.
var errDeletedKey = errors.New("a deleted key has a value")

// compacted updates and deletes the keys of a compacted topic with one partition. A deleted key is replaced by a new one, so the
// live data keeps its size, and only the removal of tombstones keeps the topic from growing.
type compacted struct {
	topic            string
	keys, valueBytes int
	dirtyRatio       float64
	// interval is the time between two batches.
	interval time.Duration
	progress *progress

	live []entry
	// written counts the records. The number of a value is its offset.
	written int64
	// deletes counts the tombstones that were written. removed and removedTombstones count what the last comparison did not find.
	deletes, removed, removedTombstones int64
}

// entry is a live key, and the number of its value.
type entry struct {
	key    string
	number int64
}

func (c *compacted) prepare(ctx context.Context, client *kgo.Client) error {
	err := createTopic(ctx, client, c.topic, 1, "cleanup.policy=compact", "segment.bytes=4194304", "segment.ms=10000",
		fmt.Sprint("min.cleanable.dirty.ratio=", c.dirtyRatio))
	if err != nil {
		return err
	}
	c.live = make([]entry, c.keys)
	var records []*kgo.Record
	for i := range c.live {
		records = append(records, c.insert(i))
		if len(records) < 64 && i < c.keys-1 {
			continue
		}
		if err := produce(ctx, client, records...); err != nil {
			return err
		}
		records = nil
	}
	return nil
}

func (c *compacted) insert(i int) *kgo.Record {
	c.live[i].key = fmt.Sprint("key-", c.written)
	return c.update(i)
}

func (c *compacted) update(i int) *kgo.Record {
	r := newRecord(c.topic, 0, c.written, c.valueBytes)
	r.Key = []byte(c.live[i].key)
	c.live[i].number = c.written
	c.written++
	return r
}

func (c *compacted) delete(i int) *kgo.Record {
	c.written++
	c.deletes++
	return &kgo.Record{Topic: c.topic, Key: []byte(c.live[i].key)}
}

// load sends each tombstone together with live records, as a producer that batches does.
func (c *compacted) load(ctx context.Context, client *kgo.Client, stop <-chan struct{}) error {
	return paced(ctx, stop, c.interval, func() error {
		replaced := rand.N(c.keys)
		return produce(ctx, client, c.update(rand.N(c.keys)), c.delete(replaced), c.insert(replaced), c.update(rand.N(c.keys)))
	})
}

func (c *compacted) compare(ctx context.Context, client *kgo.Client, rack string) error {
	ends, err := listOffsets(ctx, kadm.NewClient(client).ListEndOffsets, c.topic, 1)
	if err != nil {
		return err
	}
	if ends[0] != c.written {
		return fmt.Errorf("%s ends at %d, want %d", c.topic, ends[0], c.written)
	}
	// A reader that takes longer than delete.retention.ms may miss a tombstone. A key that has really come back stays.
	for range 3 {
		err = c.compareOnce(ctx, rack)
		if !errors.Is(err, errDeletedKey) {
			break
		}
	}
	return err
}

func (c *compacted) compareOnce(ctx context.Context, rack string) error {
	got := map[string]int64{}
	var records, tombstones int64
	err := readTopic(ctx, c.topic, rack, []int64{c.written}, func(r *kgo.Record) error {
		records++
		if r.Value == nil {
			tombstones++
			delete(got, string(r.Key))
			return nil
		}
		got[string(r.Key)] = r.Offset
		return checkNumberIsOffset(r, c.valueBytes)
	})
	if err != nil {
		return err
	}
	for _, want := range c.live {
		number, found := got[want.key]
		if !found {
			return fmt.Errorf("%s, read in %s: %s has no value, want that of offset %d", c.topic, rack, want.key, want.number)
		}
		if number != want.number {
			return fmt.Errorf("%s, read in %s: %s has the value of offset %d, want %d", c.topic, rack, want.key, number, want.number)
		}
		delete(got, want.key)
	}
	for key, offset := range got {
		return fmt.Errorf("%s, read in %s: %w: %s at offset %d, one of %d", c.topic, rack, errDeletedKey, key, offset, len(got))
	}
	c.progress.add(c.topic+": keys compared", int64(c.keys))
	c.progress.add(c.topic+": records removed by compaction", c.written-records-c.removed)
	c.progress.add(c.topic+": tombstones removed", c.deletes-tombstones-c.removedTombstones)
	c.removed, c.removedTombstones = c.written-records, c.deletes-tombstones
	return nil
}
