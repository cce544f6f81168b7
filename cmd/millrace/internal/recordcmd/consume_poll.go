package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

const (
	// pollRecordsMax limits one poll, so that a group's commits stay close to what was printed.
	pollRecordsMax = 10_000
	// freePollRecordsMax applies to a backlog that goes to a pipe or file, without a group. The client fetches again
	// only once a response was polled entirely, so smaller polls would leave it idle.
	freePollRecordsMax = 100_000
)

// quietTime is the idle time after which a terminal shows that the command is waiting.
const quietTime = time.Second

// noteWaiting shows once on a terminal that the command is waiting for records: immediately when reading from the end,
// otherwise after quietTime.
func (c *consumer) noteWaiting() *time.Timer {
	quiet := quietTime
	text := "waiting for more records; Ctrl-C exits"
	if c.o.atEnd() && c.o.group == "" && c.o.shareGroup == "" {
		quiet, text = 0, "waiting for new records; --from-beginning reads existing ones, Ctrl-C exits"
	}
	showsProgress := c.o.selects() && c.o.untilEnd
	return time.AfterFunc(quiet, func() {
		if cli.IsTerminal(c.s.Err) && !showsProgress {
			c.s.Note("%s", text)
		}
	})
}

func (c *consumer) loop(ctx context.Context) error {
	last := time.Now()
	waiting := c.noteWaiting()
	defer waiting.Stop()
	var floor heapFloor
	defer floor.release()
	hadBacklog := false
	for {
		limit := int64(pollRecordsMax)
		if hadBacklog && c.o.group == "" && c.o.shareGroup == "" && !c.o.print.terminal {
			limit = freePollRecordsMax
		}
		if c.o.count > 0 && !c.o.selects() {
			limit = min(limit, c.o.count-c.printed.Load())
		}
		fetches, err := c.poll(ctx, int(limit), last)
		if err != nil || fetches == nil {
			return err
		}
		if !hadBacklog && isBacklog(fetches) {
			hadBacklog = true
			floor.raise()
		}
		before := c.printed.Load()
		err = c.printRecords(ctx, fetches)
		if c.o.group != "" {
			c.client.AllowRebalance()
		}
		if err != nil || c.interrupted || c.done() {
			return err
		}
		if c.printed.Load() > before || c.searchesBacklog(fetches) {
			last = time.Now()
			if waiting.Stop() { // not shown yet
				waiting.Reset(quietTime)
			}
		}
	}
}

// isBacklog reports whether a poll has many records, or large ones.
func isBacklog(fetches kgo.Fetches) bool {
	bytes := 0
	fetches.EachRecord(func(r *kgo.Record) { bytes += len(r.Key) + len(r.Value) })
	return bytes >= manyBytes || fetches.NumRecords() >= pollRecordsMax
}

// searchesBacklog reports whether a search is still reading old records. That time does not count for --timeout,
// whereas new records that do not match must not extend it forever.
func (c *consumer) searchesBacklog(fetches kgo.Fetches) (behind bool) {
	if !c.o.selects() {
		return false
	}
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		end := p.HighWatermark
		if c.o.committed {
			end = p.LastStableOffset
		}
		if n := len(p.Records); n > 0 {
			behind = behind || c.o.untilEnd || p.Records[n-1].Offset+1 < end
		}
	})
	return behind
}

// poll waits for records. It returns nil on an interrupt or an idle timeout.
func (c *consumer) poll(ctx context.Context, limit int, last time.Time) (kgo.Fetches, error) {
	idle, cancel := ctx, context.CancelFunc(func() {})
	if c.o.timeout > 0 {
		idle, cancel = context.WithDeadline(ctx, last.Add(c.o.timeout))
	}
	defer cancel()
	waiting := idle
	if c.o.untilEnd {
		waiting, cancel = context.WithTimeout(idle, c.gapWait)
		defer cancel()
	}
	var fetches kgo.Fetches
	if idle.Err() == nil || !c.o.selects() {
		fetches = c.client.PollRecords(waiting, limit)
	}
	switch {
	case fetches.NumRecords() > 0:
		return fetches, nil
	case ctx.Err() != nil:
		return nil, nil
	case idle.Err() != nil:
		c.timedOut = true
		return nil, c.checkCount()
	case waiting.Err() != nil:
		c.gapWait = min(2*c.gapWait, maxGapWait)
		c.skipGaps(idle) // the consumer itself waits for a partition that fails, or reports it
		return kgo.Fetches{}, nil
	case fetches == nil: // the client has discarded what it had buffered, as after a change of leader
		return kgo.Fetches{}, nil
	}
	return fetches, nil
}

// checkCount fails if an idle timeout has come before --count was reached.
func (c *consumer) checkCount() error {
	if c.o.count == 0 {
		return nil
	}
	printed := human.Count(int(c.printed.Load()), "record")
	return &cli.Failure{Exit: cli.ExitTimeout,
		Message: fmt.Sprintf("%s of %d, then none for %v", printed, c.o.count, c.o.timeout),
		Hint:    "`millrace topic describe " + strings.Join(c.o.topics, " ") + "` shows the available offsets"}
}

