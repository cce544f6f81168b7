package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

// balanceCommands are those of `millrace balance`.
type balanceCommands struct{ *session }

func (s balanceCommands) family() *cobra.Command {
	c := &cobra.Command{
		Use:        "balance",
		SuggestFor: []string{"rebalance"},
		Short:      "Inspect and control automatic partition balancing",
		Long: "The balancer reassigns partitions automatically: to new brokers, off draining or lost brokers, off full disks, and when " +
			"one broker has over 20 % more than another. It spreads each topic's leaders and replicas first, and records a reason " +
			"for every reassignment.",
		Example: "  millrace balance status\n  millrace balance explain orders-7\n  millrace balance pause",
	}
	family(c)
	pause := s.turn("pause", "Pause automatic balancing; reassignments in progress continue", "balancing paused", true)
	resume := s.turn("resume", "Resume automatic balancing", "balancing resumed", false)
	s.addClientCommands(c, s.status(), s.plan(), s.now(), pause, resume, s.explain())
	return c
}

// askBalance asks any broker for the balance, and says which has answered. Topics name the partition that is asked about, if any.
func (k groupClient) askBalance(ctx context.Context, topics ...kmsg.DescribeLogDirsRequestTopic) (*node.ToldBalance, int32, error) {
	brokers, err := k.admin.ListBrokers(ctx)
	if err != nil {
		return nil, -1, fmt.Errorf("listing brokers: %w", err)
	}
	if topics == nil {
		topics = []kmsg.DescribeLogDirsRequestTopic{}
	}
	err = errors.New("the cluster has no brokers")
	for _, b := range brokers {
		var text []byte
		if _, text, err = k.askBeyond(ctx, b.NodeID, topics, []byte{node.AskBalance}); err != nil {
			if ctx.Err() != nil {
				break
			}
			continue
		}
		told := new(node.ToldBalance)
		if json.Unmarshal(text, told) != nil || told.Brokers == nil {
			return nil, -1, &failure{exit: exitRefused, message: "the broker does not report the balancer status",
				hint: "it runs an older release, or the principal lacks DESCRIBE on the cluster"}
		}
		return told, b.NodeID, nil
	}
	return nil, -1, fmt.Errorf("requesting the balancer status: %w", err)
}

// pauseBalancer pauses or resumes automatic balancing. With dry it only validates the change.
func (k groupClient) pauseBalancer(ctx context.Context, paused, dry bool) error {
	change := configChange{Name: node.BalanceConfig, Operation: "delete", op: kmsg.IncrementalAlterConfigOpDelete}
	if paused {
		change = configChange{Name: node.BalanceConfig, Operation: "set", Value: kmsg.StringPtr("false"), op: kmsg.IncrementalAlterConfigOpSet}
	}
	all, err := configResourceOf([]string{"brokers"})
	if err != nil {
		return err
	}
	return k.alterConfigs(ctx, all, []configChange{change}, dry)
}

// reassignmentHistory returns the balancer status with the recorded reassignments of one partition.
func (k groupClient) reassignmentHistory(ctx context.Context, topic string, index int32) (*node.ToldBalance, error) {
	if _, err := k.partitionOf(ctx, topic, index); err != nil {
		return nil, err
	}
	told, _, err := k.askBalance(ctx, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: []int32{index}})
	return told, err
}

func (s balanceCommands) status() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show broker load, and running and blocked reassignments",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				told, _, err := k.askBalance(ctx)
				if err != nil {
					return err
				}
				return s.print(told, func() error { return s.printBalance(told) })
			})
		},
	}
}

func (s balanceCommands) printBalance(told *node.ToldBalance) error {
	if len(told.Brokers) > 0 {
		if err := s.printBrokerLoad(told.Brokers); err != nil {
			return err
		}
	}
	switch {
	case told.Leader < 0:
		fmt.Fprintln(s.out, "the broker that runs the balancer did not respond")
	case told.Off != "":
		printf(s.out, "automatic balancing is off: %s\n", told.Off)
	}
	if told.Leader >= 0 {
		printf(s.out, "%s in progress, %d ready to start, %d deferred\n", count(told.Moving, "reassignment"), len(told.Next), told.Later)
	}
	for _, why := range told.Stuck {
		printf(s.out, "blocked: %s\n", why)
	}
	const some = 5
	for _, r := range told.Reasons[:min(some, len(told.Reasons))] {
		printf(s.out, "%s reassigned %s: %s\n", ago(r.Begun), count(r.Partitions, "partition"), r.Reason)
	}
	return nil
}

