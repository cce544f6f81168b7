package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// ReassignmentExplanation describes a partition's placement and its reassignment.
type ReassignmentExplanation struct {
	Leader int32 `json:"leader"`
	// Move is nil if no reassignment is in progress.
	Move      *Reassignment `json:"move"`
	Partition int32         `json:"partition"`
	Replicas  []int32       `json:"replicas"`
	Text      []string      `json:"text"`
	Topic     string        `json:"topic"`
	// Verdict is nil if the partition has a leader, or the cluster cannot tell why it has none.
	Verdict *adminapi.Verdict `json:"verdict,omitempty"`
}

// ExplainReassignment explains where a partition is, where it is going, and what that is waiting for.
func (k Client) ExplainReassignment(ctx context.Context, topic string, partition int32) (*ReassignmentExplanation, error) {
	p, err := k.partitionOf(ctx, topic, partition)
	if err != nil {
		return nil, err
	}
	moves, err := k.Reassignments(ctx)
	if err != nil {
		return nil, err
	}
	var move *Reassignment
	if i := slices.IndexFunc(moves, func(m Reassignment) bool { return m.Topic == topic && m.Partition == partition }); i >= 0 {
		k.MeasureRates(ctx, moves[i:i+1])
		move = &moves[i]
	}
	where := fmt.Sprintf("%s is on %s", TopicPartition{topic, partition}, human.Brokers(p.Replicas))
	verdict := k.verdictOf(ctx, topic, partition)
	switch {
	case verdict != nil && (p.Leader < 0 || slices.Contains(p.ISR, p.Leader)):
		p.Leader = -1 // Metadata names the leader of the shard, even if that lacks the partition
		where += "; it has no leader"
	case slices.Contains(p.ISR, p.Leader):
		where += fmt.Sprintf("; broker %d is the leader", p.Leader)
	case p.Leader >= 0: // Metadata names a replica without an ISR, so that clients can read
		where += fmt.Sprintf("; it has no leader, and broker %d serves only reads: see `millrace cluster health`", p.Leader)
	}
	e := &ReassignmentExplanation{
		Topic: topic, Partition: partition, Replicas: p.Replicas, Leader: p.Leader, Move: move, Verdict: verdict,
	}
	e.Text = append([]string{where}, k.explainState(ctx, e)...)
	return e, nil
}

// explainState describes a partition's verdict and reassignment. Only a verdict knows which disks are declared lost, so
// it replaces the other advice on which brokers to start.
func (k Client) explainState(ctx context.Context, e *ReassignmentExplanation) (text []string) {
	move := e.Move
	if v := e.Verdict; v != nil {
		text = append(text, v.Cause+": "+v.Action)
		if move != nil && v.State == adminapi.StateLost {
			return append(text, "its reassignment to "+human.Brokers(move.To)+" cannot finish")
		}
		if move != nil {
			move = new(*move)
			move.Missed = nil
		}
	}
	text = append(text, describeReassignment(move)...)
	if move == nil {
		text = append(text, k.lastReassignment(ctx, e.Topic, e.Partition)...)
	}
	missing, have, end := k.lostReassignment(ctx, e.Topic, e.Partition)
	return append(text, describeLostReassignment(missing && e.Verdict == nil, have, end)...)
}

// lostReassignment locates a partition whose reassignment was lost in a recovery of the metadata.
func (k Client) lostReassignment(
	ctx context.Context, topic string, partition int32,
) (missing bool, have []int32, end int64) {
	brokers, err := k.Admin.ListBrokers(ctx)
	if err != nil {
		return false, nil, 0
	}
	for _, b := range brokers {
		_, text, err := k.describeLogDirsTagged(ctx, b.NodeID, []kmsg.DescribeLogDirsRequestTopic{{Topic: topic, Partitions: []int32{partition}}}, []byte{adminapi.AskBalance})
		var report adminapi.BalanceStatus
		if err != nil || json.Unmarshal(text, &report) != nil {
			continue
		}
		missing = missing || report.Missing
		if report.Left != nil {
			have, end = append(have, b.NodeID), max(end, *report.Left)
		}
	}
	return missing, have, end
}

