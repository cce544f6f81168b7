package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
	"millrace/node/level"
)

// moveCommands are those of `millrace move`.
type moveCommands struct{ *session }

func (s moveCommands) family() *cobra.Command {
	c := &cobra.Command{
		Use:        "move",
		SuggestFor: []string{"reassign", "reassign-partitions", "moves"},
		Short:      "Reassign partitions to other brokers",
		Long: "Reassign partitions online: move replicas to other brokers, change the replication factor, or change the preferred " +
			"leader.\n\n" +
			"Reassignments continue after the command exits. Plans use the file format of kafka-reassign-partitions.sh. See " +
			"docs/reassignment.md.",
	}
	family(c)
	s.addClientCommands(c, s.plan(), s.start(), s.list(), s.explain(), s.cancel(), s.throttled())
	return c
}

// place names a partition.
type place struct {
	topic     string
	partition int32
}

func (p place) String() string { return fmt.Sprintf("%s-%d", p.topic, p.partition) }

// cannotMove words that the brokers cannot move partitions at all; other errors stay as they are.
func cannotMove(err error) error {
	var code *kerr.Error
	if strings.Contains(err.Error(), "too old") || errors.As(err, &code) && errors.Is(code, kerr.UnsupportedVersion) {
		return &failure{exit: exitRefused, message: "the cluster does not support partition reassignment yet",
			hint: "once every broker runs this release, finish the upgrade with `" + level.Finish + "`"}
	}
	return err
}

func comparePlaces(a, b place) int {
	if a.topic != b.topic {
		return strings.Compare(a.topic, b.topic)
	}
	return int(a.partition) - int(b.partition)
}

// asked finds the moves of the partitions that arguments name; all without one.
func (k groupClient) asked(ctx context.Context, args []string) ([]listedMove, error) {
	moves, err := k.under(ctx)
	if err != nil || len(args) == 0 {
		return moves, err
	}
	partitions, err := k.partitions(ctx, args)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(moves, func(m listedMove) bool { return !slices.Contains(partitions[m.Topic], m.Partition) }), nil
}

func (s moveCommands) list() *cobra.Command {
	return &cobra.Command{
		Use:        "list [TOPIC[:PARTITION,...]...]",
		SuggestFor: []string{"ls", "status", "describe"},
		Short:      "List reassignments in progress, with their state and reason",
		Example:    "  millrace move list\n  millrace move list orders",
		RunE: func(c *cobra.Command, args []string) error {
			if _, err := parseTopics(args); err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				moves, err := k.asked(ctx, args)
				if err != nil {
					return err
				}
				k.measure(ctx, moves)
				return moveList.print(s.session, moves)
			})
		},
	}
}

// moveList is the output of the list command.
var moveList = listing[listedMove]{
	key:     "moves",
	empty:   "no reassignments in progress",
	columns: []string{"TOPIC", "PARTITION", "FROM", "TO", "BEGUN", "STATE", "WHY"},
	row: func(m *listedMove) []any {
		return []any{m.Topic, m.Partition, m.From, m.To, ago(m.Begun), moveState(m), orDash(m.Reason)}
	},
}

// moveState says in a few words how far a move is.
func moveState(m *listedMove) string {
	switch {
	case len(m.Missed)+len(m.Down) > 0:
		missed := slices.Concat(m.Missed, m.Down)
		slices.Sort(missed)
		return "waiting for " + brokerWords(slices.Compact(missed))
	case m.Decided:
		return "switched; " + byteWords(m.Left) + " left"
	case m.Left > 0:
		return byteWords(m.Left) + " left"
	}
	return "in progress"
}

// brokerWords names brokers in a sentence.
func brokerWords(nodes []int32) string {
	if len(nodes) == 1 {
		return fmt.Sprintf("broker %d", nodes[0])
	}
	words := make([]string, len(nodes))
	for i, n := range nodes {
		words[i] = fmt.Sprint(n)
	}
	last := len(words) - 1
	return "brokers " + strings.Join(words[:last], ", ") + " and " + words[last]
}

