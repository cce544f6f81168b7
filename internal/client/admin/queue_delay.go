package admin

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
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

// timestampLead returns how far ahead the records of a queue's topic may be dated. The margin for clocks yields to the
// limit of the topic's namespace. tooLong explains a refusal if the delay itself exceeds that limit.
func (k Client) timestampLead(ctx context.Context, q QueueRequest) (lead time.Duration, tooLong error) {
	if q.MaxDelay == 0 {
		return 0, nil
	}
	lead = q.MaxDelay + min(clockMargin, math.MaxInt64-q.MaxDelay)
	n, err := k.namespaceOfTopic(ctx, q.Topic)
	if err != nil || n.MaxRetentionMs == 0 { // the brokers enforce the limit in any case
		return lead, nil
	}
	allowedMs := max(n.MaxRetentionMs, configNumber(config.TopicKey(TimestampAheadConfig).Default))
	if q.MaxDelay.Milliseconds() <= allowedMs {
		return time.Duration(min(lead.Milliseconds(), allowedMs)) * time.Millisecond, nil
	}
	return lead, &Error{Kind: Rejected, Code: kerr.PolicyViolation.Message,
		Message: fmt.Sprintf("--max-delay can be at most %v in namespace %s, since a delay extends the retention",
			time.Duration(allowedMs)*time.Millisecond, n.Prefix),
		Hint: "shorten it, or have the namespace's maxRetention raised"}
}

// delayConfigs returns what a topic with some configs lacks for jobs that are dated up to lead ahead. It never
// lowers the limit for timestamps, which other producers may need.
func delayConfigs(current map[string]string, lead time.Duration) map[string]*string {
	lacking := map[string]*string{}
	if lead == 0 {
		return lacking
	}
	if current[DeliverAtConfig] != "timestamp" {
		lacking[DeliverAtConfig] = new("timestamp")
	}
	ahead := lead.Milliseconds()
	if configNumber(current[TimestampAheadConfig]) < ahead {
		lacking[TimestampAheadConfig] = new(fmt.Sprint(ahead))
	}
	return lacking
}

// newTopicDelayConfigs is delayConfigs for a topic that is created, which needs no permission to alter it then.
func newTopicDelayConfigs(lead time.Duration) map[string]*string {
	defaults := map[string]string{TimestampAheadConfig: config.TopicKey(TimestampAheadConfig).Default}
	return delayConfigs(defaults, lead)
}

// allowDelays makes the queue's topic deliver jobs at their timestamps.
func (k Client) allowDelays(ctx context.Context, r *CreatedQueue, lead time.Duration) error {
	if lead == 0 {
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
	lacking := delayConfigs(current, lead)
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