// printRecords prints the wanted records of one poll.
func (c *consumer) printRecords(ctx context.Context, fetches kgo.Fetches) error {
	if errs := slices.DeleteFunc(fetches.Errors(), c.rejoin.tolerates); len(errs) > 0 {
		e := errs[0]
		if group := cmp.Or(c.o.group, c.o.shareGroup); e.Topic == "" && group != "" {
			return admin.GroupError{Group: group, Err: e.Err}
		}
		return admin.TopicError{Topic: e.Topic, Err: e.Err}
	}
	c.observeDeletions(fetches)
	c.decoder.beginPoll()
	c.printer.Decoder.Reset() // so that unknown schemas are looked up again
	records := fetches.Records()
	wanted := c.wanted(records)
	done, err := c.printer.Print(ctx, wanted)
	c.read.Add(int64(done))
	c.printed.Store(c.printer.Matched)
	// A search polls more than it may print, and must not commit the rest.
	switch {
	case err != nil && ctx.Err() != nil && errors.Is(err, ctx.Err()) && done < len(wanted):
		records, c.interrupted = records[:slices.Index(records, wanted[done])], true
	case err != nil:
		return err
	case c.reachedCount():
		records = records[:slices.Index(records, wanted[done-1])+1]
	}
	// Records count as consumed only once they are flushed to the output.
	if err := c.out.Flush(); err != nil {
		return fmt.Errorf("printing: %w", err)
	}
	if c.o.group != "" {
		c.client.MarkCommitRecords(records...)
	} else if c.o.shareGroup != "" {
		c.accept(records)
	}
	return nil
}

// wanted returns the records that the conditions are to test, and notes how far their partitions were read.
func (c *consumer) wanted(records []*kgo.Record) []*kgo.Record {
	wanted := make([]*kgo.Record, 0, len(records))
	for len(records) > 0 {
		first, n := records[0], 1
		for n < len(records) && records[n].Partition == first.Partition && records[n].Topic == first.Topic {
			n++
		}
		for _, r := range c.advance(records[:n]) {
			switch {
			case r.Attrs.IsControl():
			case c.o.search.inPeriod(r.Timestamp):
				wanted = append(wanted, r)
			default:
				c.read.Add(1)
			}
		}
		records = records[n:]
	}
	return wanted
}

// advance notes how far a partition was read, and returns those of its records that are before its end.
func (c *consumer) advance(records []*kgo.Record) []*kgo.Record {
	if !c.o.untilEnd {
		return records
	}
	topic, partition := records[0].Topic, records[0].Partition
	end, ok := c.ends[topic][partition]
	if !ok {
		return nil
	}
	for i, r := range records {
		switch {
		case c.o.search.endsPartition(r):
			delete(c.heldBack, topicPartition{topic, partition})
			c.moveTo(topic, partition, end)
			return records[:i]
		case r.Offset >= end:
			c.moveTo(topic, partition, r.Offset+1)
			return records[:i]
		case r.Offset == end-1:
			c.moveTo(topic, partition, end)
			return records[:i+1]
		}
	}
	c.moveTo(topic, partition, records[len(records)-1].Offset+1)
	return records
}

// moveTo sets the position of a partition in ends, and stops reading it at its end.
func (c *consumer) moveTo(topic string, partition int32, offset int64) {
	end := c.ends[topic][partition]
	c.covered.Add(min(offset, end) - c.begin[topic][partition])
	c.begin[topic][partition] = offset
	if offset < end {
		return
	}
	c.client.PauseFetchPartitions(map[string][]int32{topic: {partition}})
	c.endPartition(topic, partition)
}

// endPartition removes a partition from ends.
func (c *consumer) endPartition(topic string, partition int32) {
	delete(c.ends[topic], partition)
	if len(c.ends[topic]) == 0 {
		delete(c.ends, topic)
	}
}

func (c *consumer) reachedCount() bool { return c.o.count > 0 && c.printed.Load() >= c.o.count }

func (c *consumer) done() bool {
	return c.reachedCount() || (c.o.untilEnd && len(c.ends) == 0 && !c.interrupted)
}

// showProgress shows how far the command is, unless the records on a terminal do.
func (c *consumer) showProgress() (stop func()) {
	progress := cli.Progress{Noun: "record", Done: &c.read}
	whole := cmp.Or(c.o.count, c.total)
	switch {
	case c.o.selects():
		progress.Found = &c.printed
		progress.Fraction = func(time.Duration) float64 { return float64(c.covered.Load()) / float64(max(c.total, 1)) }
	case whole > 0 && !cli.IsTerminal(c.s.Out):
		progress.SetGoal(whole, 0)
	default:
		return func() {}
	}
	return c.s.ShowProgress(progress)
}
