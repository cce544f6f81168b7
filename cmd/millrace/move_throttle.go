package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/node/config"
)

func (s moveCommands) throttled() *cobra.Command {
	return &cobra.Command{
		Use:   "throttle RATE|off [TOPIC...]",
		Short: "Limit the rate at which brokers copy data for reassignments",
		Long: "Limit how many bytes per second each broker copies for reassignments of the given topics, or of all topics now being " +
			"reassigned. The throttle also applies to copies in progress. Records produced in the meantime are not throttled, so " +
			"every reassignment completes.",
		Example: "  millrace move throttle 20MB\n  millrace move throttle off",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			var rate float64
			if args[0] != "off" {
				var err error
				if rate, err = parseRate(args[0], true); err != nil {
					return usageOf(c, err)
				}
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error { return s.setThrottle(ctx, k, int64(rate), args[1:]) })
		},
	}
}

func (s moveCommands) setThrottle(ctx context.Context, k groupClient, rate int64, topics []string) (err error) {
	done := "reassignment throttle removed"
	if rate == 0 {
		if len(topics) == 0 {
			if topics, err = k.throttledTopics(ctx); err != nil {
				return err
			}
		}
		err = k.unthrottle(ctx, topics)
	} else {
		if len(topics) == 0 {
			moves, err := k.under(ctx)
			if err != nil {
				return err
			}
			for _, m := range moves {
				topics = append(topics, m.Topic)
			}
			if len(topics) == 0 {
				return &failure{exit: exitRefused, message: "no reassignments in progress", hint: "specify the topics, or use `millrace move start --throttle`"}
			}
		}
		err = k.throttle(ctx, rate, topics)
		done = "reassignments are throttled to " + byteWords(rate) + " per second on each broker"
	}
	if err != nil {
		return err
	}
	if s.json {
		return s.printJSON(map[string]any{"rate": rate, "topics": topics})
	}
	fmt.Fprintln(s.out, done)
	return nil
}

// throttle bounds what each broker copies of topics.
func (k groupClient) throttle(ctx context.Context, rate int64, topics []string) error {
	all, bound := "*", strconv.FormatInt(rate, 10)
	return k.alterThrottle(ctx, kadm.AlterConfig{Op: kadm.SetConfig, Name: config.FollowerRate, Value: &bound},
		kadm.AlterConfig{Op: kadm.SetConfig, Name: config.ThrottledFollowers, Value: &all}, topics)
}

// unthrottle takes the bound away.
func (k groupClient) unthrottle(ctx context.Context, topics []string) error {
	return k.alterThrottle(ctx, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: config.FollowerRate},
		kadm.AlterConfig{Op: kadm.DeleteConfig, Name: config.ThrottledFollowers}, topics)
}

// alterThrottle changes a config of all brokers and one of topics.
func (k groupClient) alterThrottle(ctx context.Context, brokers, each kadm.AlterConfig, topics []string) error {
	answers, err := k.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{brokers})
	if err == nil && len(topics) > 0 {
		var more kadm.AlterConfigsResponses
		more, err = k.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{each}, topics...)
		answers = append(answers, more...)
	}
	if err != nil {
		return fmt.Errorf("changing the reassignment throttle: %w", err)
	}
	for _, a := range answers {
		if a.Err != nil {
			return fmt.Errorf("changing the reassignment throttle: %w", a.Err)
		}
	}
	return nil
}

// throttledTopics finds the topics whose moves are bounded by these commands.
func (k groupClient) throttledTopics(ctx context.Context) ([]string, error) {
	details, err := k.admin.ListTopicsWithInternal(ctx)
	if err != nil || len(details) == 0 {
		return nil, err
	}
	configs, err := k.admin.DescribeTopicConfigs(ctx, details.Names()...)
	if err != nil {
		return nil, fmt.Errorf("finding throttled topics: %w", err)
	}
	var topics []string
	for _, r := range configs {
		for _, c := range r.Configs {
			if c.Key == config.ThrottledFollowers && c.MaybeValue() == "*" {
				topics = append(topics, r.Name)
			}
		}
	}
	return topics, nil
}
