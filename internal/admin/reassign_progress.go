package admin

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/human"
	"millrace/node"
)

// Reassignment is a partition reassignment in progress.
type Reassignment struct {
	node.ToldMove
	// Size is the partition's size, and Left the bytes still to copy, as far as brokers report them. MeasureProgress sets both.
	Size int64 `json:"size"`
	Left int64 `json:"left"`
}

// TopicPartition returns the partition being reassigned.
func (m *Reassignment) TopicPartition() TopicPartition { return TopicPartition{m.Topic, m.Partition} }

// Reassignments returns all reassignments in progress, sorted by partition.
func (k Client) Reassignments(ctx context.Context) ([]Reassignment, error) {
	report, err := k.requestReassignments(ctx, k.Kafka)
	if err != nil {
		return nil, err
	}
	moves := make([]Reassignment, len(report))
	for i := range report {
		moves[i].ToldMove = report[i]
	}
	slices.SortFunc(moves, func(a, b Reassignment) int { return compareTopicPartitions(a.TopicPartition(), b.TopicPartition()) })
	return moves, nil
}

// requestor is a client, or one broker.
type requestor interface {
	Request(context.Context, kmsg.Request) (kmsg.Response, error)
}

// requestReassignments lists reassignments. Brokers other than Millrace report only the replica sets.
func (k Client) requestReassignments(ctx context.Context, of requestor) ([]node.ToldMove, error) {
	q := kmsg.NewPtrListPartitionReassignmentsRequest()
	q.TimeoutMillis = 30_000
	q.UnknownTags.Set(node.TellTag, []byte{1}) // true
	response, err := of.Request(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("requesting reassignments: %w", err)
	}
	a := response.(*kmsg.ListPartitionReassignmentsResponse)
	if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
		return nil, fmt.Errorf("requesting reassignments: %w", err)
	}
	moves, tagged := []node.ToldMove{}, false
	a.UnknownTags.Each(func(tag uint32, value []byte) {
		if _, n := binary.Uvarint(value); tag == node.TellTag && n > 0 { // compact bytes begin with their length
			tagged = json.Unmarshal(value[n:], &moves) == nil
		}
	})
	if tagged {
		return moves, nil
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			gone := func(of []int32) func(int32) bool { return func(b int32) bool { return slices.Contains(of, b) } }
			moves = append(moves, node.ToldMove{Topic: t.Topic, Partition: p.Partition,
				From: slices.DeleteFunc(slices.Clone(p.Replicas), gone(p.AddingReplicas)),
				To:   slices.DeleteFunc(slices.Clone(p.Replicas), gone(p.RemovingReplicas))})
		}
	}
	return moves, nil
}

// MeasureProgress sets Size and Left by querying the brokers involved.
func (k Client) MeasureProgress(ctx context.Context, moves []Reassignment) {
	brokers, copies := map[int32]bool{}, map[int32]map[TopicPartition]node.ToldMove{}
	for _, m := range moves {
		for _, b := range slices.Concat(m.From, m.To) {
			brokers[b] = !slices.Contains(m.Down, b) && !slices.Contains(m.Missed, b)
		}
	}
	for b, up := range brokers {
		if !up {
			continue
		}
		optionalCtx, cancel := context.WithTimeout(ctx, optionalTimeout)
		if report, err := k.requestReassignments(optionalCtx, k.Kafka.Broker(int(b))); err == nil {
			copies[b] = map[TopicPartition]node.ToldMove{}
			for _, m := range report {
				copies[b][TopicPartition{m.Topic, m.Partition}] = m
			}
		}
		cancel()
	}
	for i := range moves {
		m := &moves[i]
		for b := range copies {
			if c := copies[b][m.TopicPartition()]; c.Old != nil {
				m.Size = max(m.Size, c.Old.Bytes)
			}
		}
		for _, b := range m.To {
			if c := copies[b][m.TopicPartition()].New; !slices.Contains(m.From, b) && (c == nil || !c.Whole) {
				m.Left += m.Size
				if c != nil {
					m.Left -= min(c.Bytes, m.Size)
				}
			}
		}
	}
}

// ReassignmentState summarizes the progress of a reassignment.
func ReassignmentState(m *Reassignment) string {
	switch {
	case len(m.Missed)+len(m.Down) > 0:
		missed := slices.Concat(m.Missed, m.Down)
		slices.Sort(missed)
		return "waiting for " + human.Brokers(slices.Compact(missed))
	case m.Decided:
		return "switched; " + human.Bytes(m.Left) + " left"
	case m.Left > 0:
		return human.Bytes(m.Left) + " left"
	}
	return "in progress"
}
