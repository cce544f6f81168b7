package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/config"
)

// throttledReplicas are the topic configs that select the replicas to throttle.
var throttledReplicas = []string{config.ThrottledFollowers, config.ThrottledLeaders}

// Throttle limits the bytes per second that each broker copies for reassignments of the topics. It deletes the per-broker rates
// that kafka-reassign-partitions.sh sets, because they would take precedence.
func (k Client) Throttle(ctx context.Context, rate int64, topics []string) error {
	all, limit := "*", strconv.FormatInt(rate, 10)
	err := throttleError(k.Admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: config.FollowerRate, Value: &limit}}))
	if err == nil && len(topics) > 0 {
		err = throttleError(k.Admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: config.ThrottledFollowers, Value: &all}}, topics...))
	}
	if err != nil {
		return err
	}
	return k.deleteBrokerRates(ctx, []string{config.FollowerRate, config.LeaderRate})
}

// Unthrottle removes the throttle from the topics, whichever tool has set it. It returns the topics that remain throttled. The
// brokers' rates apply to all topics, so they are deleted only if none remains.
func (k Client) Unthrottle(ctx context.Context, topics []string) (remaining []string, err error) {
	if len(topics) > 0 {
		if err := throttleError(k.Admin.AlterTopicConfigs(ctx, deletions(throttledReplicas), topics...)); err != nil {
			return nil, err
		}
	}
	if remaining, err = k.ThrottledTopics(ctx); err != nil {
		return nil, err
	}
	// The responding broker may not have applied the deletion yet.
	if remaining = slices.DeleteFunc(remaining, func(t string) bool { return slices.Contains(topics, t) }); len(remaining) > 0 {
		return remaining, nil
	}
	if err := throttleError(k.Admin.AlterBrokerConfigs(ctx, deletions(config.MoveRates))); err != nil {
		return nil, err
	}
	return nil, k.deleteBrokerRates(ctx, config.MoveRates)
}

func deletions(names []string) []kadm.AlterConfig {
	var all []kadm.AlterConfig
	for _, name := range names {
		all = append(all, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	return all
}

// deleteBrokerRates deletes per-broker throttle rates. The controller accepts that for any broker, even one that is down; Kafka
// requires the request to go to the broker itself.
func (k Client) deleteBrokerRates(ctx context.Context, names []string) error {
	d, err := k.listBrokers(ctx)
	if err != nil {
		return err
	}
	for _, b := range d.Brokers {
		r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(b.ID))}
		for _, name := range names {
			r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete})
		}
		send := func(to int32) error {
			q := kmsg.NewPtrIncrementalAlterConfigsRequest()
			q.Resources = append(q.Resources, r)
			a, err := q.RequestWith(ctx, k.Kafka.Broker(int(to)))
			if err != nil || len(a.Resources) == 0 {
				return err
			}
			return kerr.ErrorForCode(a.Resources[0].ErrorCode)
		}
		if err = send(d.Controller); err != nil && b.ID != d.Controller && !b.Fenced {
			err = send(b.ID)
		}
		if err != nil {
			return fmt.Errorf("deleting the throttle rates of broker %d: %w", b.ID, err)
		}
	}
	return nil
}

// throttleError returns the first error of a config change.
func throttleError(responses kadm.AlterConfigsResponses, err error) error {
	for _, a := range responses {
		if err == nil && a.Err != nil {
			err = a.Err
			if a.Name != "" {
				err = TopicError{Topic: a.Name, Err: a.Err, Detail: a.ErrMessage}
			}
		}
	}
	if err != nil {
		return fmt.Errorf("changing the reassignment throttle: %w", err)
	}
	return nil
}

// Throttles reports whether a topic config throttles the topic's reassignments.
func Throttles(name, value string) bool {
	return slices.Contains(throttledReplicas, name) && value != ""
}

// ThrottledTopics returns the topics that have throttled replicas, sorted.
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
		if slices.ContainsFunc(r.Configs, func(c kadm.Config) bool { return Throttles(c.Key, c.MaybeValue()) }) {
			topics = append(topics, r.Name)
		}
	}
	slices.Sort(topics)
	return topics, nil
}
