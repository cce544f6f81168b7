package admin

import (
	"context"
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
)

const (
	// maxEarly is for how long before the beginning records may be kept as undecidable. Beyond that, the end is unknown.
	maxEarly = time.Second
	// rewindAttempts and rewindRetries limit the number and the time of the calls that look for a faster response.
	rewindAttempts = 5
	rewindRetries  = 250 * time.Millisecond
	// maxTimestampWindow is how late the end may be read if only timestamps tell the later records from the earlier ones.
	maxTimestampWindow = 2 * time.Second
	// maxTimestampLead is how far ahead of this machine's clock a producer's is believed to be.
	maxTimestampLead = time.Second
)

// elapsedSince is time.Since, but also counts the time that the machine was suspended. Too long a result keeps more records.
func elapsedSince(t time.Time) time.Duration {
	return max(time.Since(t), time.Since(t.Round(0)))
}

// rewind returns the ends that a leader's partitions had at began. Millrace reports when its ends advanced, which leaves no
// window. Other brokers have only the timestamps of records.
func (k Client) rewind(ctx context.Context, leader int32, began time.Time, partitions map[string][]int32) (LogEnds, error) {
	present, err := k.listOffsetsAt(ctx, leader, partitions, latestTimestamp)
	if err != nil {
		return nil, err
	}
	window := elapsedSince(began)
	cuts, err := k.readCuts(ctx, leader, began, sortedKeys(partitions))
	var first listedOffsets
	byTimestamps := adminapi.IsUnknown(err) || LacksRequest(err)
	if byTimestamps {
		first, err = k.listOffsetsAt(ctx, leader, partitions, began.UnixMilli())
	}
	if err != nil {
		return nil, err
	}
	ends := LogEnds{}
	for p, end := range present {
		later, listed := first[p]
		var earlier LogEnd
		switch {
		case end.Offset < 0:
			continue
		case end.Offset == 0:
		case !byTimestamps:
			earlier = cuts[p].logEnd(end.Offset)
		case listed:
			earlier = endByTimestamps(end.Offset, later.Offset, time.Until(time.UnixMilli(later.Timestamp)), window)
		default:
			continue
		}
		earlier.LeaderEpoch = end.LeaderEpoch
		ends[p] = earlier
	}
	return ends, nil
}

// cut is an offset below which all records were committed before an operation began.
type cut struct {
	known  bool
	offset int64
	// early is for how long before the beginning the record at offset may have been committed. It is 0 if it is known to be later.
	early time.Duration
}

// readCuts asks a leader for its recent ends. The latency of the response makes their times uncertain, so it asks again while
// that matters, and keeps the best result for each partition.
func (k Client) readCuts(ctx context.Context, leader int32, began time.Time, topics []string) (map[TopicPartition]cut, error) {
	cuts := map[TopicPartition]cut{}
	start := time.Now()
	for range rewindAttempts {
		sent := time.Since(began)
		report, err := adminapi.CallRecentEnds.Invoke(k.transport(ctx, leader), &adminapi.RecentEndsRequest{Topics: topics})
		if err != nil {
			return nil, err
		}
		received := elapsedSince(began)
		exact := true
		for _, p := range report.Partitions {
			id := TopicPartition{p.Topic, p.Partition}
			if c := cutOf(p.Ends, sent, received); c.betterThan(cuts[id]) {
				cuts[id] = c
			}
			exact = exact && cuts[id].known && cuts[id].early == 0
		}
		if exact || time.Since(start) > rewindRetries {
			break
		}
	}
	return cuts, nil
}

// cutOf selects the newest end that is certainly older than the operation. The broker has measured the ages while the
// operation's own age was between sent and received.
func cutOf(ends []adminapi.RecentEnd, sent, received time.Duration) (c cut) {
	for _, end := range ends {
		if end.Age >= received {
			c = cut{known: true, offset: end.Offset, early: max(end.NextAge-sent, 0)}
		}
	}
	return c
}

func (c cut) betterThan(other cut) bool {
	if !c.known || !other.known {
		return c.known
	}
	if c.offset != other.offset {
		return c.offset > other.offset
	}
	return c.early < other.early
}

// logEnd applies a cut to the end that ListOffsets has returned.
func (c cut) logEnd(present int64) LogEnd {
	switch {
	case !c.known:
		return unknownEnd("its leader is new, and does not know the end offset at the start; try again")
	case c.offset >= present || c.early == 0:
		return LogEnd{Offset: min(c.offset, present)}
	case c.early > maxEarly:
		return unknownEnd("its leader did not respond in time to know the end offset at the start; try again")
	}
	return LogEnd{Offset: c.offset, Caveat: fmt.Sprintf("producers were active: records from less than %v before the start may be kept too", maxEarly)}
}

// endByTimestamps is the best that the Kafka protocol allows. present was read window after the beginning. later is the first
// offset with a timestamp from the beginning on, or -1, and lead is how far that timestamp is in the future.
func endByTimestamps(present, later int64, lead, window time.Duration) LogEnd {
	if window > maxTimestampWindow {
		return unknownEnd("its leader did not report the end offset in time, and cannot tell which records are newer; " +
			"try again, or give an offset or a time")
	}
	end := LogEnd{Offset: present, Caveat: fmt.Sprintf("the broker does not report when records arrived, so later ones are recognized by their "+
		"timestamps: one that was written in the first %v with an earlier timestamp is not kept, and an earlier one with a later "+
		"timestamp is kept with all that follow it", maxTimestampWindow)}
	if later < 0 || later >= present {
		return end
	}
	if lead > maxTimestampLead {
		return unknownEnd("offset %d has a timestamp in the future, and the broker cannot tell when it was written; "+
			"give an offset (the end was %d)", later, present)
	}
	end.Offset = later
	return end
}
