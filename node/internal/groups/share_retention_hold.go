package groups

import (
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/holdgrant"
)

// A retention hold needs permission in each topic (decision 101). That is checked when the hold changes, and when the
// group gains a topic.

// hasHoldCap reports whether a topic's own config decides on holds, so that they need no permission.
func (s *Service) hasHoldCap(image *catalog.Image, topic string) bool {
	t, exists := image.Topic(topic)
	return exists && s.broker.TopicConfig(image, t).MaxHoldBytes >= 0
}

// refuseHold audits that the client lacks the permission for a hold on a topic, and returns the message.
func refuseHold(c *core.Request, topic string) string {
	return fmt.Sprintf("the group's %s needs ALTER_CONFIGS on %s, unless that topic has %s",
		config.ShareRetentionHold, RefusedTopic(c, access.AlterConfigs, topic), config.ShareMaxHold)
}

// AuthorizeHold checks a change of a group's configs, which leads from one image to another. It returns the command
// that also records the permissions of the hold, and that fails with catalog.Conflict if those have changed meanwhile.
func (s *Service) AuthorizeHold(
	c *core.Request, before, after *catalog.Image, set catalog.SetConfigs,
) (catalog.Command, catalog.Result) {
	was, is := s.broker.ConfiguredHold(before, set.Name), s.broker.ConfiguredHold(after, set.Name)
	switch {
	case s.broker.Rules == nil || max(was, is) == 0:
		return set, catalog.Result{}
	case is == was: // the guard keeps it from undoing a concurrent change, which would leave the hold without a record
		return holdgrant.Guard(before, set.Name, set), catalog.Result{}
	case is == 0:
		return holdgrant.Store(before, set.Name, holdgrant.Record{}, set), catalog.Result{}
	}
	topics, failed := s.QueueTopics(c, before, set.Name)
	if failed.Error != wire.ErrNone {
		return nil, failed
	}
	r, _ := holdgrant.Load(before, set.Name, was, topics)
	r.Bytes = is
	for topic, size := range r.Topics {
		r.Topics[topic] = min(size, is)
	}
	if is < was {
		return holdgrant.Store(before, set.Name, r, set), catalog.Result{}
	}
	for _, topic := range topics {
		if c.Allowed(core.OnTopic(access.AlterConfigs, topic)) {
			r.Topics[topic] = is
		} else if !s.hasHoldCap(before, topic) {
			return nil, catalog.Result{Error: wire.ErrTopicAuthorizationFailed, Message: refuseHold(c, topic)}
		}
	}
	r.Setter = nil
	if len(topics) == 0 {
		r.Setter = c.Principal
	}
	return holdgrant.Store(before, set.Name, r, set), catalog.Result{}
}

// holdSubscription is a request that may add topics to a share group.
type holdSubscription struct {
	group  string
	topics []string
	// creates is set for `queue create`. It is refused a new topic in which the hold would be ignored, and its
	// permission also counts for a topic that the group has. Workers are never refused for a hold.
	creates bool
}

// admitHold records where the group's hold is permitted, before the local coordinator adds topics to the group.
func (s *Service) admitHold(c *core.Request, image *catalog.Image, q holdSubscription) catalog.Result {
	for {
		if s.broker.Rules == nil || len(q.topics) == 0 || s.broker.ConfiguredHold(image, q.group) == 0 {
			return catalog.Result{}
		}
		var listed topicsResult
		c.Blocked(func() { listed = s.localTopics(q.group, Deadline(c)) })
		if listed.Error != wire.ErrNone {
			return catalog.Result{Error: listed.Error}
		}
		r, changed, refused := s.extendHold(c, image, q, listed.names(image))
		if refused != "" {
			return catalog.Result{Error: wire.ErrPolicyViolation, Message: refuseHold(c, refused)}
		}
		if !changed {
			return catalog.Result{}
		}
		var result catalog.Result
		c.Blocked(func() { result = s.broker.Store.Change(holdgrant.Store(image, q.group, r), Deadline(c)) })
		if result.Error == wire.ErrNone {
			return result
		}
		if result.Error == catalog.Conflict {
			image, result = c.LinearizableCatalog(Deadline(c))
		}
		if result.Error != wire.ErrNone {
			return catalog.Result{Error: wire.ErrCoordinatorNotAvailable,
				Message: "the permissions of the group's retention hold cannot be stored: " + result.Message}
		}
	}
}

// extendHold returns the record after a subscription, or the topic for which that is refused.
func (s *Service) extendHold(
	c *core.Request, image *catalog.Image, q holdSubscription, current []string,
) (r holdgrant.Record, changed bool, refused string) {
	r, recorded := holdgrant.Load(image, q.group, s.broker.ConfiguredHold(image, q.group), current)
	// A hold without a record or a topic was set for the group's first subscription.
	awaited := !recorded && len(current) == 0
	for _, topic := range q.topics {
		added := !slices.Contains(current, topic)
		if !added && !q.creates {
			continue
		}
		need := core.OnTopic(access.AlterConfigs, topic)
		bySetter := r.Setter != nil && s.broker.Allows(r.Setter, need)
		switch {
		case r.Topics[topic] >= r.Bytes:
		case awaited || bySetter || c.Allowed(need):
			r.Topics[topic], changed = r.Bytes, true
		case q.creates && added && !s.hasHoldCap(image, topic):
			return r, false, topic
		}
		// Without a record the hold would apply in this topic, and a setter's permissions count only once.
		changed = changed || (added && !recorded) || r.Setter != nil
	}
	r.Setter = nil
	return r, changed, ""
}
