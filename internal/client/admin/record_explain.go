package admin

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
	"millrace/partition/explain"
)

// RecordExplanation is one replica's explanation of an offset.
type RecordExplanation struct {
	Broker int32  `json:"broker"`
	Leader bool   `json:"leader"`
	Error  string `json:"error,omitempty"`
	*explain.Explanation
	Text []string `json:"text,omitempty"`
}

// ExplainRecord asks every replica of a partition why the record at an offset is retained or was removed.
func (k Client) ExplainRecord(ctx context.Context, topic string, index int32, offset int64) ([]RecordExplanation, error) {
	p, err := k.partitionOf(ctx, topic, index)
	if err != nil {
		return nil, err
	}
	live, err := k.brokerIDs(ctx)
	if err != nil {
		return nil, err
	}
	asked := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return !slices.Contains(live, id) })
	replies := askReplicas(ctx, asked, func(ctx context.Context, broker int32) (*explain.Explanation, error) {
		return k.requestExplanation(ctx, broker, topic, index, offset)
	})
	replicas := []RecordExplanation{}
	for _, broker := range p.Replicas {
		r := RecordExplanation{Broker: broker, Leader: broker == p.Leader}
		switch got, wasAsked := replies[broker]; {
		case !wasAsked:
			r.Error = "the broker is down"
		case errors.Is(got.err, kerr.TopicAuthorizationFailed), errors.Is(got.err, kerr.ClusterAuthorizationFailed):
			return nil, TopicError{Topic: topic, Err: got.err}
		case got.err != nil:
			r.Error = got.err.Error()
		default:
			r.Explanation, r.Text = got.value, explainText(got.value)
		}
		replicas = append(replicas, r)
	}
	return replicas, nil
}

// askReplicas is askEach for an explanation, which may take long. A broker that hangs is given up once it has taken
// twice as long as one that has responded, and optionalTimeout more.
func askReplicas(
	ctx context.Context, brokers []int32, ask func(context.Context, int32) (*explain.Explanation, error),
) map[int32]reply[*explain.Explanation] {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		broker int32
		reply[*explain.Explanation]
	}
	began, results := time.Now(), make(chan result, len(brokers))
	all := map[int32]reply[*explain.Explanation]{}
	for _, id := range brokers {
		all[id] = reply[*explain.Explanation]{err: errNoResponse}
		go func() {
			e, err := ask(ctx, id)
			results <- result{id, reply[*explain.Explanation]{e, err}}
		}()
	}
	var late <-chan time.Time
	for range brokers {
		select {
		case r := <-results:
			all[r.broker] = r.reply
			if r.err == nil {
				late = time.After(time.Since(began) + optionalTimeout)
			}
		case <-late:
			return all
		case <-ctx.Done():
			return all
		}
	}
	return all
}