func (s balanceCommands) printBrokerLoad(brokers []node.ToldBroker) error {
	t := s.subtable("BROKER", "RACK", "MACHINE", "STATE", "DISK", "HOLDS", "PARTITIONS", "LEADS", "TRAFFIC")
	for _, b := range brokers {
		var disk, holds, traffic string
		if b.Answers {
			disk, holds, traffic = fmt.Sprintf("%d %%", 100*(b.Total-b.Free)/max(b.Total, 1)), byteWords(b.Bytes), byteWords(b.Traffic)+"/s"
		}
		t.row(b.Node, b.Rack, b.Machine, balanceState(&b), disk, holds, b.Partitions, b.Leads, traffic)
	}
	return t.flush()
}

// balanceState summarizes a broker's state as the balancer sees it.
func balanceState(b *node.ToldBroker) string {
	switch {
	case b.Draining && b.Partitions == 0:
		return "drained"
	case b.Draining:
		return "draining"
	case !b.Answers:
		return "unreachable"
	}
	return "alive"
}

func (s balanceCommands) plan() *cobra.Command {
	return &cobra.Command{
		Use:   "plan",
		Short: "Show the balancer's next reassignments, even while it is paused",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				told, _, err := k.askBalance(ctx)
				if err != nil {
					return err
				}
				if s.json {
					return s.printJSON(map[string]any{"moves": told.Next, "later": told.Later, "stuck": told.Stuck, "off": told.Off})
				}
				if told.Leader < 0 {
					return &failure{exit: exitTimeout, message: "the broker that runs the balancer did not respond", hint: "try again"}
				}
				s.printPlan(told)
				return nil
			})
		},
	}
}

func (s balanceCommands) printPlan(told *node.ToldBalance) {
	for _, m := range told.Next {
		printf(s.out, "%s-%d: %s instead of %s: %s\n", m.Topic, m.Partition, nodeList(m.Replicas), nodeList(m.Was), m.Reason)
	}
	printf(s.out, "%s ready to start, %d deferred\n", count(len(told.Next), "reassignment"), told.Later)
	for _, why := range told.Stuck {
		printf(s.out, "blocked: %s\n", why)
	}
}

// nodeList prints nodes as they are given to other commands.
func nodeList(nodes []int32) string {
	text := make([]string, len(nodes))
	for i, n := range nodes {
		text[i] = strconv.Itoa(int(n))
	}
	return strings.Join(text, ",")
}

func (s balanceCommands) turn(name, short, done string, off bool) *cobra.Command {
	var dry bool
	c := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				if err := k.pauseBalancer(ctx, off, dry); err != nil {
					return err
				}
				if s.json {
					return s.printJSON(map[string]any{"paused": off, "dryRun": dry})
				}
				if !dry {
					fmt.Fprintln(s.out, done)
				}
				return nil
			})
		},
	}
	c.Flags().BoolVar(&dry, "dry-run", false, "validate the change without applying it")
	return c
}

func (s balanceCommands) explain() *cobra.Command {
	return &cobra.Command{
		Use:     "explain TOPIC-PARTITION",
		Short:   "Show when and why a partition was reassigned",
		Example: "  millrace balance explain orders-7",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			at := strings.LastIndexAny(args[0], "-:")
			index, err := strconv.ParseInt(args[0][at+1:], 10, 32)
			if at <= 0 || err != nil || index < 0 {
				return usageOf(c, fmt.Errorf("%q is not a partition name such as orders-7", args[0]))
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				return s.explainMoves(ctx, k, args[0][:at], int32(index))
			})
		},
	}
}

func (s balanceCommands) explainMoves(ctx context.Context, k groupClient, topic string, index int32) error {
	told, err := k.reassignmentHistory(ctx, topic, index)
	if err != nil {
		return err
	}
	if s.json {
		return s.printJSON(map[string]any{"topic": topic, "partition": index, "reasons": told.Reasons})
	}
	if len(told.Reasons) == 0 {
		printf(s.out, "%s-%d has no recorded reassignments\n", topic, index)
	}
	for _, r := range told.Reasons {
		state := ""
		if r.Moving {
			state = " (in progress)"
		}
		printf(s.out, "%s from %s to %s%s: %s\n", ago(r.Begun), nodeList(r.Moved.Was), nodeList(r.Moved.Replicas), state, r.Reason)
	}
	return nil
}