// byteWords shows a number of bytes in the largest unit that keeps a digit before the point.
func byteWords(n int64) string {
	value, unit := float64(n), "B"
	for _, next := range []string{"KB", "MB", "GB", "TB"} {
		if value < 1000 {
			break
		}
		value, unit = value/1000, next
	}
	if unit == "B" {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", value, unit)
}

func (s moveCommands) cancel() *cobra.Command {
	var all, dry bool
	c := &cobra.Command{
		Use:        "cancel [TOPIC[:PARTITION,...]...]",
		SuggestFor: []string{"stop", "abort"},
		Short:      "Cancel reassignments and keep the current replicas",
		Long: "Cancel reassignments: the partitions keep their current replicas, and partial copies are deleted. A partition that has " +
			"already switched to its new replicas is not moved back; start another reassignment for that.",
		Example: "  millrace move cancel orders:0,1\n  millrace move cancel --all",
		RunE: func(c *cobra.Command, args []string) error {
			_, err := parseTopics(args)
			if err == nil && all == (len(args) > 0) {
				err = errors.New("specify either topics or --all")
			}
			if err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				cancelled, err := k.cancelMoves(ctx, args, dry)
				return printResults(s.session, map[string]any{"cancelled": cancelled, "dryRun": dry}, cancelled, err, func(m listedMove) {
					printf(s.out, "%s stays on %s%s\n", m.place(), brokerWords(m.From), map[bool]string{true: " (not cancelled yet: --dry-run)"}[dry])
				})
			})
		},
	}
	c.Flags().BoolVar(&all, "all", false, "cancel all reassignments in progress")
	c.Flags().BoolVar(&dry, "dry-run", false, "only show which reassignments would be cancelled")
	return c
}

// cancelMoves cancels the reassignments that the selectors match, or all without selectors. With dry it only lists them. If only
// some fail, it returns the rest together with the first error.
func (k groupClient) cancelMoves(ctx context.Context, args []string, dry bool) ([]listedMove, error) {
	moves, err := k.asked(ctx, args)
	if err != nil {
		return nil, err
	}
	moves = slices.DeleteFunc(moves, func(m listedMove) bool { return m.Decided })
	if len(moves) == 0 {
		return nil, &failure{exit: exitRefused, kafka: kerr.NoReassignmentInProgress.Message, message: "no reassignment can be cancelled",
			hint: "see `millrace move list`; a partition that has switched to its new replicas needs another reassignment to move back"}
	}
	wanted := map[place][]int32{}
	for _, m := range moves {
		wanted[place{m.Topic, m.Partition}] = nil
	}
	refused := map[place]error{}
	if !dry {
		if refused, err = k.reassign(ctx, wanted, ""); err != nil {
			return nil, err
		}
	}
	cancelled := slices.DeleteFunc(moves, func(m listedMove) bool { return refused[place{m.Topic, m.Partition}] != nil })
	return cancelled, firstRefusal(refused)
}

// reassign asks for the replicas of partitions; nil cancels. It returns the partitions that were refused.
func (k groupClient) reassign(ctx context.Context, wanted map[place][]int32, reason string) (map[place]error, error) {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.TimeoutMillis = 30_000
	if reason != "" { // a compact string: its length + 1 and its bytes
		q.UnknownTags.Set(node.TellTag, append(binary.AppendUvarint(nil, uint64(len(reason)+1)), reason...))
	}
	for _, p := range sortedPlaces(wanted) {
		if last := len(q.Topics) - 1; last < 0 || q.Topics[last].Topic != p.topic {
			q.Topics = append(q.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: p.topic})
		}
		t := &q.Topics[len(q.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: p.partition, Replicas: wanted[p]})
	}
	a, err := q.RequestWith(ctx, k.client)
	if err != nil {
		return nil, cannotMove(fmt.Errorf("requesting reassignments: %w", err))
	}
	if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
		return nil, fmt.Errorf("requesting reassignments: %w", err)
	}
	refused := map[place]error{}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				why := ""
				if p.ErrorMessage != nil {
					why = *p.ErrorMessage
				}
				refused[place{t.Topic, p.Partition}] = onTopic{t.Topic, err, why}
			}
		}
	}
	return refused, nil
}

// executePlan starts the reassignments of a plan, and returns the partitions that were rejected.
func (k groupClient) executePlan(ctx context.Context, plan *movePlan, reason string) (map[place]error, error) {
	wanted := map[place][]int32{}
	for _, m := range plan.Partitions {
		wanted[m.place()] = m.Replicas
	}
	return k.reassign(ctx, wanted, reason)
}

func sortedPlaces[V any](m map[place]V) []place {
	all := make([]place, 0, len(m))
	for p := range m {
		all = append(all, p)
	}
	slices.SortFunc(all, comparePlaces)
	return all
}

// firstRefusal words the first of the partitions that were refused, and how many there are.
func firstRefusal(refused map[place]error) error {
	if len(refused) == 0 {
		return nil
	}
	first := sortedPlaces(refused)[0]
	on := refused[first].(onTopic)
	var code *kerr.Error
	if errors.As(on.err, &code) && errors.Is(code, kerr.UnknownTopicOrPartition) {
		return on
	}
	f := &failure{exit: exitRefused, message: fmt.Sprintf("%s: %s", first, on.err)}
	if code != nil {
		f.kafka = code.Message
	}
	if on.detail != "" {
		f.message = fmt.Sprintf("%s: %s", first, strings.TrimSuffix(on.detail, "."))
	}
	if more := len(refused) - 1; more > 0 {
		f.message += fmt.Sprintf("; and %s more rejected", count(more, "partition"))
	}
	return f
}
