package clusteradmin

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/node/level"
)

// commitGroupConfigs stores a validated change of a group's configs, or only checks it. Some of them act on topics, and
// need permission there.
func (s *Service) commitGroupConfigs(
	c *core.Request, before, after *catalog.Image, set catalog.SetConfigs, validate bool,
) catalog.Result {
	if refused := s.admitDeadLetters(c, before, after, set.Name); refused.Error != wire.ErrNone {
		return refused
	}
	command, refused := s.groups.AuthorizeHold(c, before, after, set)
	if refused.Error != wire.ErrNone || validate {
		return refused
	}
	return c.ChangeCatalog(command, c.ChangeDeadline(0), core.OnGroup(access.AlterConfigs, set.Name))
}

// admitDeadLetters checks a change that has more written to a dead letter topic: letters, or copies of records in them.
// It needs WRITE, since the broker writes letters without ACLs.
func (s *Service) admitDeadLetters(c *core.Request, before, after *catalog.Image, group string) catalog.Result {
	was := s.broker.Layers(before).Group(before.Configs(catalog.ResourceGroup, group))
	is := s.broker.Layers(after).Group(after.Configs(catalog.ResourceGroup, group))
	topic, changed := is.String(config.DeadLetterTopic), config.DeadLetterTopic
	if topic == was.String(config.DeadLetterTopic) {
		if was.Bool(config.DeadLetterCopies) || !is.Bool(config.DeadLetterCopies) {
			return catalog.Result{}
		}
		changed = config.DeadLetterCopies
	}
	switch {
	case topic == "" || c.Unrestricted():
	case !c.Authorized(core.OnTopic(access.Write, topic)):
		message := fmt.Sprintf("%s needs WRITE on the dead letter topic %.300q", changed, topic)
		return catalog.Result{Error: wire.ErrTopicAuthorizationFailed, Message: message}
	case is.Bool(config.DeadLetterCopies) && before.Level() >= level.Twelve:
		return s.admitCopies(c, before, group)
	}
	return catalog.Result{}
}

// admitCopies checks that the client may read the records that it has copied into a dead letter topic. A topic that
// the group gains later is the choice of one who may read it.
func (s *Service) admitCopies(c *core.Request, image *catalog.Image, group string) catalog.Result {
	topics, failed := s.groups.QueueTopics(c, image, group)
	for _, topic := range topics {
		if !c.Allowed(core.OnTopic(access.Read, topic)) {
			message := "dead letters with copies of records need READ on " + groups.RefusedTopic(c, access.Read, topic)
			return catalog.Result{Error: wire.ErrTopicAuthorizationFailed, Message: message}
		}
	}
	return failed
}