func describeLostReassignment(missing bool, have []int32, end int64) []string {
	switch {
	case len(have) > 0:
		slices.Sort(have)
		return []string{fmt.Sprintf("the recovered metadata lacks a reassignment of this partition: its records, at least those up to offset %d, are on %s; "+
			"it resumes when a majority of those replicas is up", end, human.Brokers(have))}
	case missing:
		return []string{"the metadata was recovered, and may lack a reassignment or deletion of this partition: start the missing brokers, or delete the topic"}
	}
	return nil
}

// lastReassignment describes the most recent recorded reassignment of a partition.
func (k Client) lastReassignment(ctx context.Context, topic string, partition int32) []string {
	report, _, err := k.Balance(ctx, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: []int32{partition}})
	if err != nil || len(report.Reasons) == 0 {
		return nil
	}
	r := report.Reasons[0]
	return []string{fmt.Sprintf("reassigned from %s %s: %s", human.Brokers(r.Moved.Was), human.Ago(r.Begun), r.Reason)}
}

// describeReassignment describes what a reassignment does and what it is waiting for.
func describeReassignment(m *Reassignment) []string {
	if m == nil {
		return []string{"no reassignment in progress"}
	}
	to := "being reassigned to " + human.Brokers(m.To)
	if m.Begun > 0 {
		to += fmt.Sprintf(" since %s UTC (%s)", human.Timestamp(m.Begun), human.Ago(m.Begun))
	}
	if m.Reason != "" {
		to += ": " + m.Reason
	}
	text := []string{to}
	added := slices.DeleteFunc(slices.Clone(m.To), func(b int32) bool { return slices.Contains(m.From, b) })
	left := slices.DeleteFunc(slices.Clone(m.From), func(b int32) bool { return slices.Contains(m.To, b) })
	if len(added) > 0 {
		text = append(text, human.Brokers(added)+" "+map[bool]string{true: "gets a replica", false: "get replicas"}[len(added) == 1])
	}
	if len(left) > 0 {
		text = append(text, human.Brokers(left)+" "+map[bool]string{true: "deletes its replica", false: "delete their replicas"}[len(left) == 1]+" on completion")
	}
	switch {
	case len(added)+len(left) > 0:
	case m.Total > 0:
		text = append(text, "the replicas stay, and the data is copied again to a broker that has lost it")
	default:
		text = append(text, fmt.Sprintf("the replicas stay, and broker %d becomes the preferred leader: no data is copied", m.To[0]))
	}
	if m.Decided {
		text = append(text, "clients already use the new replicas; the old ones stay until the new ones are complete")
	} else {
		text = append(text, "clients use the old replicas until the new ones have caught up; `millrace move cancel` keeps the old ones")
	}
	if m.Left > 0 {
		text = append(text, fmt.Sprintf("%s of %s are left to copy", human.Bytes(m.Left), human.Bytes(m.Total)))
	}
	rate, timeLeft := m.Pace()
	if m.BytesPerSecond > 0 {
		text = append(text, fmt.Sprintf("at the current %s that takes about %s", rate, timeLeft))
	}
	if len(m.Missed) > 0 {
		text = append(text, fmt.Sprintf("the old replicas have no leader, which requires a majority of %s: start %s", human.Brokers(m.From), human.Brokers(m.Missed)))
	}
	if len(m.Down) > 0 {
		text = append(text, fmt.Sprintf("waiting for unreachable %s: start what is down, or reassign the partition elsewhere", human.Brokers(m.Down)))
	}
	if m.Sealed || m.NoController || len(m.Full)+len(m.Behind) > 0 {
		text = append(text, ReassignmentState(m))
	}
	return text
}
