package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
	"millrace/internal/base/topicname"
	"millrace/node/config"
)

// The group configs for which a new queue has its own defaults.
const (
	QueueStartConfig     = config.ShareOffsetReset
	QueueIsolationConfig = "share.isolation.level"
	QueueBackoffConfig   = "millrace.share.backoff.ms"
	QueueLettersConfig   = "errors.deadletterqueue.topic.name"
	letterCopiesConfig   = "errors.deadletterqueue.copy.record.enable"
)

const (
	maxBackoffConfig    = "millrace.share.backoff.max.ms"
	letterPrefixConfig  = "errors.deadletterqueue.topic.name.prefix"
	letterEnableConfig  = "errors.deadletterqueue.group.enable"
	messageBytesConfig  = "max.message.bytes"
	defaultLetterPrefix = "dlq."
	// queueBackoffMillis gives a job's five deliveries two and a half minutes.
	queueBackoffMillis = 10_000
	// letterHeaderBytes is more than a dead letter adds to its record.
	letterHeaderBytes = 64 << 10
)

// configValues returns the configs of a resource by name, with own only those that it overrides.
func (k Client) configValues(ctx context.Context, kind, name string, own bool) (map[string]string, error) {
	resource, err := ParseConfigResource([]string{kind, name})
	if err != nil {
		return nil, err
	}
	configs, err := k.DescribeConfigs(ctx, resource, nil)
	if own {
		configs = resource.Overrides(configs)
	}
	values := map[string]string{}
	for _, c := range configs {
		if c.Value != nil {
			values[c.Name] = *c.Value
		}
	}
	return values, err
}

