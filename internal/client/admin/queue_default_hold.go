package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/node/config"
)

// DefaultQueueHold is the retention hold of a queue in bytes, unless its group has one. It equals that of a table.
const DefaultQueueHold = 10 << 30

// withoutHoldHint is the remedy for a user who may not set a hold.
const withoutHoldHint = "to create the queue without a hold, so that retention and compaction can remove unfinished " +
	"jobs, pass --retention-hold 0"

// planDefaultHold adds the default hold to the wanted configs of a group that has none. An existing group gets it too:
// the hold is set after the group is created, and the repetition of an interrupted call must not leave it out.
func (k Client) planDefaultHold(ctx context.Context, r *CreatedQueue, wanted map[string]string) error {
	if _, chosen := wanted[config.ShareRetentionHold]; chosen {
		return nil
	}
	// A topic that is missing has no maximum. Other errors fail a later step.
	topic, _ := k.configValues(ctx, "topic", r.Topic, false)
	maximum, set := topic[config.ShareMaxHold]
	capped := set && configNumber(maximum) >= 0
	switch {
	case capped && configNumber(maximum) == 0:
		r.Warnings = append(r.Warnings, fmt.Sprintf("retention and compaction can remove unfinished jobs: "+
			"topic %s allows no holds, since its %s is 0", r.Topic, config.ShareMaxHold))
		return nil
	case !capped && k.mayNotAlterTopic(ctx, r.Topic):
		return &Error{Kind: Rejected, Code: kerr.TopicAuthorizationFailed.Message, Hint: withoutHoldHint,
			Message: fmt.Sprintf("the queue's retention hold needs ALTER_CONFIGS on topic %s, unless that topic has %s",
				r.Topic, config.ShareMaxHold)}
	}
	wanted[config.ShareRetentionHold] = fmt.Sprint(int64(DefaultQueueHold))
	return nil
}

// mayNotAlterTopic reports whether the principal is known to lack ALTER_CONFIGS on a topic, which need not exist. The
// broker checks a hold only once the group has the topic, which is too late to refuse before anything has changed.
func (k Client) mayNotAlterTopic(ctx context.Context, topic string) bool {
	resource, err := ParseConfigResource([]string{"topic", topic})
	return err == nil && topicDenial(k.AlterConfigs(ctx, resource, nil, true)) != nil
}

// topicDenial returns the error of AlterConfigs if it is for a missing permission on a topic, and otherwise nil.
func topicDenial(err error) *Error {
	if refusal, ok := errors.AsType[*Error](err); ok && refusal.Code == kerr.TopicAuthorizationFailed.Message {
		return refusal
	}
	return nil
}
