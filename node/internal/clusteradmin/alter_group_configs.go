package clusteradmin

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/node/internal/holdgrant"
)

// commitGroupConfigs stores a validated change of a group's configs, or only checks it. Some of them act on topics, and
// need permission there.
func (s *Service) commitGroupConfigs(
	c *core.Request, before, after *catalog.Image, set catalog.SetConfigs, validate bool,
) catalog.Result {
	copied, refused := s.admitDeadLetters(c, before, after, set.Name)
	if refused.Error != wire.ErrNone {
		return refused
	}
	command, refused := s.groups.AuthorizeHold(c, before, after, set)
	if refused.Error != wire.ErrNone || validate {
		return refused
	}
	if record := s.recordCopies(c, before, after, set.Name, copied); len(record) > 0 {
		all, atomic := command.(catalog.Atomic)
		if !atomic {
			all.Commands = []catalog.Command{command}
		}
		all.Commands = append(all.Commands, record...)
		command = all
	}
	return c.ChangeCatalog(command, c.ChangeDeadline(0), core.OnGroup(access.AlterConfigs, set.Name))
}

// letterConfigs are the configs of a group that act on its dead letter topic.
type letterConfigs struct {
	topic  string
	copies bool
}

func (s *Service) letterConfigs(image *catalog.Image, group string) letterConfigs {
	values := s.broker.Layers(image).Group(image.Configs(catalog.ResourceGroup, group))
	return letterConfigs{values.String(config.DeadLetterTopic), values.Bool(config.DeadLetterCopies)}
}

// admitDeadLetters checks a change that has more written to a dead letter topic: letters, or copies of records in them.
// It needs WRITE, since the broker writes letters without ACLs. copied are the topics whose copies it has checked.
func (s *Service) admitDeadLetters(
	c *core.Request, before, after *catalog.Image, group string,
) (copied []string, _ catalog.Result) {
	was, is := s.letterConfigs(before, group), s.letterConfigs(after, group)
	changed := config.DeadLetterTopic
	if is.topic == was.topic {
		if was.copies || !is.copies {
			return nil, catalog.Result{}
		}
		changed = config.DeadLetterCopies
	}
	switch {
	case is.topic == "" || c.Unrestricted():
	case !c.Authorized(core.OnTopic(access.Write, is.topic)):
		message := fmt.Sprintf("%s needs WRITE on the dead letter topic %.300q", changed, is.topic)
		return nil, catalog.Result{Error: wire.ErrTopicAuthorizationFailed, Message: message}
	case is.copies:
		return s.admitCopies(c, before, group)
	}
	return nil, catalog.Result{}
}

// admitCopies checks that the client may read the records that it has copied into a dead letter topic, and returns the
// group's topics. Package groups checks those that it gains later.
func (s *Service) admitCopies(c *core.Request, image *catalog.Image, group string) ([]string, catalog.Result) {
	topics, failed := s.groups.QueueTopics(c, image, group)
	for _, topic := range topics {
		if !c.Allowed(core.OnTopic(access.Read, topic)) {
			message := "dead letters with copies of records need READ on " + groups.RefusedTopic(c, access.Read, topic)
			return nil, catalog.Result{Error: wire.ErrTopicAuthorizationFailed, Message: message}
		}
	}
	return topics, failed
}

// recordCopies returns the commands that record who has changed a group's dead letters. Either config alone gets a
// record, so that concurrent changes of the two conflict, and are checked together.
func (s *Service) recordCopies(
	c *core.Request, before, after *catalog.Image, group string, copied []string,
) []catalog.Command {
	is := s.letterConfigs(after, group)
	switch {
	case c.Unrestricted():
		return nil
	case is == s.letterConfigs(before, group):
		return nil
	case is == letterConfigs{}:
		return holdgrant.ResetCopies(before, group, nil, nil)
	}
	return holdgrant.ResetCopies(before, group, c.Principal, copied)
}
