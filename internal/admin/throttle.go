package admin

import (
	"context"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/node/config"
)

// Throttle limits the bytes per second that each broker copies for reassignments of the topics.
func (k Client) Throttle(ctx context.Context, rate int64, topics []string) error {
	all, bound := "*", strconv.FormatInt(rate, 10)
	return k.alterThrottle(ctx, kadm.AlterConfig{Op: kadm.SetConfig, Name: config.FollowerRate, Value: &bound},
		kadm.AlterConfig{Op: kadm.SetConfig, Name: config.ThrottledFollowers, Value: &all}, topics)
}

// Unthrottle removes the throttle.
func (k Client) Unthrottle(ctx context.Context, topics []string) error {
	return k.alterThrottle(ctx, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: config.FollowerRate},
		kadm.AlterConfig{Op: kadm.DeleteConfig, Name: config.ThrottledFollowers}, topics)
}

// alterThrottle changes one cluster-wide broker config and one config of each topic.
func (k Client) alterThrottle(ctx context.Context, brokers, each kadm.AlterConfig, topics []string) error {
	responses, err := k.Admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{brokers})
	if err == nil && len(topics) > 0 {
		var more kadm.AlterConfigsResponses
		more, err = k.Admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{each}, topics...)
		responses = append(responses, more...)
	}
	if err != nil {
		return fmt.Errorf("changing the reassignment throttle: %w", err)
	}
	for _, a := range responses {
		if a.Err != nil {
			return fmt.Errorf("changing the reassignment throttle: %w", a.Err)
		}
	}
	return nil
}

// ThrottledTopics returns the topics that Throttle has marked.
func (k Client) ThrottledTopics(ctx context.Context) ([]string, error) {
	details, err := k.Admin.ListTopicsWithInternal(ctx)
	if err != nil || len(details) == 0 {
		return nil, err
	}
	configs, err := k.Admin.DescribeTopicConfigs(ctx, details.Names()...)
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
