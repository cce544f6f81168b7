package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
	"millrace/partition"
)

func (s *session) topicExplainCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "explain TOPIC PARTITION OFFSET",
		Short: "Explain why the record at an offset is retained or was removed",
		Long: "Explain the state of an offset: its record and batch, whether a later record has the same key and why compaction has " +
			"not removed it yet, or whether retention, DeleteRecords or compaction removed it. Replicas compact independently, so " +
			"each is queried. Up to 256 MiB of the log after the offset are searched for a later record. Requires DESCRIBE on the " +
			"cluster and READ on the topic.",
		Example: "  millrace topic explain customers 0 4711",
		Args:    cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) error {
			index, err := strconv.ParseInt(args[1], 10, 32)
			if err != nil || index < 0 {
				return usageOf(c, fmt.Errorf("%q is not a partition number", args[1]))
			}
			offset, err := strconv.ParseInt(args[2], 10, 64)
			if err != nil || offset < 0 {
				return usageOf(c, fmt.Errorf("%q is not an offset", args[2]))
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				return s.explainOffset(ctx, k, args[0], int32(index), offset)
			})
		},
	}
}

// explainedOffset is what topic explain prints about one replica.
type explainedOffset struct {
	Broker int32  `json:"broker"`
	Leader bool   `json:"leader"`
	Error  string `json:"error,omitempty"`
	*partition.Explanation
	Text []string `json:"text,omitempty"`
}

func (s *session) explainOffset(ctx context.Context, k groupClient, topic string, index int32, offset int64) error {
	replicas, err := k.explainRecord(ctx, topic, index, offset)
	if err != nil {
		return err
	}
	if s.json {
		return s.printJSON(map[string]any{"topic": topic, "partition": index, "offset": offset, "replicas": replicas})
	}
	fmt.Fprintf(s.out, "offset %d of %s-%d\n", offset, topic, index)
	for _, r := range replicas {
		role := ""
		if r.Leader {
			role = " (leader)"
		}
		if r.Error != "" {
			fmt.Fprintf(s.out, "\nbroker %d%s: %s\n", r.Broker, role, r.Error)
			continue
		}
		fmt.Fprintf(s.out, "\nbroker %d%s: %s\n", r.Broker, role, strings.Join(r.Text, "\n  "))
	}
	return nil
}

// explainRecord asks every replica of a partition why the record at an offset is retained or was removed.
func (k groupClient) explainRecord(ctx context.Context, topic string, index int32, offset int64) ([]explainedOffset, error) {
	p, err := k.partitionOf(ctx, topic, index)
	if err != nil {
		return nil, err
	}
	replicas := []explainedOffset{}
	for _, broker := range p.Replicas {
		r := explainedOffset{Broker: broker, Leader: broker == p.Leader}
		if r.Explanation, err = k.askExplanation(ctx, broker, topic, index, offset); errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
			return nil, onTopic{topic: topic, err: err}
		} else if err != nil {
			r.Error = err.Error()
		} else {
			r.Text = explainText(r.Explanation)
		}
		replicas = append(replicas, r)
	}
	return replicas, nil
}

// askBeyond asks one broker for its log directories, and for what Kafka's protocol has no question for, by a tagged field that
// brokers of another make skip. The text is nil when the broker does not tell.
func (k groupClient) askBeyond(ctx context.Context, broker int32, topics []kmsg.DescribeLogDirsRequestTopic, question []byte) (*kmsg.DescribeLogDirsResponse, []byte, error) {
	q := kmsg.NewPtrDescribeLogDirsRequest()
	q.Topics = topics
	value := binary.AppendUvarint(nil, uint64(len(question)+1)) // compact bytes: the length + 1
	q.UnknownTags.Set(node.TellTag, append(value, question...))
	answer, err := k.client.Broker(int(broker)).RetriableRequest(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	var text []byte
	dirs := answer.(*kmsg.DescribeLogDirsResponse)
	dirs.UnknownTags.Each(func(tag uint32, value []byte) {
		if _, n := binary.Uvarint(value); tag == node.TellTag && n > 0 {
			text = value[n:]
		}
	})
	return dirs, text, nil
}

// askExplanation asks one broker.
func (k groupClient) askExplanation(ctx context.Context, broker int32, topic string, index int32, offset int64) (*partition.Explanation, error) {
	asked := []kmsg.DescribeLogDirsRequestTopic{{Topic: topic, Partitions: []int32{index}}}
	dirs, text, err := k.askBeyond(ctx, broker, asked, binary.BigEndian.AppendUint64(nil, uint64(offset)))
	if err == nil {
		err = kerr.ErrorForCode(dirs.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	if text == nil {
		return nil, errors.New("no explanation: the broker has no replica of the partition, cannot read it, or is not Millrace")
	}
	e := new(partition.Explanation)
	if err := json.Unmarshal(text, e); err != nil {
		return nil, fmt.Errorf("malformed response from the broker: %w", err)
	}
	return e, nil
}

// explainText says it in sentences.
func explainText(e *partition.Explanation) []string {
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
		text = explainThere(e)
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
		line := fmt.Sprintf("batch: offsets %d to %d, %d records left, %d bytes, compression %s, leader epoch %d", b.Base, b.Last, b.Records,
			b.Bytes, b.Codec, b.LeaderEpoch)
		if b.DeleteHorizon > 0 {
			line += ", tombstones can be removed from " + stamp(b.DeleteHorizon) + " on"
		}
		text = append(text, line)
	}
	return text
}

// explainRemoved says what removed a record.
func explainRemoved(e *partition.Explanation) []string {
	text := []string{"deleted: removed by compaction"}
	if b := e.Batch; b != nil && b.Base <= e.Offset && e.Offset <= b.Last {
		text = append(text, "its batch is retained, for other records or for the producer's last sequence number")
	}
	return append(text, fmt.Sprintf("the log is compacted up to offset %d: the record was superseded by a later one with its key, was an expired tombstone, "+
		"had no key, or belonged to an aborted transaction", e.Cleaned))
}

// explainThere says why a record is there.
func explainThere(e *partition.Explanation) []string {
	if e.State == "marker" {
		return []string{"present: a transaction marker, retained until its transaction has no records left, and for delete.retention.ms after that"}
	}
	what := fmt.Sprintf("present: key %s, value of %d bytes, time %s", shownKey(e.Key), e.ValueSize, stamp(e.Timestamp))
	if e.Tombstone {
		what = fmt.Sprintf("present: a tombstone for key %s, time %s", shownKey(e.Key), stamp(e.Timestamp))
	}
	text := []string{what}
	c := e.Compaction
	switch {
	case c == nil:
		return append(text, "the topic is not compacted: the record stays until retention or DeleteRecords removes it")
	case e.Superseded >= 0:
		return append(text, fmt.Sprintf("offset %d has the same key, so compaction will remove this record", e.Superseded), waits(e))
	case e.Tombstone:
		return append(text, "no later record has its key: it stays for delete.retention.ms after its first compaction, and until every replica is compacted up to it", waits(e))
	case e.Searched < e.End:
		return append(text, fmt.Sprintf("no later record has its key up to offset %d, where the search stopped", e.Searched))
	}
	return append(text, "it is the latest record for its key: compaction keeps it")
}

// waits says what compaction waits for.
func waits(e *partition.Explanation) string {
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

func shownKey(key []byte) string {
	if key == nil {
		return "(none)"
	}
	return strconv.Quote(string(key))
}

func stamp(ms int64) string {
	if ms < 0 {
		return "unknown"
	}
	return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05.000 UTC")
}
