package queuecmd

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// Command returns `millrace queue`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "queue",
		SuggestFor: []string{"share", "share-group", "share-groups", "dlq"},
		Short:      "Create and inspect queues (share groups), replay dead letters",
		Long: "Create queues, inspect share groups (KIP-932) and their records, and replay dead letters. " +
			"To reset or delete a share group, use " +
			"`millrace group reset-offsets`, `group delete-offsets` and `group delete`.",
	}
	cli.Family(c)
	s.AddClientCommands(c,
		createCommand(s), listCommand(s), describeCommand(s), explainCommand(s), replayCommand(s), unlockCommand(s),
	)
	return c
}

func listCommand(s *cli.Session) *cobra.Command {
	list := cli.List[admin.QueueSummary]{
		Key:   "queues",
		Empty: "no share groups",
		Columns: []string{"GROUP", "STATE", "MEMBERS", "LAG", "LOCKED", "DELAYED",
			"WAITING-LETTERS", "AWAITING-REPLAY", "TOPICS"},
		Row: func(q *admin.QueueSummary) []any {
			locked, delayed, letters := cells(q.Counts, q.CountsIncomplete)
			return []any{q.Group, q.State, human.NumberOrDash(int64(q.Members)), sumCell(q.Lag, q.LagIncomplete),
				locked, delayed, letters, awaitingCell(q.LetterCounts), human.OrDash(strings.Join(q.Topics, ","))}
		},
	}
	return &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"ls"},
		Short:      "List share groups with their members, unfinished records and dead letters",
		Long: "List share groups. WAITING-LETTERS counts the records whose dead letter is not written yet, and " +
			"AWAITING-REPLAY the written letters that have not been replayed.",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				queues, err := k.ListQueues(ctx)
				if err != nil {
					return err
				}
				return list.Print(s, queues)
			})
		},
	}
}

// sumCell marks a sum that omits partitions with a plus sign, so that it remains one column.
func sumCell(sum int64, incomplete bool) string {
	switch {
	case !incomplete:
		return fmt.Sprint(sum)
	case sum > 0:
		return fmt.Sprint(sum, "+")
	}
	return "-"
}

// cells formats counts, which are nil if unknown.
func cells(c *adminapi.Counts, incomplete bool) (locked, delayed, letters string) {
	if c == nil {
		return "-", "-", "-"
	}
	return sumCell(c.Locked, incomplete), sumCell(c.Delayed, incomplete), sumCell(c.Letters, incomplete)
}

func awaitingCell(c admin.LetterCounts) string {
	if c.AwaitingAtMost {
		return fmt.Sprint("<=", c.Awaiting())
	}
	return human.NumberOrDash(c.Awaiting())
}

func describeCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "describe GROUP",
		Short: "Show a share group's partitions and members, and what they hold",
		Long: "Show a share group's partitions and members. Below a partition's start offset all records are finished, and its lag is " +
			"the number of unfinished records. Locked and delayed records and waiting dead letters are reported only by Millrace brokers.",
		Example:     "  millrace queue describe billing",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				g, err := k.DescribeShareGroup(ctx, args[0])
				if err != nil {
					return err
				}
				q := k.DescribeQueue(ctx, g)
				return s.Print(q, func() error { return printQueue(s, q) })
			})
		},
	}
}

func printLetters(s *cli.Session, q *admin.Queue) {
	switch letters := q.LetterCount(); {
	case letters < 0:
		cli.Printf(s.Out, "the number of dead letters in %s is unknown\n", q.LetterTopic)
	case letters > 0:
		cli.Printf(s.Out, "%s has %s; %s\n", q.LetterTopic, human.Count(int(letters), "dead letter"), awaitingText(q))
	}
}

func awaitingText(q *admin.Queue) string {
	command := "`" + admin.ReplayCommand(q.LetterTopic, q.Group) + " --dry-run`"
	switch awaiting := q.Awaiting(); {
	case awaiting < 0:
		return command + " shows those not replayed yet"
	case awaiting == 0:
		return "none awaits a replay"
	case q.AwaitingAtMost:
		return fmt.Sprintf("awaiting a replay: at most %d, see %s", awaiting, command)
	}
	return fmt.Sprintf("awaiting a replay: %d, see %s", q.Awaiting(), command)
}

