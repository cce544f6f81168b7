package admin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/node/config"
)

// The topic configs that delayed jobs depend on.
const (
	DeliverAtConfig      = "millrace.share.deliver.at"
	TimestampAheadConfig = "message.timestamp.after.max.ms"
	TimestampTypeConfig  = "message.timestamp.type"
)

// clockMargin lets a producer whose clock is ahead use the longest delay.
const clockMargin = time.Minute

// delayConfigs returns what a topic with some configs lacks for jobs that are delayed by up to maxDelay. It never
// lowers the limit for timestamps, which other producers may need.
func delayConfigs(current map[string]string, maxDelay time.Duration) map[string]*string {
	lacking := map[string]*string{}
	if maxDelay == 0 {
		return lacking
	}
	if current[DeliverAtConfig] != "timestamp" {
		lacking[DeliverAtConfig] = new("timestamp")
	}
	ahead := maxDelay.Milliseconds() + clockMargin.Milliseconds()
	if configNumber(current[TimestampAheadConfig]) < ahead {
		lacking[TimestampAheadConfig] = new(fmt.Sprint(ahead))
	}
	return lacking
}

// newTopicDelayConfigs is delayConfigs for a topic that is created, which needs no permission to alter it then.
func newTopicDelayConfigs(maxDelay time.Duration) map[string]*string {
	defaults := map[string]string{TimestampAheadConfig: config.TopicKey(TimestampAheadConfig).Default}
	return delayConfigs(defaults, maxDelay)
}

// allowDelays makes the queue's topic deliver jobs at their timestamps.
func (k Client) allowDelays(ctx context.Context, r *CreatedQueue, maxDelay time.Duration) error {
	if maxDelay == 0 {
		return nil
	}
	current, err := k.configValues(ctx, "topic", r.Topic, false)
	if err != nil {
		return err
	}
	if current[TimestampTypeConfig] == "LogAppendTime" {
		return &Error{Kind: Rejected, Message: "topic " + r.Topic + " replaces timestamps, so it cannot delay jobs",
			Hint: "set its " + TimestampTypeConfig + "=CreateTime, or leave out --max-delay"}
	}
	var changes []ConfigChange
	lacking := delayConfigs(current, maxDelay)
	for _, name := range sortedKeys(lacking) {
		changes = append(changes, ConfigChange{
			Name: name, Operation: "set", Op: kmsg.IncrementalAlterConfigOpSet, Value: lacking[name],
		})
	}
	resource, err := ParseConfigResource([]string{"topic", r.Topic})
	if err != nil || len(changes) == 0 {
		return err
	}
	if err := k.AlterConfigs(ctx, resource, changes, false); err != nil {
		return err
	}
	r.TopicChanges = changes
	return nil
}

// CheckDelay fails unless a topic makes share groups wait for records whose timestamps are so far ahead.
func (k Client) CheckDelay(ctx context.Context, topic string, delay time.Duration) error {
	d, err := k.topicDelays(ctx, topic)
	if err != nil {
		return fmt.Errorf("checking that topic %s delays jobs: %w", topic, err)
	}
	refusal := &Error{Kind: Rejected, Hint: "`millrace queue create GROUP " + topic + " --max-delay TIME` sets that"}
	switch {
	case d.LogAppendTime:
		refusal.Message = "the jobs would run at once: topic " + topic + " has " + TimestampTypeConfig + "=LogAppendTime"
		refusal.Hint = "set it to CreateTime"
	case !d.AtTimestamp:
		refusal.Message = "the jobs would run at once: topic " + topic + " lacks " + DeliverAtConfig + "=timestamp"
		refusal.Hint += "; for a future timestamp without a delay, use --timestamp"
	case delay.Milliseconds() > d.MaxAheadMs:
		refusal.Message = fmt.Sprintf("the delay is too long: the %s of topic %s allows %v",
			TimestampAheadConfig, topic, time.Duration(d.MaxAheadMs)*time.Millisecond)
	default:
		return nil
	}
	return refusal
}

// topicDelays describes the topic's configs only at a broker without the call, since producers often may not.
func (k Client) topicDelays(ctx context.Context, topic string) (*adminapi.QueueDelays, error) {
	broker, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	d, err := adminapi.CallQueueDelays.Invoke(k.transport(ctx, broker), &adminapi.QueueDelaysRequest{Topic: topic})
	if !adminapi.IsUnknown(err) {
		return d, callError(err)
	}
	configs, err := k.configValues(ctx, "topic", topic, false)
	return &adminapi.QueueDelays{
		AtTimestamp:   strings.EqualFold(configs[DeliverAtConfig], "timestamp"),
		LogAppendTime: configs[TimestampTypeConfig] == "LogAppendTime",
		MaxAheadMs:    configNumber(configs[TimestampAheadConfig]),
	}, err
}
