package movecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

// moveOptions are the flags of move start.
type moveOptions struct {
	admin.PlanOptions
	file, reason, throttle string
	dry, wait              bool
}

func startCommand(s *cli.Session) *cobra.Command {
	var o moveOptions
	c := &cobra.Command{
		Use:        "start [TOPIC[:PARTITION,...]...]",
		Aliases:    []string{"execute"},
		SuggestFor: []string{"run"},
		Short:      "Start reassignments, from a generated plan or a plan file",
		Long: "Start the reassignments that `millrace move plan` shows for the same arguments, or those in a plan file. They continue " +
			"after the command exits; --wait waits for them to complete. A partition that is already being " +
			"reassigned gets the new target; if that is the same, --wait and --throttle apply to the reassignment " +
			"in progress.",
		Example:     "  millrace move start orders --wait\n  millrace move start orders:0 --to 3,1,2 --exactly\n  millrace move start --file plan.json --throttle 50MB",
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.check(args); err != nil {
				return cli.Usage(c, err)
			}
			return startMoves(c.Context(), s, &o, args)
		},
	}
	planFlags(c, &o.PlanOptions)
	f := c.Flags()
	f.StringVar(&o.file, "file", "", "plan `FILE` in the format of kafka-reassign-partitions.sh; - is standard input")
	f.StringVar(&o.reason, "reason", "", "reason to record, shown by move list")
	f.StringVar(&o.throttle, "throttle", "", "limit each broker's copy rate, in bytes per second, such as 50MB")
	f.BoolVar(&o.dry, "dry-run", false, "only show the plan")
	f.BoolVar(&o.wait, "wait", false, "wait until the reassignments complete")
	return c
}

func (o *moveOptions) check(args []string) error {
	_, err := admin.ParseTopics(args)
	_, wrong := human.ParseRate(cmp.Or(o.throttle, "1"), true)
	switch {
	case err != nil:
		return err
	case wrong != nil:
		return fmt.Errorf("--throttle: %w", wrong)
	case o.file == "" && len(args) == 0:
		return errors.New("specify topics, or a plan with --file")
	case o.file != "" && (len(args) > 0 || len(o.To) > 0 || o.ReplicationFactor > 0 || o.Exactly):
		return errors.New("--file cannot be combined with topics or placement flags")
	}
	return checkPlanFlags(&o.PlanOptions)
}

// startedMoves is the JSON output of move start.
type startedMoves struct {
	Moves  []admin.PlannedReassignment `json:"moves"`
	DryRun bool                        `json:"dryRun"`
	// Done is true if the command waited for completion.
	Done bool `json:"done"`
	// topics are all that were asked for.
	topics []string
}

func startMoves(ctx context.Context, s *cli.Session, o *moveOptions, args []string) error {
	client, err := s.Connect(ctx, kgo.RetryTimeout(s.Timeout))
	if err != nil {
		return err
	}
	defer client.Close()
	k := admin.NewClient(client, s.Timeout)
	started, refused, err := beginMoves(ctx, s, k, o, args)
	if err != nil {
		return err
	}
	if o.wait && !o.dry {
		err := completeMoves(ctx, s, k, started, o.throttle != "")
		if err != nil || o.throttle == "" {
			noteThrottle(ctx, s, k, admin.TopicsOf(started.Moves))
		}
		if err != nil {
			return err
		}
		started.Done = len(refused) == 0
	}
	if s.JSON {
		err = s.PrintJSON(started)
	} else {
		printStarted(s, started, o)
	}
	return cmp.Or(err, admin.FirstRejection(refused))
}

// completeMoves waits for the reassignments, and then removes the command's throttle if it has one.
func completeMoves(ctx context.Context, s *cli.Session, k admin.Client, started *startedMoves, throttled bool) error {
	if len(started.Moves) > 0 {
		if err := awaitMoves(ctx, s, k, started.Moves); err != nil {
			return err
		}
	}
	if !throttled {
		return nil
	}
	return withTimeout(ctx, s, func(ctx context.Context) error {
		// An interrupted run of the same command has also throttled the topics that need no change any more.
		topics, err := k.WithoutReassignments(ctx, started.topics)
		if err != nil {
			return err
		}
		topics = slices.Compact(slices.Sorted(slices.Values(append(topics, admin.TopicsOf(started.Moves)...))))
		if len(topics) > 0 {
			_, err = k.Unthrottle(ctx, topics)
		}
		return err
	})
}

