package recordcmd

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

type topicPartition struct {
	topic     string
	partition int32
}

func (a topicPartition) compare(b topicPartition) int {
	return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
}

// deletions detects records that are deleted before consume reaches them. The client resumes at the start of the log
// without an error.
type deletions struct {
	s *cli.Session
	// mu guards the following fields, since a group's offsets arrive on a goroutine of the client.
	mu        sync.Mutex
	positions map[topicPartition]position
	// first describes the first deletion that has overtaken this run, or is "".
	first string
}

// position is how far a partition was read.
type position struct {
	next int64
	// end is the partition's end offset as of the last fetch with records, or 0 before that.
	end int64
}

// expect sets the next offset of a partition.
func (d *deletions) expect(topic string, partition int32, next int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.positions[topicPartition{topic, partition}] = position{next: next}
}

// inherit is the client's OnOffsetsFetched. Another member may have read a partition since this one last had it.
func (d *deletions) inherit(_ context.Context, _ *kgo.Client, committed *kmsg.OffsetFetchResponse) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, t := range committed.Topics {
		for _, p := range t.Partitions {
			at := topicPartition{t.Topic, p.Partition}
			delete(d.positions, at)
			if p.Offset >= 0 {
				d.positions[at] = position{next: p.Offset}
			}
		}
	}
	return nil
}

// observe takes a partition's part of a poll. A gap above the start of the log is the work of compaction or an abort.
func (d *deletions) observe(p kgo.FetchTopicPartition) {
	if len(p.Records) == 0 {
		return
	}
	d.resume(p.Topic, p.Partition, min(p.Records[0].Offset, p.LogStartOffset))
	d.mu.Lock()
	defer d.mu.Unlock()
	last := p.Records[len(p.Records)-1]
	d.positions[topicPartition{p.Topic, p.Partition}] = position{next: last.Offset + 1, end: p.HighWatermark}
}

// resume reports the unread offsets of a partition before the start of its log, if there are any.
func (d *deletions) resume(topic string, partition int32, logStart int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	at, known := d.positions[topicPartition{topic, partition}]
	if !known || at.next >= logStart {
		return
	}
	text := fmt.Sprintf("offsets %d to %d of %s-%d were deleted before they were read",
		at.next, logStart-1, topic, partition)
	cli.Printf(d.s.Err, "warning: %s\n", text)
	d.first = cmp.Or(d.first, text)
}

// behind returns the partitions that had more records at their last fetch, or have returned none.
func (d *deletions) behind() (list []topicPartition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for partition, at := range d.positions {
		if at.next < at.end || at.end == 0 {
			list = append(list, partition)
		}
	}
	return list
}

// check fails if a deletion has overtaken this run.
func (d *deletions) check() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.first == "" {
		return nil
	}
	return incomplete("the output is incomplete: "+d.first,
		"read faster, start at a later offset, or raise the topic's retention")
}

// observeDeletions passes on those parts of a poll that the command is to print.
func (c *consumer) observeDeletions(fetches kgo.Fetches) {
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		_, unfinished := c.ends[p.Topic][p.Partition]
		if c.o.shareGroup == "" && (unfinished || !c.o.untilEnd) {
			c.deletions.observe(p)
		}
	})
}

// findDeletions looks for deletions that are the reason for an idle timeout: no later record has revealed them.
func (c *consumer) findDeletions(ctx context.Context) error {
	behind := c.deletions.behind()
	if len(behind) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.s.ConnectLimit())
	defer cancel()
	starts, listErr := kadm.NewClient(c.client).ListStartOffsets(ctx, c.o.topics...)
	assigned := c.client.CommittedOffsets()
	for _, at := range behind {
		if _, own := assigned[at.topic][at.partition]; c.o.group != "" && !own {
			continue
		}
		start, err := admin.LookupOffset(starts, at.topic, at.partition)
		if err != nil {
			return fmt.Errorf("listing start offsets: %w", cmp.Or(listErr, err))
		}
		c.deletions.resume(at.topic, at.partition, start)
		if committed := assigned[at.topic][at.partition]; c.o.group != "" && committed.Offset < start {
			// The group moves on, so that its next run does not fail for the same records.
			next := kgo.EpochOffset{Epoch: committed.Epoch, Offset: start}
			c.client.MarkCommitOffsets(map[string]map[int32]kgo.EpochOffset{at.topic: {at.partition: next}})
		}
	}
	return nil
}
