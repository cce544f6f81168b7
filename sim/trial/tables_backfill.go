package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	backfillTopic      = "table-backfill"
	backfillPartitions = 2

	dirtyRatio = "min.cleanable.dirty.ratio"
)

// backfill is a topic whose records have expired when they are written, so that only the hold of its table keeps them (I7).
// If it is compacted, each record also supersedes the one before. No operator changes its table.
type backfill struct {
	*icebergTables
	table *icebergTable
	// expiring is set once the topic has its short retention.
	expiring bool
	// timestamp is that of the last record, if the topic is compacted.
	timestamp int64
}

// backfillTopicPlan removes no record until shortenRetention: no dirty ratio exceeds 1.
func (w *icebergTables) backfillTopicPlan() TopicPlan {
	p := TopicPlan{Name: backfillTopic, Partitions: backfillPartitions, Replicas: w.t.topics[0].plan.Replicas}
	p.Configs = []string{"retention.ms", "-1"}
	if w.plan.CompactBackfill {
		p.Configs = append(p.Configs, "cleanup.policy", "compact,delete", "segment.ms", "200", dirtyRatio, "1")
	}
	return p
}

func (b *backfill) run() {
	c := b.site.client("backfill")
	defer c.Close()
	for range b.plan.Writes {
		if !b.expiring {
			b.expiring = b.shortenRetention(c) == nil
		}
		b.produce(c)
		b.t.host.Clock.Sleep(b.plan.Interval)
	}
}

// shortenRetention lets the topic's records expire and be compacted, once it has a table that holds them.
func (b *backfill) shortenRetention(c *client.Client) error {
	if err := b.enable(c, b.table); err != nil {
		return err
	}
	if b.table.topic.plan.compacts() {
		if err := c.AlterTopic(backfillTopic, dirtyRatio, new("0")); err != nil {
			return err
		}
	}
	return c.AlterTopic(backfillTopic, "retention.ms", new("1000"))
}

func (b *backfill) produce(c *client.Client) {
	p := client.NewProducer(c, client.ProducerOptions{Idempotent: true, Acks: -1, Delivery: 5 * time.Second, Done: func(*client.Batch) {}})
	for partition := range int32(backfillPartitions) {
		records := []client.Record{{Value: fmt.Append(nil, b.d.Uint64()), Timestamp: 1}}
		if b.table.topic.plan.compacts() {
			// A segment rolls by the difference between its timestamps.
			b.timestamp += 100
			records[0].Key, records[0].Timestamp = []byte("key"), b.timestamp
			records = append(records, records[0])
		}
		p.Send(&client.Batch{Topic: backfillTopic, Partition: partition, Records: records})
	}
	for p.Pump() {
	}
}

// checkHeld accepts a gap only after a disk was short of space.
func (b *backfill) checkHeld(head *tableSnapshot) error {
	hasGaps := len(head.gaps) > 0
	if !b.t.exempt(checks.ExemptGapOnLowDisk, hasGaps && b.t.diskLimited) && hasGaps {
		return checks.I7.Errorf("retention or compaction did not wait: got the gaps %v, want none", head.gaps)
	}
	return nil
}

// logOffsets returns the earliest or latest offset of each partition.
func (b *backfill) logOffsets(c *client.Client, which int64) (offsets []int64, _ error) {
	if err := c.Refresh(backfillTopic); err != nil {
		return nil, err
	}
	for partition := range int32(backfillPartitions) {
		offset, _, err := c.ListOffset(backfillTopic, partition, which)
		if err != nil {
			return nil, err
		}
		offsets = append(offsets, offset)
	}
	return offsets, nil
}

// finish checks that the hold ends once the table has the records, and that the purge of the topic waits for the last ones.
func (b *backfill) finish(c *client.Client) bool {
	var starts, ends []int64
	readEnds := func() (err error) {
		ends, err = b.logOffsets(c, client.Latest)
		return err
	}
	released := func() (err error) {
		if starts, err = b.logOffsets(c, client.Earliest); err != nil {
			return err
		}
		return differs("the log starts", fmt.Sprint(starts), fmt.Sprint(ends))
	}
	slowDown := func() error { return c.AlterTopic(backfillTopic, "table.commit.interval.ms", new("3600000")) }
	await := func(what string, step func() error) bool { return b.await(c, b.table, what, step) }
	if !b.expiring && !await("shortening its retention", func() error { return b.shortenRetention(c) }) {
		return false
	}
	if !await("listing offsets", readEnds) || !await("releasing its records", released) {
		return false
	}
	if b.t.exempt(checks.ExemptPurgeByClock, b.t.wallClockJumped()) {
		return true
	}
	if !await("slowing down", slowDown) {
		return false
	}
	b.t.host.Clock.Sleep(time.Second) // the change of the config starts a round
	b.produce(c)
	if !await("listing offsets", readEnds) || !await("purging its topic", func() error { return b.purge(c) }) {
		return false
	}
	b.observe()
	got := b.table.heads[len(b.table.heads)-1].position
	for partition, end := range ends {
		if got.next(int64(partition)) < end {
			b.t.violate(checks.I7, "table %s: the purge did not wait: got the offsets %v, want %v", backfillTopic, got.Next, ends)
			return false
		}
	}
	b.t.world.Reach("(iceberg) purge waited")
	b.tables = slices.DeleteFunc(b.tables, func(table *icebergTable) bool { return table == b.table })
	return true
}

// purge deletes the topic, and returns nil once it is no longer stored.
func (b *backfill) purge(c *client.Client) error {
	id := b.table.topicIDs[0]
	if _, stored := b.t.oracle.shards.newest().StoredTopic(id); !stored {
		return nil
	}
	_, err := c.Do(c.Any(), &wire.DeleteTopicsRequest{TimeoutMs: 4000, Topics: []wire.DeleteTopicsRequestDeleteTopicState{{TopicId: id}}})
	return fmt.Errorf("the topic is still stored (%v)", err)
}