// withTimeout calls do with a context limited by --timeout.
func withTimeout(ctx context.Context, s *cli.Session, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return do(ctx)
}

// beginMoves plans and starts the reassignments, and returns the started and the rejected ones.
func beginMoves(ctx context.Context, s *cli.Session, k admin.Client, o *moveOptions, args []string) (started *startedMoves, refused map[admin.TopicPartition]error, err error) {
	err = withTimeout(ctx, s, func(ctx context.Context) error {
		var plan *admin.Plan
		if o.file != "" {
			plan, err = planOfFile(ctx, s, k, o.file)
		} else {
			plan, err = k.PlanReassignment(ctx, args, &o.PlanOptions)
		}
		if err != nil {
			return err
		}
		if !s.JSON {
			if err := printPlan(s, plan); err != nil {
				return err
			}
		}
		started = &startedMoves{Moves: plan.Partitions, DryRun: o.dry, topics: plan.Topics}
		if plan.Infeasible != "" {
			return &cli.Failure{Exit: cli.ExitRefused, Message: plan.Infeasible, Hint: "choose other brokers with --to, or free disk space first; nothing was reassigned"}
		}
		if o.dry || len(plan.Partitions) == 0 {
			return nil
		}
		if o.throttle != "" {
			rate, _ := human.ParseRate(o.throttle, true)
			if err := k.Throttle(ctx, int64(rate), admin.TopicsOf(plan.Partitions)); err != nil {
				return err
			}
		}
		refused, err = k.ExecutePlan(ctx, plan, o.reason)
		started.Moves = slices.DeleteFunc(started.Moves, func(m admin.PlannedReassignment) bool { return refused[m.TopicPartition()] != nil })
		return err
	})
	return started, refused, err
}

// planOfFile reads a plan, and omits partitions that need no change.
func planOfFile(ctx context.Context, s *cli.Session, k admin.Client, name string) (*admin.Plan, error) {
	plan, err := readPlan(s, name)
	if err != nil {
		return nil, err
	}
	return k.ResolvePlan(ctx, plan)
}

func printStarted(s *cli.Session, started *startedMoves, o *moveOptions) {
	switch n := human.Count(len(started.Moves), "partition"); {
	case len(started.Moves) == 0:
	case o.dry:
		fmt.Fprintln(s.Out, "dry run; nothing was reassigned")
	case o.wait:
		fmt.Fprintf(s.Out, "%s reassigned\n", n)
	default:
		fmt.Fprintf(s.Out, "reassigning %s; `millrace move list` shows the progress\n", n)
		if o.throttle != "" {
			fmt.Fprintln(s.Out, "afterwards, remove the throttle with `millrace move throttle off`")
		}
	}
}

// awaitMoves waits until the reassignments are over, and verifies their result.
func awaitMoves(ctx context.Context, s *cli.Session, k admin.Client, moves []admin.PlannedReassignment) error {
	started := map[admin.TopicPartition]bool{}
	for _, m := range moves {
		started[m.TopicPartition()] = true
	}
	defer s.ShowReassignments(ctx, started)()
	for {
		var under []admin.Reassignment
		err := withTimeout(ctx, s, func(ctx context.Context) (err error) {
			under, err = k.Reassignments(ctx)
			return err
		})
		switch {
		case ctx.Err() != nil:
			return &cli.Failure{Exit: cli.ExitInterrupted, Message: "interrupted; the reassignments continue",
				Hint: "`millrace move list` shows their progress, and `millrace move cancel` cancels them"}
		case err != nil:
			return err
		case !slices.ContainsFunc(under, func(u admin.Reassignment) bool { return started[u.TopicPartition()] }):
			return withTimeout(ctx, s, func(ctx context.Context) error { return k.VerifyReassigned(ctx, moves) })
		}
		_ = ctxtime.Sleep(ctx, 300*time.Millisecond) // the next attempt notices that the context has ended
	}
}
