package transactioncmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// Command returns `millrace transaction`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "transaction",
		Aliases:    []string{"txn"},
		SuggestFor: []string{"transactions"},
		Short:      "Inspect transactions, and find and abort those that block consumers",
	}
	cli.Family(c)
	s.AddClientCommands(c,
		listCommand(s), describeCommand(s), explainCommand(s), abortCommand(s), checkCommand(s),
	)
	return c
}

func listCommand(s *cli.Session) *cobra.Command {
	var states []string
	var longer time.Duration
	c := &cobra.Command{
		Use:         "list",
		SuggestFor:  []string{"ls"},
		Short:       "List transactional IDs with their state, age and coordinator",
		Example:     "  millrace transaction list --longer-than 10m",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			for _, state := range states {
				if !slices.Contains(admin.TransactionStates, state) {
					return cli.Usage(c, fmt.Errorf("--state %s: must be one of %s", state, strings.Join(admin.TransactionStates, ", ")))
				}
			}
			if longer < 0 {
				return cli.Usage(c, fmt.Errorf("--longer-than %v: must not be negative", longer))
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				all, err := k.ListTransactions(ctx, nil, states)
				if err != nil {
					return err
				}
				all = slices.DeleteFunc(all, func(t admin.Transaction) bool {
					return longer > 0 && (t.OpenSeconds == nil || *t.OpenSeconds < longer.Seconds())
				})
				return transactionList.Print(s, all)
			})
		},
	}
	c.Flags().StringSliceVar(&states, "state", nil, "only transactions in these states: "+strings.Join(admin.TransactionStates, ", "))
	c.Flags().DurationVar(&longer, "longer-than", 0, "only transactions that have been open for longer than this")
	return c
}

// transactionList is the output of the list command.
var transactionList = cli.List[admin.Transaction]{
	Key:     "transactions",
	Empty:   "no transactions",
	Columns: []string{"TRANSACTIONAL ID", "STATE", "OPEN FOR", "PARTITIONS", "PRODUCER", "EPOCH", "COORDINATOR"},
	Row: func(t *admin.Transaction) []any {
		n := 0
		for _, list := range t.Partitions {
			n += len(list)
		}
		return []any{human.Printable(t.ID), t.State, t.Age(), n, t.ProducerID, t.Epoch, t.Coordinator}
	},
}

func describeCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "describe ID...",
		Short:       "Show the state, producer, timeout and partitions of transactions",
		Example:     "  millrace transaction describe billing-2",
		Args:        cobra.MinimumNArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, ids []string) error {
			if slices.Contains(ids, "") {
				return emptyID(c)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				all, err := k.DescribeTransactions(ctx, false, ids...)
				if err != nil {
					return err
				}
				if s.JSON {
					return s.PrintJSON(map[string]any{"transactions": all})
				}
				for i := range all {
					printTransaction(s, &all[i])
				}
				return nil
			})
		},
	}
}

// emptyID returns the usage error for an empty transactional ID.
func emptyID(c *cobra.Command) error {
	return cli.Usage(c, errors.New("the transactional id must not be empty"))
}

func printTransaction(s *cli.Session, t *admin.Transaction) {
	cli.Printf(s.Out, "transactional id %s, %s, producer %d, epoch %d, coordinator %d\n", human.Printable(t.ID), t.State, t.ProducerID, t.Epoch, t.Coordinator)
	if t.OpenSeconds == nil {
		return
	}
	cli.Printf(s.Out, "  began %s (%s ago); %s\n", human.Timestamp(t.Started.UnixMilli()), t.Age(), t.Outlook())
	cli.Printf(s.Out, "  partitions: %s\n", human.OrDash(human.Partitions(t.Partitions)))
}
