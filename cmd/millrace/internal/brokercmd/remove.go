package brokercmd

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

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
			return unregister(s, c, args[0])
		},
	}
	s.Destroys(c, cli.Ask("Remove broker %s permanently"))
	return c
}

func parseBrokerID(c *cobra.Command, text string) (int32, error) {
	id, err := strconv.ParseInt(text, 10, 32)
	if err != nil || id < 0 {
		return 0, cli.Usage(c, fmt.Errorf("%s is not a broker ID", text))
	}
	return int32(id), nil
}

// unregister implements `broker remove`.
func unregister(s *cli.Session, c *cobra.Command, which string) error {
	id, err := parseBrokerID(c, which)
	if err != nil {
		return err
	}
	return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
		if err := k.UnregisterBroker(ctx, id, adminapi.GoneForGood, s.Note); err != nil {
			return err
		}
		if s.JSON {
			return s.PrintJSON(map[string]any{"broker": id})
		}
		fmt.Fprintf(s.Out, "removed broker %d\n", id)
		return nil
	})
}
