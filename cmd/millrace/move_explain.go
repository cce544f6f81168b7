package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

func (s moveCommands) explain() *cobra.Command {
	return &cobra.Command{
		Use:     "explain TOPIC PARTITION",
		Short:   "Say what happens to a partition: where it is, where it goes, why, and what that waits for",
		Example: "  millrace move explain orders 0",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			index, err := strconv.ParseInt(args[1], 10, 32)
			if err != nil || index < 0 {
				return usageError{fmt.Errorf("%q is not the number of a partition", args[1]), c.CommandPath()}
			}
			return s.groups(c.Context(), func(ctx context.Context, k groupClient) error { return s.explainMove(ctx, k, args[0], int32(index)) })
		},
	}
}

func (s moveCommands) explainMove(ctx context.Context, k groupClient, topic string, partition int32) error {
	details, err := k.admin.ListTopicsWithInternal(ctx, topic)
	if err != nil {
		return fmt.Errorf("looking for the topic: %w", err)
	}
	d := details[topic]
	if d.Err != nil {
		return onTopic{topic: topic, err: d.Err}
	}
	p, ok := d.Partitions[partition]
	if !ok {
		return noPartition(topic, partition, len(d.Partitions))
	}
	moves, err := k.under(ctx)
	if err != nil {
		return err
	}
	var move *listedMove
	if i := slices.IndexFunc(moves, func(m listedMove) bool { return m.Topic == topic && m.Partition == partition }); i >= 0 {
		k.measure(ctx, moves[i:i+1])
		move = &moves[i]
	}
	where := fmt.Sprintf("%s is on %s", place{topic, partition}, brokerWords(p.Replicas))
	if p.Leader >= 0 {
		where += fmt.Sprintf("; broker %d leads it", p.Leader)
	}
	text := append([]string{where}, explainedMove(move)...)
	if move == nil {
		text = append(text, lastMove(ctx, k.client, topic, partition)...)
	}
	text = append(text, lostMove(ctx, k, topic, partition)...)
	if s.json {
		return s.printJSON(map[string]any{"topic": topic, "partition": partition, "replicas": p.Replicas, "leader": p.Leader, "move": move, "text": text})
	}
	for _, line := range text {
		printf(s.out, "%s\n", line)
	}
	return nil
}

// lostMove says who has a partition that has moved, when the metadata was recovered without that move.
func lostMove(ctx context.Context, k groupClient, topic string, partition int32) []string {
	brokers, err := k.admin.ListBrokers(ctx)
	if err != nil {
		return nil
	}
	missing, end, have := false, int64(0), []int32{}
	for _, b := range brokers {
		_, text, err := askBeyond(ctx, k.client, b.NodeID, []kmsg.DescribeLogDirsRequestTopic{{Topic: topic, Partitions: []int32{partition}}}, []byte{node.AskBalance})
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
		return []string{fmt.Sprintf("the metadata was recovered without a move of it: its records, at least those up to offset %d, are on %s; it goes on when most of its replicas there are up", end, brokerWords(have))}
	case missing:
		return []string{"the metadata was recovered since, and may lack a move of it, or that it was deleted: start the brokers that are missing, or delete the topic"}
	}
	return nil
}

// lastMove says why a partition has moved last, as far as the cluster remembers.
func lastMove(ctx context.Context, client *kgo.Client, topic string, partition int32) []string {
	told, _, err := askBalance(ctx, client, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: []int32{partition}})
	if err != nil || len(told.Reasons) == 0 {
		return nil
	}
	r := told.Reasons[0]
	return []string{fmt.Sprintf("it moved from %s %s: %s", brokerWords(r.Moved.Was), ago(r.Begun), r.Reason)}
}

// explainedMove says in sentences what a move does and what it waits for.
func explainedMove(m *listedMove) []string {
	if m == nil {
		return []string{"it does not move"}
	}
	to := "it goes to " + brokerWords(m.To)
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
		text = append(text, brokerWords(added)+" "+map[bool]string{true: "gets a copy", false: "get copies"}[len(added) == 1])
	}
	if len(left) > 0 {
		text = append(text, brokerWords(left)+" "+map[bool]string{true: "deletes its copy", false: "delete theirs"}[len(left) == 1]+" in the end")
	}
	if len(added)+len(left) == 0 {
		text = append(text, fmt.Sprintf("the same brokers keep it, and broker %d is to lead it: nothing is copied", m.To[0]))
	}
	if m.Decided {
		text = append(text, "clients use it at its new place already; the old copies stay until the new ones are complete")
	} else {
		text = append(text, "clients use it at its old place until the new one has every record; `millrace move cancel` leaves it there")
	}
	if m.Left > 0 {
		text = append(text, fmt.Sprintf("%s of %s are left to copy", byteWords(m.Left), byteWords(m.Size)))
	}
	if len(m.Missed) > 0 {
		text = append(text, fmt.Sprintf("nobody can lead it at its old place, which takes more than half of %s: start %s", brokerWords(m.From), brokerWords(m.Missed)))
	}
	if len(m.Down) > 0 {
		text = append(text, fmt.Sprintf("it waits for %s, which cannot be reached: start it, or move the partition elsewhere", brokerWords(m.Down)))
	}
	return text
}
