package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
)

// moveOptions are the flags of move start.
type moveOptions struct {
	planOptions
	file, reason, throttle string
	dry, wait              bool
}

func (s moveCommands) start() *cobra.Command {
	var o moveOptions
	c := &cobra.Command{
		Use:        "start [TOPIC[:PARTITION,...]...]",
		SuggestFor: []string{"execute", "run"},
		Short:      "Start reassignments, from a generated plan or a plan file",
		Long: "Start the reassignments that `millrace move plan` shows for the same arguments, or those in a plan file. They continue " +
			"after the command exits; --wait waits for them to complete. A partition that is already being reassigned gets the new target.",
		Example: "  millrace move start orders --wait\n  millrace move start orders:0 --to 3,1,2 --exactly\n  millrace move start --file plan.json --throttle 50MB",
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.check(args); err != nil {
				return usageOf(c, err)
			}
			return s.startMoves(c.Context(), &o, args)
		},
	}
	planFlags(c, &o.planOptions)
	f := c.Flags()
	f.StringVar(&o.file, "file", "", "plan `FILE` in the format of kafka-reassign-partitions.sh; - is standard input")
	f.StringVar(&o.reason, "reason", "", "reason to record, shown by move list")
	f.StringVar(&o.throttle, "throttle", "", "limit each broker's copy rate, in bytes per second, such as 50MB")
	f.BoolVar(&o.dry, "dry-run", false, "only show the plan")
	f.BoolVar(&o.wait, "wait", false, "wait until the reassignments complete")
	return c
}

func (o *moveOptions) check(args []string) error {
	_, err := parseTopics(args)
	_, wrong := parseRate(cmp.Or(o.throttle, "1"), true)
	switch {
	case err != nil:
		return err
	case wrong != nil:
		return fmt.Errorf("--throttle: %w", wrong)
	case o.file == "" && len(args) == 0:
		return errors.New("specify topics, or a plan with --file")
	case o.file != "" && (len(args) > 0 || len(o.to) > 0 || o.copies > 0 || o.exactly):
		return errors.New("--file cannot be combined with topics or placement flags")
	}
	return checkPlanFlags(&o.planOptions)
}

// startedMoves is what move start prints as JSON.
type startedMoves struct {
	Moves  []plannedMove `json:"moves"`
	DryRun bool          `json:"dryRun"`
	// Done says that it was waited until everything had moved.
	Done bool `json:"done"`
}

func (s moveCommands) startMoves(ctx context.Context, o *moveOptions, args []string) error {
	client, err := s.client(ctx, kgo.RetryTimeout(s.timeout))
	if err != nil {
		return err
	}
	defer client.Close()
	k := newClient(client, s.timeout)
	started, refused, err := s.beginMoves(ctx, k, o, args)
	if err != nil {
		return err
	}
	if o.wait && !o.dry && len(started.Moves) > 0 {
		if err := s.awaitMoves(ctx, k, started.Moves); err != nil {
			return err
		}
		started.Done = true
		if o.throttle != "" {
			if err := s.within(ctx, func(ctx context.Context) error { return k.unthrottle(ctx, topicsOf(started.Moves)) }); err != nil {
				return err
			}
		}
	}
	if s.json {
		err = s.printJSON(started)
	} else {
		s.printStarted(started, o)
	}
	return cmp.Or(err, firstRefusal(refused))
}

// within gives something the command's time limit.
func (s moveCommands) within(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return do(ctx)
}

// beginMoves plans and asks the brokers, and returns what moves and what was refused.
func (s moveCommands) beginMoves(ctx context.Context, k groupClient, o *moveOptions, args []string) (started *startedMoves, refused map[place]error, err error) {
	err = s.within(ctx, func(ctx context.Context) error {
		var plan *movePlan
		if o.file != "" {
			plan, err = s.planOfFile(ctx, k, o.file)
		} else {
			plan, err = k.plan(ctx, args, &o.planOptions)
		}
		if err != nil {
			return err
		}
		if !s.json {
			if err := s.printPlan(plan); err != nil {
				return err
			}
		}
		started = &startedMoves{Moves: plan.Partitions, DryRun: o.dry}
		if plan.lacks != "" {
			return &failure{exit: exitRefused, message: plan.lacks, hint: "choose other brokers with --to, or free disk space first; nothing was reassigned"}
		}
		if o.dry || len(plan.Partitions) == 0 {
			return nil
		}
		if o.throttle != "" {
			rate, _ := parseRate(o.throttle, true)
			if err := k.throttle(ctx, int64(rate), topicsOf(plan.Partitions)); err != nil {
				return err
			}
		}
		refused, err = k.executePlan(ctx, plan, o.reason)
		started.Moves = slices.DeleteFunc(started.Moves, func(m plannedMove) bool { return refused[m.place()] != nil })
		return err
	})
	return started, refused, err
}