// configNumber returns the value of a numeric config, or 0 if it is absent or the broker will refuse it.
func configNumber(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// planQueueConfigs sets the changes and the dead letter topic of r. A default never replaces a value that was set.
func (k Client) planQueueConfigs(ctx context.Context, q QueueRequest, r *CreatedQueue) error {
	current, err := k.configValues(ctx, "group", q.Group, true)
	if err != nil {
		return err
	}
	given := maps.Clone(current)
	maps.Copy(given, q.Configs)
	prefix, prefixKnown := k.anyBrokerConfigs(ctx, letterPrefixConfig)[letterPrefixConfig]
	wanted := map[string]string{}
	if !r.GroupExisted {
		wanted = queueDefaults(cmp.Or(prefix, defaultLetterPrefix)+q.Group, given)
	} else if q.Configs[QueueLettersConfig] != "" {
		wanted[letterCopiesConfig] = "true"
	}
	if backoff := q.Configs[QueueBackoffConfig]; given[maxBackoffConfig] == "" && exceedsDefaultMaximum(backoff) {
		wanted[maxBackoffConfig] = backoff
		r.Warnings = append(r.Warnings, "this back-off needs "+maxBackoffConfig+", which keeps it from doubling "+
			"and also limits the delays that HTTP workers choose; set a higher one with --config")
	}
	maps.Copy(wanted, given)
	if err := k.planDefaultHold(ctx, r, wanted); err != nil {
		return err
	}
	for _, name := range sortedKeys(wanted) {
		if was, set := current[name]; !set || was != wanted[name] {
			change := ConfigChange{Name: name, Operation: "set", Op: kmsg.IncrementalAlterConfigOpSet}
			change.Value = new(wanted[name])
			r.Changes = append(r.Changes, change)
		}
	}
	r.LetterTopic = wanted[QueueLettersConfig]
	switch {
	case configNumber(wanted[config.ShareRetentionHold]) < configNumber(current[config.ShareRetentionHold]):
		return &Error{Kind: Rejected, Message: "the group has a larger retention hold, and lowering it can remove jobs",
			Hint: "change " + config.ShareRetentionHold + " with `millrace config alter group`"}
	case r.LetterTopic == "":
		r.Warnings = append(r.Warnings, "the group has no dead letter topic, so jobs that it gives up are skipped")
	case r.LetterTopic == q.Topic || !topicname.Valid(r.LetterTopic):
		return &Error{Kind: Invalid, Message: fmt.Sprintf("%.300q cannot be the dead letter topic", r.LetterTopic),
			Hint: "name another with --dead-letter-topic, or use --no-dead-letters"}
	case !strings.HasPrefix(r.LetterTopic, prefix):
		return &Error{Kind: Invalid, Message: fmt.Sprintf("the name of a dead letter topic must begin with %q", prefix),
			Hint: "name another with --dead-letter-topic; the broker's " + letterPrefixConfig + " sets the prefix"}
	case !prefixKnown && !strings.HasPrefix(r.LetterTopic, defaultLetterPrefix):
		r.Warnings = append(r.Warnings, "dead letters are written only if "+r.LetterTopic+" begins with the broker's "+
			letterPrefixConfig+", which could not be read")
	case !strings.EqualFold(wanted[letterCopiesConfig], "true"):
		r.Warnings = append(r.Warnings, "dead letters do not keep their payloads: "+letterCopiesConfig+" is false")
	}
	return nil
}

func exceedsDefaultMaximum(backoff string) bool {
	return configNumber(backoff) > configNumber(config.GroupKey(maxBackoffConfig).Default)
}

// queueDefaults returns the configs of a new group that fit the given ones.
func queueDefaults(letterTopic string, given map[string]string) map[string]string {
	backoff := int64(queueBackoffMillis)
	if limit, set := given[maxBackoffConfig]; set {
		backoff = min(backoff, configNumber(limit))
	}
	return map[string]string{
		QueueStartConfig: "earliest", QueueIsolationConfig: "read_committed", QueueBackoffConfig: fmt.Sprint(backoff),
		QueueLettersConfig: letterTopic, letterCopiesConfig: "true",
	}
}

func (k Client) alterQueueConfigs(ctx context.Context, r *CreatedQueue, dry bool) error {
	resource, err := ParseConfigResource([]string{"group", r.Group})
	if err != nil || len(r.Changes) == 0 {
		return err
	}
	err = k.AlterConfigs(ctx, resource, r.Changes, dry)
	refusal := topicDenial(err)
	if refusal == nil || !slices.ContainsFunc(r.Changes, setsHold) {
		return err
	}
	// The dead letter topic is denied with the same code, so only a dry run without the hold tells the causes apart.
	others := slices.DeleteFunc(slices.Clone(r.Changes), setsHold)
	if topicDenial(k.AlterConfigs(ctx, resource, others, true)) == nil {
		refusal.Hint = "if the hold lacks the permission: " + withoutHoldHint
	}
	return err
}

// ensureLetterTopic creates a dead letter topic that fits the largest job, or checks an existing one. It does not open
// an existing topic to letters, since the broker writes those without ACLs.
func (k Client) ensureLetterTopic(ctx context.Context, r *CreatedQueue) error {
	if r.LetterTopic == "" {
		return nil
	}
	jobs, err := k.configValues(ctx, "topic", r.Topic, false)
	if err != nil {
		return err
	}
	largest := configNumber(jobs[messageBytesConfig])
	configs := map[string]*string{
		letterEnableConfig: new("true"),
		messageBytesConfig: new(fmt.Sprint(min(largest+letterHeaderBytes, math.MaxInt32))),
	}
	_, err = k.ensureQueueTopic(ctx, r, r.LetterTopic, 1, configs)
	if refusal, ok := errors.AsType[TopicError](err); ok && errors.Is(err, kerr.InvalidTopicException) {
		return &Error{Kind: Rejected, Code: kerr.InvalidTopicException.Message,
			Message: "the dead letter topic cannot be created: " + cmp.Or(refusal.Detail, refusal.Error()),
			Hint:    CollisionHint + "; name another with --dead-letter-topic"}
	}
	if err != nil {
		return err
	}
	letters, err := k.configValues(ctx, "topic", r.LetterTopic, false)
	switch {
	case err != nil:
		return err
	case letters[letterEnableConfig] != "true":
		return &Error{Kind: Rejected, Message: "topic " + r.LetterTopic + " exists, and does not take dead letters",
			Hint: "set its " + letterEnableConfig + "=true, or name another with --dead-letter-topic"}
	case configNumber(letters[messageBytesConfig]) < largest:
		r.Warnings = append(r.Warnings, fmt.Sprintf("dead letters omit large payloads: %s has a lower %s than %s",
			r.LetterTopic, messageBytesConfig, r.Topic))
	}
	return nil
}

func setsHold(c ConfigChange) bool {
	return c.Name == config.ShareRetentionHold && c.Value != nil && configNumber(*c.Value) > 0
}

// HoldWarning returns a warning if changes set a retention hold that does not apply in full, or "".
func (k Client) HoldWarning(ctx context.Context, r ConfigResource, changes []ConfigChange) string {
	if r.ConfigKind.Name != "group" || !slices.ContainsFunc(changes, setsHold) {
		return ""
	}
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	advice := "; run `millrace queue create " + human.ShellArgument(r.Name, "GROUP") + " TOPIC`"
	offsets, err := k.shareOffsets(ctx, r.Name)
	switch lag := sumShareLag(slices.Collect(maps.Values(offsets))...); {
	case err != nil && !errors.Is(err, kerr.GroupIDNotFound):
		return "the retention hold applies only where the group has a queue, which could not be checked" + advice
	case len(offsets) == 0:
		return "the retention hold keeps nothing yet, since the group has no queue" + advice
	case lag.incomplete():
		return "the retention hold applies only where the group has a queue, and some partitions report none" + advice
	}
	var limits []string
	for _, h := range k.limitedHolds(ctx, r.Name) {
		limits = append(limits, h.String())
	}
	return strings.Join(limits, "; ")
}
