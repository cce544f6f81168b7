package brokercmd

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
	"millrace/internal/adminapi"
)

func replaceCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "replace BROKER",
		Short: "Declare a broker's disk lost, so that it can rejoin with an empty one",
		Long: "Permanently declare a broker's data directory lost. Then start the broker with an empty directory and either its " +
			"previous ID and flags, or --join and its --node-id. It regains its controller quorum vote and its replicas automatically.\n\n" +
			"Data that existed only on the lost disk is lost. The cluster never accepts the old directory again, even if it reappears.",
		Example: "  millrace broker replace 3",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return unregister(s, c, args[0], adminapi.GoneForReplace, "declared the data directory of broker %d lost: start it with an empty one")
		},
	}
	s.Destroys(c, cli.Ask("Declare the data of broker %s lost permanently"))
	return c
}

func removeCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:     "remove BROKER",
		Aliases: []string{"unregister"},
		Short:   "Unregister a drained, stopped broker (decommission, step 2)",
		Long: "Permanently unregister a broker that is stopped and has no replicas. The cluster never accepts its data directory " +
			"again. The command fails while the broker has replicas: run `millrace broker drain` first.",
		Example: "  millrace broker remove 4",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return unregister(s, c, args[0], adminapi.GoneForGood, "removed broker %d")
		},
	}
	s.Destroys(c, cli.Ask("Remove broker %s permanently"))
	return c
}

// unregister implements `broker remove` and `broker replace`.
func unregister(s *cli.Session, c *cobra.Command, which string, how byte, done string) error {
	id, err := strconv.ParseInt(which, 10, 32)
	if err != nil || id < 0 {
		return cli.Usage(c, fmt.Errorf("%s is not a broker ID", which))
	}
	return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
		if err := k.UnregisterBroker(ctx, int32(id), how, s.Note); err != nil {
			return err
		}
		if s.JSON {
			return s.PrintJSON(map[string]any{"broker": id})
		}
		fmt.Fprintf(s.Out, done+"\n", id)
		return nil
	})
}
