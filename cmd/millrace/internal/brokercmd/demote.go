package brokercmd

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func demoteCommand(s *cli.Session) *cobra.Command {
	var undo bool
	c := &cobra.Command{
		Use:   "demote ID",
		Short: "Transfer leadership off a broker, and keep it off",
		Long: "Transfer the leadership of a broker's partitions, and the controller, to other brokers. The broker keeps its " +
			"replicas, and leads only what no other broker can. That lasts until --undo, also across restarts. A broker whose " +
			"disk is much slower than the others' does this by itself. See docs/disks.md.\n\n" +
			"The exit code is 1 if the broker still leads partitions with other replicas after ten seconds. It stays demoted.",
		Example:     "  millrace broker demote 2\n  millrace broker demote 2 --undo",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return cli.Usage(c, fmt.Errorf("%q is not a broker ID", args[0]))
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				d, err := k.DemoteBroker(ctx, int32(id), !undo)
				if err != nil {
					return err
				}
				return printDemotion(s, d)
			})
		},
	}
	c.Flags().BoolVar(&undo, "undo", false, "let the broker lead again")
	return c
}

func printDemotion(s *cli.Session, d *admin.Demotion) error {
	switch {
	case s.JSON:
		if err := s.PrintJSON(d); err != nil {
			return err
		}
	case d.Demoted:
		cli.Printf(s.Out, "broker %d is demoted, and leads %s\n", d.Broker, human.Count(d.Leads, "partition"))
	default:
		cli.Printf(s.Out, "broker %d can lead again from the next preferred leader election, unless its disk is slow\n", d.Broker)
	}
	if !d.Demoted {
		return nil
	}
	if d.OnlyReplica > 0 {
		s.Note("it has the only replica of %s; `millrace broker drain` reassigns replicas", human.Count(d.OnlyReplica, "partition"))
	}
	if left := d.Leads - d.OnlyReplica; left > 0 {
		return cli.CheckFailed(false, "no other broker has taken over "+human.Count(left, "partition"),
			"that needs an in-sync replica on a broker that is neither demoted nor full; see `millrace cluster health`")
	}
	return nil
}
