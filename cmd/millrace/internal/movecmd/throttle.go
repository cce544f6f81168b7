package movecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func throttleCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "throttle RATE|off [TOPIC...]",
		Short: "Limit the rate at which brokers copy data for reassignments",
		Long: "Limit how many bytes per second each broker copies for reassignments of the given topics, or of all topics now being " +
			"reassigned. The throttle also applies to copies in progress. Records produced in the meantime are not throttled, so " +
			"every reassignment completes.\n\n" +
			"`off` removes the throttle from the given topics, or from all. Both forms also replace what kafka-reassign-partitions.sh has set.",
		Example:     "  millrace move throttle 20MB\n  millrace move throttle off",
		Args:        cobra.MinimumNArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			var rate float64
			if args[0] != "off" {
				var err error
				if rate, err = human.ParseRate(args[0], true); err != nil {
					return cli.Usage(c, err)
				}
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error { return setThrottle(ctx, s, k, int64(rate), args[1:]) })
		},
	}
}

func setThrottle(ctx context.Context, s *cli.Session, k admin.Client, rate int64, topics []string) (err error) {
	done := "reassignment throttle removed"
	if rate == 0 {
		if len(topics) == 0 {
			if topics, err = k.ThrottledTopics(ctx); err != nil {
				return err
			}
		}
		var remaining []string
		if remaining, err = k.Unthrottle(ctx, topics); len(remaining) > 0 {
			done += " from " + strings.Join(topics, ", ") + "; still throttled: " + strings.Join(remaining, ", ")
		}
	} else {
		if len(topics) == 0 {
			moves, err := k.Reassignments(ctx)
			if err != nil {
				return err
			}
			if topics = topicsOf(moves); len(topics) == 0 {
				return &cli.Failure{Exit: cli.ExitRefused, Message: "no reassignments in progress", Hint: "specify the topics, or use `millrace move start --throttle`"}
			}
		}
		err = k.Throttle(ctx, rate, topics)
		done = "reassignments are throttled to " + human.Bytes(rate) + " per second on each broker"
	}
	if err != nil {
		return err
	}
	if s.JSON {
		return s.PrintJSON(map[string]any{"rate": rate, "topics": topics})
	}
	fmt.Fprintln(s.Out, done)
	return nil
}

// noteTimeout limits noteThrottle, which also runs after an interruption or a timeout.
const noteTimeout = 5 * time.Second

// noteThrottle reports which of the topics keep a throttle, since that also slows their later reassignments.
func noteThrottle(ctx context.Context, s *cli.Session, k admin.Client, topics []string) {
	if len(topics) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), noteTimeout)
	defer cancel()
	throttled, err := k.ThrottledTopics(ctx)
	throttled = slices.DeleteFunc(throttled, func(topic string) bool { return !slices.Contains(topics, topic) })
	switch {
	case err != nil:
		s.Note("whether a throttle remains is unknown; `millrace move throttle off` removes any")
	case len(throttled) > 0:
		s.Note("the throttle remains; `millrace move throttle off %s` removes it", strings.Join(throttled, " "))
	}
}