func printTransactions(s *cli.Session, q *admin.Queue) {
	if len(q.Transactions) == 0 {
		return
	}
	cli.Printf(s.Out, "blocked by an open transaction: %s\n", human.Count(int(q.Counts.BehindTransaction), "record"))
	for _, h := range q.Transactions {
		for _, line := range h.Text {
			cli.Printf(s.Out, "  %s\n", line)
		}
	}
}

func printQueue(s *cli.Session, q *admin.Queue) error {
	cli.Printf(s.Out, "share group %s, %s, %s, coordinator %d, lag %s", q.Group, q.State, human.Count(len(q.Members), "member"), q.Coordinator,
		admin.LagText(q.Lag, q.LagIncomplete))
	if q.LetterTopic != "" {
		cli.Printf(s.Out, ", dead letters in %s", q.LetterTopic)
	}
	fmt.Fprintln(s.Out)
	printLetters(s, q)
	if removals := q.Removals(); removals != "" {
		cli.Printf(s.Out, "%s\n", removals)
	}
	if q.Counts != nil && q.Counts.Blocked != "" {
		cli.Printf(s.Out, "%s\n", q.Counts.Blocked)
	}
	if q.Counts != nil && q.Counts.BehindKey > 0 {
		cli.Printf(s.Out, "waiting for their key: %s; `millrace queue explain` names the keys\n", human.Count(int(q.Counts.BehindKey), "record"))
	}
	if q.Counts != nil && q.Counts.LetterReason != "" {
		cli.Printf(s.Out, "%s cannot be written: %s\n", human.Count(int(q.Counts.Letters), "dead letter"), q.Counts.LetterReason)
	}
	printTransactions(s, q)
	for _, h := range q.Holds {
		cli.Printf(s.Out, "%s\n", h.String())
	}
	if len(q.Partitions) == 0 {
		fmt.Fprintln(s.Out, "  no partitions")
	} else {
		w := s.Subtable("TOPIC", "PARTITION", "START", "END", "LAG", "LOCKED", "DELAYED", "WAITING-LETTERS", "MEMBERS", "")
		for _, p := range q.Partitions {
			locked, delayed, letters := cells(p.Counts, false)
			w.Row(p.Topic, p.Partition, human.NumberOrDash(p.Start), human.NumberOrDash(p.End), human.NumberOrDash(p.Lag), locked, delayed, letters,
				p.Members, p.Error)
		}
		if err := w.Flush(); err != nil {
			return err
		}
	}
	if len(q.Members) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	w := s.Subtable("MEMBER", "CLIENT", "HOST", "LOCKED", "PARTITIONS")
	for _, m := range q.Members {
		w.Row(m.Member, m.Client, m.Host, human.NumberOrDash(m.Locked), human.OrDash(human.Partitions(m.Assigned)))
	}
	return w.Flush()
}

func explainCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "explain GROUP TOPIC PARTITION [OFFSET]",
		Short: "Show who has acquired a record, or what it or its dead letter waits for",
		Long: "Show the unfinished records of a share group in one partition, or the state of one record: who has locked it and for how long, " +
			"how often it was delivered, when it is due, and why its dead letter waits. For a group that keeps the order of each key, " +
			"it names the record that another waits for, and the keys with the most waiting records; keys are shown only with READ on the topic. " +
			"The partition may also be written TOPIC:PARTITION.",
		Example:     "  millrace queue explain billing orders 3\n  millrace queue explain billing orders:3 48120",
		Args:        cobra.RangeArgs(2, 4),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			where := args[1:]
			var offset *int64
			if len(where) == 3 || (len(where) == 2 && strings.Contains(where[0], ":")) {
				last := where[len(where)-1]
				n, err := strconv.ParseInt(last, 10, 64)
				if err != nil || n < 0 {
					return cli.Usage(c, fmt.Errorf("%q is not an offset", last))
				}
				offset, where = &n, where[:len(where)-1]
			}
			topic, partition, err := cli.PartitionArgument(c, where)
			if err != nil {
				return err
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				e, err := k.ExplainQueue(ctx, args[0], topic, partition, offset)
				if err != nil {
					return err
				}
				return s.Print(e, func() error {
					cli.Printf(s.Out, "%s\n", e.Text[0])
					for _, line := range e.Text[1:] {
						cli.Printf(s.Out, "  %s\n", line)
					}
					return nil
				})
			})
		},
	}
}