// planOfFile reads a plan, and leaves out what is where it shall be.
func (s moveCommands) planOfFile(ctx context.Context, k groupClient, name string) (*movePlan, error) {
	plan, err := s.readPlan(name)
	if err != nil {
		return nil, err
	}
	return k.resolvePlan(ctx, plan)
}

// resolvePlan compares a plan from a file with the cluster, and omits the partitions that need no change.
func (k groupClient) resolvePlan(ctx context.Context, plan *movePlan) (*movePlan, error) {
	var args []string
	then := map[place][]int32{}
	for _, m := range plan.Partitions {
		args = append(args, fmt.Sprintf("%s:%d", m.Topic, m.Partition))
		then[m.place()] = m.Replicas
	}
	partitions, err := k.partitions(ctx, args)
	if err != nil {
		return nil, err
	}
	now, err := k.assigned(ctx, partitions)
	if err != nil {
		return nil, err
	}
	return now.changes(then), nil
}

func topicsOf(moves []plannedMove) []string {
	var topics []string
	for _, m := range moves {
		topics = append(topics, m.Topic)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

func (s moveCommands) printStarted(started *startedMoves, o *moveOptions) {
	switch n := count(len(started.Moves), "partition"); {
	case len(started.Moves) == 0:
	case o.dry:
		fmt.Fprintln(s.out, "dry run; nothing was reassigned")
	case started.Done:
		fmt.Fprintf(s.out, "%s reassigned\n", n)
	default:
		fmt.Fprintf(s.out, "reassigning %s; `millrace move list` shows the progress\n", n)
		if o.throttle != "" {
			fmt.Fprintln(s.out, "afterwards, remove the throttle with `millrace move throttle off`")
		}
	}
}

// awaitMoves waits until none of the moves is under way, and makes sure that the partitions are where they shall be.
func (s moveCommands) awaitMoves(ctx context.Context, k groupClient, moves []plannedMove) error {
	var done atomic.Int64
	w := work{what: "partition", done: &done}
	w.upTo(int64(len(moves)), 0)
	stop := s.progress(w)
	defer stop()
	for {
		var under []listedMove
		err := s.within(ctx, func(ctx context.Context) (err error) {
			under, err = k.under(ctx)
			return err
		})
		left := 0
		for _, m := range moves {
			if slices.ContainsFunc(under, func(u listedMove) bool { return u.Topic == m.Topic && u.Partition == m.Partition }) {
				left++
			}
		}
		done.Store(int64(len(moves) - left))
		switch {
		case ctx.Err() != nil:
			return &failure{exit: exitInterrupted, message: "interrupted; the reassignments continue",
				hint: "`millrace move list` shows their progress, and `millrace move cancel` cancels them"}
		case err != nil:
			return err
		case left == 0:
			return s.within(ctx, func(ctx context.Context) error { return k.checkMoved(ctx, moves) })
		}
		select {
		case <-ctx.Done():
		case <-time.After(300 * time.Millisecond):
		}
	}
}

// checkMoved says which partitions are elsewhere: somebody has cancelled their moves, or moved them on.
func (k groupClient) checkMoved(ctx context.Context, moves []plannedMove) error {
	details, err := k.admin.ListTopicsWithInternal(ctx, topicsOf(moves)...)
	if err != nil {
		return fmt.Errorf("fetching replica assignments: %w", err)
	}
	var elsewhere []string
	for _, m := range moves {
		if !slices.Equal(details[m.Topic].Partitions[m.Partition].Replicas, m.Replicas) {
			elsewhere = append(elsewhere, m.place().String())
		}
	}
	if len(elsewhere) == 0 {
		return nil
	}
	shown := strings.Join(elsewhere[:min(len(elsewhere), 5)], ", ")
	return &failure{exit: exitRefused, message: fmt.Sprintf("%s not on the target replicas: %s", count(len(elsewhere), "partition"), shown),
		hint: "the reassignment was cancelled or replaced in the meantime; see `millrace topic describe`"}
}
