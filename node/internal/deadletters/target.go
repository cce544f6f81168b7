package deadletters

import (
	"errors"
	"fmt"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/topicname"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
)

// The configs of dead letters: of the group, the broker and the topic.
const (
	configTopic      = "errors.deadletterqueue.topic.name"
	configCopy       = "errors.deadletterqueue.copy.record.enable"
	configPrefix     = "errors.deadletterqueue.topic.name.prefix"
	configAutoCreate = "errors.deadletterqueue.auto.create.topics.enable"
	configEnable     = "errors.deadletterqueue.group.enable"
)

// target is where a queue's letters go, and what they contain.
type target struct {
	topic  *catalog.Topic
	index  int32
	config config.Topic
	// source is the name of the queue's topic; copies says that letters have a copy of their record.
	source string
	copies bool
	// omitted is why they have none although the group asks for copies, or "".
	omitted string
	// chained is set if the source is a dead letter topic too.
	chained bool
}

// batchBytes is the size at which no more letters are added to a batch.
func (t *target) batchBytes() int { return min(t.config.MaxMessageBytes, 1<<20) * 3 / 4 }

// target finds the group's dead letter topic, or says why the broker may not write to it.
func (a *attempt) target() (*target, error) {
	image := a.broker.Store.Catalog()
	source, ok := image.TopicByID(a.id.Topic)
	if !ok {
		return nil, errors.New("their topic was deleted")
	}
	layers := a.broker.Layers(image)
	group := layers.Group(image.Configs(catalog.ResourceGroup, a.group))
	name, prefix := group.String(configTopic), layers.String(configPrefix)
	switch {
	case name == "":
		return nil, fmt.Errorf("the group no longer has %s", configTopic)
	case !topicname.Valid(name) || strings.HasPrefix(name, "__") || adminapi.OwnTopicHolds(name) != "":
		return nil, fmt.Errorf("%q is not a valid name for a dead letter topic", name)
	case !strings.HasPrefix(name, prefix):
		return nil, fmt.Errorf("the name of topic %s does not begin with %q, as %s requires", name, prefix, configPrefix)
	}
	topic, ok := image.Topic(name)
	if !ok {
		if !layers.Bool(configAutoCreate) {
			return nil, fmt.Errorf("topic %s does not exist, and %s is false", name, configAutoCreate)
		}
		var err error
		if topic, err = a.createTopic(image, name); err != nil {
			return nil, fmt.Errorf("topic %s cannot be created: %w", name, err)
		}
	}
	t := &target{
		topic: topic, index: a.id.Index % int32(len(topic.Partitions)), config: a.broker.TopicConfig(image, topic),
		source: source.Name, copies: group.Bool(configCopy), chained: a.broker.TopicConfig(image, source).DeadLetters,
	}
	if a.broker.CopiesDenied(image, a.group, source.Name) {
		t.copies, t.omitted = false, omittedDenied
	} else if a.broker.CopiesOverBudget(image, a.group, source.Name) != nil {
		t.copies, t.omitted = false, omittedOverBudget
	}
	if a.limit > 0 {
		t.config.MaxMessageBytes = min(t.config.MaxMessageBytes, a.limit)
	}
	if t.copies && (t.config.KeySchema.Check != config.CheckNone || t.config.ValueSchema.Check != config.CheckNone) {
		return nil, fmt.Errorf("topic %s has schema validation, which cannot be combined with %s", name, configCopy)
	}
	return t, checkEnabled(topic, &t.config)
}

func checkEnabled(topic *catalog.Topic, c *config.Topic) error {
	if !c.DeadLetters {
		return fmt.Errorf("topic %s does not have %s=true", topic.Name, configEnable)
	}
	return nil
}

func (a *attempt) createTopic(image *catalog.Image, name string) (*catalog.Topic, error) {
	const factor = "default.replication.factor"
	b := a.broker
	result := b.Topics.Create(b.InternalRequest(), catalog.CreateTopic{
		Name: name, Partitions: int32(b.Layers(image).Int("num.partitions")),
		Replication: b.ReplicationFactor(image, factor, true), Grows: b.ReplicationGrows(factor),
		Configs: catalog.Configs{{Name: configEnable, Value: "true"}},
	}, a.now().Add(stepTimeout))
	if result.Error != wire.ErrNone { // also if another queue was first: the next attempt finds the topic
		return nil, fmt.Errorf("%w: %s", result.Error, result.Message)
	}
	return result.Topic, nil
}
