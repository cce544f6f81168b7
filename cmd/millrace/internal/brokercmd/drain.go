package brokercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

func drainCommand(s *cli.Session) *cobra.Command {
	var undo, dry, wait bool
	c := &cobra.Command{
		Use:        "drain ID",
		Aliases:    []string{"decommission"},
		SuggestFor: []string{"recommission"},
		Short:      "Reassign all partitions off a broker (decommission, step 1)",
		Long: "Reassign all partitions off a broker. The broker gets no new partitions, even after a restart, and serves its replicas " +
			"until they have been copied. The command fails if the remaining brokers are too few for a topic's replication factor, " +
			"or lack disk space.\n\n" +
			"Draining is the first step of a decommission, and --undo reverts it. It neither stops nor unregisters the broker: once " +
			"the broker is empty, stop it and run `millrace broker remove ID`. See docs/scaling.md.",
		Example:     "  millrace broker drain 3\n  millrace broker decommission 3 --wait\n  millrace broker drain 3 --undo\n  millrace balance status",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return cli.Usage(c, fmt.Errorf("%q is not a broker ID", args[0]))
			}
			if wait && (undo || dry) {
				return cli.Usage(c, errors.New("--wait cannot be combined with --undo or --dry-run"))
			}
			err = s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				d, err := k.DrainBroker(ctx, int32(id), undo, dry)
				if err != nil {
					return err
				}
				if err := printDrain(s, d); err != nil {
					return err
				}
				if c.CalledAs() == "decommission" && !undo && !dry && !wait {
					s.Note("to finish the decommission once broker %d is empty, stop it and run `millrace broker remove %d`", id, id)
				}
				return nil
			})
			if err == nil && wait {
				err = awaitDrained(c.Context(), s, int32(id))
			}
			if err == nil && !undo {
				warnOfCopies(c.Context(), s, int32(id))
			}
			return err
		},
	}
	c.Flags().BoolVar(&undo, "undo", false, "stop draining, so that the broker can host partitions again")
	c.Flags().BoolVar(&dry, "dry-run", false, "only check whether the broker can be drained")
	c.Flags().BoolVar(&wait, "wait", false, "wait until the broker is empty, without a time limit")
	return c
}

// warnOfCopies reports the set-aside copies of a broker, which stay on its disk when it is drained.
func warnOfCopies(ctx context.Context, s *cli.Session, id int32) {
	err := s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		// The drain has succeeded, so a broker that hangs must not delay the command for long.
		ctx, cancel := context.WithTimeout(ctx, s.Timeout/4)
		defer cancel()
		copies, err := k.Copies(ctx)
		if err == nil && copies.RemovalWarning(id) != "" {
			cli.Printf(s.Err, "warning: %s\n", copies.RemovalWarning(id))
		}
		return err
	})
	if err != nil {
		cli.Printf(s.Err, "warning: whether broker %d has set-aside copies is unknown: %v\n", id, err)
	}
}

// awaitDrained waits until a broker has no partitions, and reports what blocks the drain.
func awaitDrained(ctx context.Context, s *cli.Session, id int32) error {
	stop := s.ShowReassignments(ctx, nil)
	defer stop()
	for reported := ""; ; {
		var report *adminapi.BalanceStatus
		err := s.Do(ctx, func(ctx context.Context, k admin.Client) (err error) {
			report, _, err = k.Balance(ctx)
			return err
		})
		if ctx.Err() != nil {
			return &cli.Failure{Exit: cli.ExitInterrupted, Message: fmt.Sprintf("interrupted; broker %d keeps draining", id),
				Hint: fmt.Sprintf("`millrace balance status` shows the progress, and `millrace broker drain %d --undo` cancels the drain", id)}
		}
		if err != nil {
			return err
		}
		at := slices.IndexFunc(report.Brokers, func(b adminapi.BrokerLoad) bool { return b.Node == id })
		switch {
		case report.Leader < 0 || len(report.Brokers) == 0: // the balancer is failing over
		case at < 0:
			return &cli.Failure{Exit: cli.ExitNotFound, Message: fmt.Sprintf("broker %d no longer exists", id), Hint: "see `millrace cluster describe`"}
		case !report.Brokers[at].Draining:
			return &cli.Failure{Exit: cli.ExitRefused, Message: fmt.Sprintf("broker %d is no longer draining", id), Hint: "the drain was cancelled with --undo"}
		case report.Brokers[at].Partitions == 0:
			stop()
			if !s.JSON {
				fmt.Fprintf(s.Out, "broker %d is empty: stop it, then run `millrace broker remove %d`\n", id, id)
			}
			return nil
		}
		if why := strings.Join(report.Stuck, "; "); why != reported && why != "" {
			reported = why
			s.Note("blocked: %s", why)
		}
		_ = ctxtime.Sleep(ctx, 500*time.Millisecond) // the next attempt notices that the context has ended
	}
}

func printDrain(s *cli.Session, d *admin.Drain) error {
	id, undo, dry := d.Broker, !d.Draining, d.DryRun
	if s.JSON {
		return s.PrintJSON(d)
	}
	switch {
	case undo && dry:
		fmt.Fprintf(s.Out, "the drain of broker %d can be cancelled\n", id)
	case undo:
		fmt.Fprintf(s.Out, "broker %d can host partitions again\n", id)
	case dry:
		fmt.Fprintf(s.Out, "broker %d can be drained of its %s\n", id, human.Count(d.Partitions, "partition"))
	default:
		fmt.Fprintf(s.Out, "broker %d is draining its %s; `millrace balance status` shows the progress\n", id, human.Count(d.Partitions, "partition"))
	}
	if d.Off != "" && !undo {
		s.Note("balancing is off, so the drain waits: %s", d.Off)
	}
	return nil
}
