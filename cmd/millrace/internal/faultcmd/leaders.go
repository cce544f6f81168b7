package faultcmd

import (
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/testkit/faultapi/faultwire"
)

const toUsage = "`ID` of the broker to move it to (default: any other)"

// printBroker prints only the ID, so that it can be the argument of another command.
func (f *client) printBroker(c *cobra.Command, method, path string, body any) error {
	at, err := call[faultwire.Location](f, c, method, path, body)
	if err != nil {
		return err
	}
	return f.Print(at, func() error {
		_, err := fmt.Fprintln(f.Out, at.Broker)
		return err
	})
}

func (f *client) leaderCommand() *cobra.Command {
	return &cobra.Command{
		Use: "leader TOPIC:PARTITION", Short: "Print the ID of a partition's leader", Args: cobra.RangeArgs(1, 2),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			topic, partition, err := cli.PartitionArgument(c, args)
			if err != nil {
				return err
			}
			return f.printBroker(c, http.MethodGet, fmt.Sprintf("/leader?topic=%s&partition=%d", url.QueryEscape(topic), partition), nil)
		},
	}
}

func (f *client) moveLeaderCommand() *cobra.Command {
	var m faultwire.MoveLeader
	c := &cobra.Command{
		Use: "move-leader TOPIC:PARTITION", Short: "Move a partition's leadership, and print the new leader", Args: cobra.RangeArgs(1, 2),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if m.Topic, m.Partition, err = cli.PartitionArgument(c, args); err != nil {
				return err
			}
			return f.printBroker(c, http.MethodPost, "/leader", m)
		},
	}
	c.Flags().Int32Var(&m.To, "to", 0, toUsage)
	return c
}

// keyCommand returns a command whose argument is a group, or with --transaction a transactional ID.
func keyCommand(name, short string, effect cli.Effect, run func(*cobra.Command, faultwire.MoveCoordinator) error) *cobra.Command {
	var transaction bool
	c := &cobra.Command{
		Use: name + " GROUP", Short: short, Args: cobra.ExactArgs(1),
		Annotations: effect,
		RunE: func(c *cobra.Command, args []string) error {
			if transaction {
				return run(c, faultwire.MoveCoordinator{TransactionalID: args[0]})
			}
			return run(c, faultwire.MoveCoordinator{Group: args[0]})
		},
	}
	c.Flags().BoolVar(&transaction, "transaction", false, "the argument is a transactional ID")
	return c
}

func (f *client) coordinatorCommand() *cobra.Command {
	return keyCommand("coordinator", "Print the ID of a group's or transaction's coordinator", cli.Reads(), func(c *cobra.Command, m faultwire.MoveCoordinator) error {
		query := url.Values{"group": {m.Group}, "transactionalId": {m.TransactionalID}}
		return f.printBroker(c, http.MethodGet, "/coordinator?"+query.Encode(), nil)
	})
}

func (f *client) moveCoordinatorCommand() *cobra.Command {
	var to int32
	c := keyCommand("move-coordinator", "Move a coordinator, and print the new one", cli.Changes(), func(c *cobra.Command, m faultwire.MoveCoordinator) error {
		m.To = to
		return f.printBroker(c, http.MethodPost, "/coordinator", m)
	})
	c.Flags().Int32Var(&to, "to", 0, toUsage)
	return c
}
