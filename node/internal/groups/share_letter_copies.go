package groups

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/holdgrant"
)

// admitSubscription records what the group's configs may do in the topics of a subscription.
func (s *Service) admitSubscription(c *core.Request, image *catalog.Image, q holdSubscription) catalog.Result {
	if r := s.admitHold(c, image, q); r.Error != wire.ErrNone {
		return r
	}
	return s.admitCopies(c, image, q)
}

// admitCopies records from which topics of a subscription records may be copied into dead letters (decision 101).
func (s *Service) admitCopies(c *core.Request, image *catalog.Image, q holdSubscription) catalog.Result {
	for len(q.topics) > 0 && s.broker.Rules != nil && s.broker.CopiesTopic(image, q.group) != "" {
		var change catalog.Atomic
		recorded := holdgrant.HasCopies(image, q.group)
		if recorded {
			topics := s.newlyCopied(c, image, q)
			if len(topics) == 0 {
				break
			}
			change = holdgrant.PermitCopies(image, q.group, topics)
		} else { // such copies apply in all topics, so they get a record before the group gains one
			var listed topicsResult
			c.Blocked(func() { listed = s.localTopics(q.group, Deadline(c)) })
			if listed.Error != wire.ErrNone {
				return catalog.Result{Error: listed.Error}
			}
			change = holdgrant.AdoptCopies(image, q.group, listed.names(image))
		}
		var result catalog.Result
		c.Blocked(func() { result = s.broker.Store.Change(change, Deadline(c)) })
		if result.Error == wire.ErrNone && recorded {
			break
		}
		if result.Error == wire.ErrNone || result.Error == catalog.Conflict {
			image, result = c.LinearizableCatalog(Deadline(c))
		}
		if result.Error != wire.ErrNone {
			return catalog.Result{Error: wire.ErrCoordinatorNotAvailable,
				Message: "the permissions of the group's dead letters cannot be stored: " + result.Message}
		}
	}
	return catalog.Result{}
}

// newlyCopied returns the topics for which a subscription permits copies that are not recorded yet.
func (s *Service) newlyCopied(c *core.Request, image *catalog.Image, q holdSubscription) (topics []string) {
	letters := s.broker.CopiesTopic(image, q.group)
	for _, topic := range q.topics {
		setter := holdgrant.CopiesSetter(image, q.group, topic)
		if setter == nil {
			continue
		}
		// Subscribing alone does not prove READ.
		read := core.OnTopic(access.Read, topic)
		bySubscriber := c.Allowed(read) && c.Allowed(core.OnTopic(access.Write, letters))
		if bySubscriber || s.broker.SetterMayCopy(setter, topic) {
			topics = append(topics, topic)
		}
	}
	return topics
}
