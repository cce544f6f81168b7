package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

func (s moveCommands) explain() *cobra.Command {
	return &cobra.Command{
		Use:     "explain TOPIC PARTITION",
		Short:   "Explain a partition's placement and the state of its reassignment",
		Example: "  millrace move explain orders 0",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			index, err := strconv.ParseInt(args[1], 10, 32)
			if err != nil || index < 0 {
				return usageOf(c, fmt.Errorf("%q is not a partition number", args[1]))
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				e, err := k.explainMove(ctx, args[0], int32(index))
				if err != nil {
					return err
				}
				return printResults(s.session, e, e.Text, nil, func(line string) { printf(s.out, "%s\n", line) })
			})
		},
	}
}

// moveExplanation describes a partition's placement and its reassignment.
type moveExplanation struct {
	Leader int32 `json:"leader"`
	// Move is nil if no reassignment is in progress.
	Move      *listedMove `json:"move"`
	Partition int32       `json:"partition"`
	Replicas  []int32     `json:"replicas"`
	Text      []string    `json:"text"`
	Topic     string      `json:"topic"`
}

// explainMove explains where a partition is, where it is going, and what that is waiting for.
func (k groupClient) explainMove(ctx context.Context, topic string, partition int32) (*moveExplanation, error) {
	p, err := k.partitionOf(ctx, topic, partition)
	if err != nil {
		return nil, err
	}
	moves, err := k.under(ctx)
	if err != nil {
		return nil, err
	}
	var move *listedMove
	if i := slices.IndexFunc(moves, func(m listedMove) bool { return m.Topic == topic && m.Partition == partition }); i >= 0 {
		k.measure(ctx, moves[i:i+1])
		move = &moves[i]
	}
	where := fmt.Sprintf("%s is on %s", place{topic, partition}, brokerWords(p.Replicas))
	if p.Leader >= 0 {
		where += fmt.Sprintf("; broker %d is the leader", p.Leader)
	}
	text := append([]string{where}, explainedMove(move)...)
	if move == nil {
		text = append(text, k.lastMove(ctx, topic, partition)...)
	}
	text = append(text, k.lostMove(ctx, topic, partition)...)
	return &moveExplanation{Topic: topic, Partition: partition, Replicas: p.Replicas, Leader: p.Leader, Move: move, Text: text}, nil
}

// lostMove says who has a partition that has moved, when the metadata was recovered without that move.
func (k groupClient) lostMove(ctx context.Context, topic string, partition int32) []string {
	brokers, err := k.admin.ListBrokers(ctx)
	if err != nil {
		return nil
	}
	missing, end, have := false, int64(0), []int32{}
	for _, b := range brokers {
		_, text, err := k.askBeyond(ctx, b.NodeID, []kmsg.DescribeLogDirsRequestTopic{{Topic: topic, Partitions: []int32{partition}}}, []byte{node.AskBalance})
		var told node.ToldBalance
		if err != nil || json.Unmarshal(text, &told) != nil {
			continue
		}
		if missing = missing || told.Missing; told.Left != nil {
			have, end = append(have, b.NodeID), max(end, *told.Left)
		}
	}
	return lostMoveWords(missing, have, end)
}

func lostMoveWords(missing bool, have []int32, end int64) []string {
	switch {
	case len(have) > 0:
		slices.Sort(have)
		return []string{fmt.Sprintf("the recovered metadata lacks a reassignment of this partition: its records, at least those up to offset %d, are on %s; "+
			"it resumes when a majority of those replicas is up", end, brokerWords(have))}
	case missing:
		return []string{"the metadata was recovered, and may lack a reassignment or deletion of this partition: start the missing brokers, or delete the topic"}
	}
	return nil
}

// lastMove says why a partition has moved last, as far as the cluster remembers.
func (k groupClient) lastMove(ctx context.Context, topic string, partition int32) []string {
	told, _, err := k.askBalance(ctx, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: []int32{partition}})
	if err != nil || len(told.Reasons) == 0 {
		return nil
	}
	r := told.Reasons[0]
	return []string{fmt.Sprintf("reassigned from %s %s: %s", brokerWords(r.Moved.Was), ago(r.Begun), r.Reason)}
}

// explainedMove says in sentences what a move does and what it waits for.
func explainedMove(m *listedMove) []string {
	if m == nil {
		return []string{"no reassignment in progress"}
	}
	to := "being reassigned to " + brokerWords(m.To)
	if m.Begun > 0 {
		to += fmt.Sprintf(" since %s UTC (%s)", clock(m.Begun), ago(m.Begun))
	}
	if m.Reason != "" {
		to += ": " + m.Reason
	}
	text := []string{to}
	added := slices.DeleteFunc(slices.Clone(m.To), func(b int32) bool { return slices.Contains(m.From, b) })
	left := slices.DeleteFunc(slices.Clone(m.From), func(b int32) bool { return slices.Contains(m.To, b) })
	if len(added) > 0 {
		text = append(text, brokerWords(added)+" "+map[bool]string{true: "gets a replica", false: "get replicas"}[len(added) == 1])
	}
	if len(left) > 0 {
		text = append(text, brokerWords(left)+" "+map[bool]string{true: "deletes its replica", false: "delete their replicas"}[len(left) == 1]+" on completion")
	}
	if len(added)+len(left) == 0 {
		text = append(text, fmt.Sprintf("the replicas stay, and broker %d becomes the preferred leader: no data is copied", m.To[0]))
	}
	if m.Decided {
		text = append(text, "clients already use the new replicas; the old ones stay until the new ones are complete")
	} else {
		text = append(text, "clients use the old replicas until the new ones have caught up; `millrace move cancel` keeps the old ones")
	}
	if m.Left > 0 {
		text = append(text, fmt.Sprintf("%s of %s are left to copy", byteWords(m.Left), byteWords(m.Size)))
	}
	if len(m.Missed) > 0 {
		text = append(text, fmt.Sprintf("the old replicas have no leader, which requires a majority of %s: start %s", brokerWords(m.From), brokerWords(m.Missed)))
	}
	if len(m.Down) > 0 {
		text = append(text, fmt.Sprintf("waiting for unreachable %s: start what is down, or reassign the partition elsewhere", brokerWords(m.Down)))
	}
	return text
}