// requestExplanation queries one replica.
func (k Client) requestExplanation(ctx context.Context, broker int32, topic string, index int32, offset int64) (*explain.Explanation, error) {
	asked := []kmsg.DescribeLogDirsRequestTopic{{Topic: topic, Partitions: []int32{index}}}
	dirs, text, err := k.describeLogDirsTagged(ctx, broker, asked, binary.BigEndian.AppendUint64(nil, uint64(offset)))
	if err == nil {
		err = kerr.ErrorForCode(dirs.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	if text == nil {
		return nil, errors.New("no explanation: the broker has no replica of the partition, cannot read it, or is not Millrace")
	}
	e := new(explain.Explanation)
	if err := json.Unmarshal(text, e); err != nil {
		return nil, fmt.Errorf("malformed response from the broker: %w", err)
	}
	return e, nil
}

// explainText renders an explanation as sentences.
func explainText(e *explain.Explanation) []string {
	switch e.State {
	case "below":
		return []string{fmt.Sprintf("deleted: the log starts at offset %d; retention or DeleteRecords removed the earlier records", e.LogStart)}
	case "beyond":
		return []string{fmt.Sprintf("not written yet: the log ends at offset %d", e.End)}
	case "missing":
		return []string{"missing: this replica is being repaired from the others"}
	}
	var text []string
	if e.State == "removed" {
		text = explainRemoved(e)
	} else {
		text = explainPresent(e)
	}
	if g := e.Segment; g != nil {
		kind := "closed"
		switch {
		case g.Active:
			kind = "active"
		case g.Compacted:
			kind = fmt.Sprintf("compacted, generation %d", g.Generation)
		}
		text = append(text, fmt.Sprintf("segment: offsets %d to %d, %d bytes, %s", g.Base, g.End-1, g.Bytes, kind))
	}
	if b := e.Batch; b != nil {
		line := fmt.Sprintf("batch: offsets %d to %d, %s left, %d bytes, compression %s, leader epoch %d",
			b.Base, b.Last, human.Count(int(b.Records), "record"), b.Bytes, b.Codec, b.LeaderEpoch)
		if b.DeleteHorizon > 0 {
			line += ", tombstones can be removed from " + human.TimestampUTC(b.DeleteHorizon) + " on"
		}
		text = append(text, line)
	}
	return text
}

// explainRemoved explains a record that compaction removed.
func explainRemoved(e *explain.Explanation) []string {
	text := []string{"deleted: removed by compaction"}
	if b := e.Batch; b != nil && b.Base <= e.Offset && e.Offset <= b.Last {
		text = append(text, "its batch is retained, for other records or for the producer's last sequence number")
	}
	return append(text, fmt.Sprintf("the log is compacted up to offset %d: the record was superseded by a later one with its key, was an expired tombstone, "+
		"had no key, or belonged to an aborted transaction", e.Cleaned))
}

// explainPresent explains why a record is retained.
func explainPresent(e *explain.Explanation) []string {
	if e.State == "marker" {
		return []string{"present: a transaction marker, retained until its transaction has no records left, and for delete.retention.ms after that"}
	}
	text := describeRecord(e)
	c := e.Compaction
	switch {
	case c == nil:
		return append(text, "the topic is not compacted: the record stays until retention or DeleteRecords removes it")
	case e.Aborted:
		return append(text, "compaction will remove it, and it replaces no earlier record of its key")
	case e.Superseded >= 0:
		return append(text, fmt.Sprintf("offset %d has the same key, so compaction will remove this record", e.Superseded), compactionDelay(e))
	case e.Tombstone:
		return append(text, "no later record has its key: it stays for delete.retention.ms after its first compaction, and until every replica is compacted up to it", compactionDelay(e))
	case e.Searched < e.End:
		return append(text, fmt.Sprintf("no later record has its key up to offset %d, where the search stopped", e.Searched))
	}
	return append(text, "it is the latest record for its key: compaction keeps it")
}

// describeRecord says what a record is, and whether a transaction hides it.
func describeRecord(e *explain.Explanation) []string {
	what := fmt.Sprintf("key %s, value of %d bytes", quoteKey(e.Key), e.ValueSize)
	if e.Tombstone {
		what = "a tombstone for key " + quoteKey(e.Key)
	}
	what += ", time " + human.TimestampUTC(e.Timestamp)
	switch {
	case e.Aborted:
		return []string{"aborted: " + what, "its transaction was aborted, so read_committed consumers never get it"}
	case e.OpenTransaction != nil:
		const held = "a transaction is open from offset %d on, so read_committed consumers do not get it yet; " +
			"see `millrace transaction explain`"
		return []string{"held back: " + what, fmt.Sprintf(held, *e.OpenTransaction)}
	}
	return []string{"present: " + what}
}

// compactionDelay explains what compaction is waiting for.
func compactionDelay(e *explain.Explanation) string {
	c := e.Compaction
	switch {
	case e.Segment.Active:
		return "it is in the active segment, which is never compacted: the segment rolls on the first write after segment.bytes, " +
			"segment.ms or max.compaction.lag.ms is reached"
	case e.Batch.DeleteHorizon > 0 && e.Offset < e.Cleaned && e.Batch.DeleteHorizon > time.Now().UnixMilli():
		return "its delete.retention.ms has not elapsed"
	case e.Offset < e.Cleaned && e.Tombstone:
		return "it is removed once all replicas confirm that they have been compacted up to it for long enough"
	case c.Held != "" && e.Offset >= c.To:
		return "it cannot be compacted yet: " + c.Held
	case c.Due:
		return "compaction is due and will start soon"
	case c.MinRatio < 0: // the user may not see the topic's configs
		return fmt.Sprintf("%.0f %% of %d bytes are dirty, which is below min.cleanable.dirty.ratio", 100*c.Ratio, c.Total)
	}
	return fmt.Sprintf("%.0f %% of %d bytes are dirty; compaction starts above %.0f %% (min.cleanable.dirty.ratio)", 100*c.Ratio, c.Total, 100*c.MinRatio)
}

func quoteKey(key []byte) string {
	if key == nil {
		return "(none)"
	}
	return strconv.Quote(string(key))
}
