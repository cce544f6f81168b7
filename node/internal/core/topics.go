package core

import (
	"fmt"
	"io"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node/balance"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/store"
)

// The internal topics of the coordinators.
const (
	OffsetsTopic      = "__consumer_offsets"
	TransactionsTopic = "__transaction_state"
	ShareTopic        = "__share_group_state"
)

// maxTopicNameLength is Kafka's limit: with partition and suffix, the name must fit in a file name.
const maxTopicNameLength = 249

// TopicNameError returns why a topic name is invalid, or "".
func TopicNameError(name string) string {
	switch {
	case name == "":
		return "Topic name is invalid: the empty string is not allowed"
	case name == ".", name == "..":
		return fmt.Sprintf("Topic name is invalid: '%s' is not allowed", name)
	case len(name) > maxTopicNameLength:
		return fmt.Sprintf("Topic name is invalid: the length of '%s' is longer than the max allowed length %d", name, maxTopicNameLength)
	}
	bad := strings.IndexFunc(name, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '_' || r == '-')
	})
	if bad >= 0 {
		return fmt.Sprintf("Topic name is invalid: '%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
	}
	return ""
}

// ChangeDeadline returns the deadline for a metadata change, given the client's timeout. A commit takes milliseconds; a timeout
// below the minimum would only leave the outcome unknown.
func (c *Request) ChangeDeadline(timeoutMs int32) host.Instant {
	return c.Now().Add(max(time.Duration(timeoutMs)*time.Millisecond, 5*time.Second))
}

// Topics creates topics.
type Topics struct {
	host     host.Host
	set      *store.Set
	settings *Settings
}

// NewID generates a random id. If the random source fails, it returns zero, which the catalog rejects.
func (m *Topics) NewID() (id catalog.ID) {
	if _, err := io.ReadFull(m.host.Secure, id[:]); err != nil {
		m.host.Log.Error("failed to generate a topic id", "error", err)
		return catalog.ID{}
	}
	return id
}

// nodes returns the number of brokers, including founders that have not registered yet.
func (s *Settings) nodes(image *catalog.Image) int {
	return max(len(s.Config.Peers), image.Brokers.Len())
}

// ReplicationFactor returns the default replication factor from a config. It exceeds the number of brokers only if the config is
// set explicitly and the topic is not auto-created (onTheWay), since auto-creation must not fail for that.
func (s *Settings) ReplicationFactor(image *catalog.Image, name string, onTheWay bool) int16 {
	n := int16(s.Layers(image).Int(name))
	if _, set := s.Static[name]; set && !onTheWay {
		return n
	}
	return min(n, int16(s.nodes(image)))
}

// ReplicationGrows reports whether a topic with the default replication factor gains replicas when brokers are added. It does
// unless the config is set to a lower factor.
func (s *Settings) ReplicationGrows(name string) bool {
	_, set := s.Static[name]
	return !set || config.Layers{Static: s.Static}.Int(name) >= balance.Factor
}

// awaitBrokers waits, in a new cluster, until enough brokers for a topic have registered.
func (m *Topics) awaitBrokers(replication int16, deadline host.Instant) {
	if m.set.Catalog().Brokers.Len() >= int(replication) || int(replication) > len(m.settings.Config.Peers) {
		return
	}
	w := m.host.Tasks.NewWaiter()
	m.set.WatchCatalog(w)
	defer m.set.UnwatchCatalog(w)
	waitUntil(w, deadline, never, func() bool { return m.set.Catalog().Brokers.Len() >= int(replication) })
}

// Create creates a topic for a client and waits until its partitions are usable.
func (m *Topics) Create(c *Request, t catalog.CreateTopic, deadline host.Instant) catalog.Result {
	defer c.EndWait(c.BeginWait())
	t.ID = m.NewID()
	m.awaitBrokers(t.Replication, min(deadline, m.host.Clock.Now().Add(5*time.Second)))
	result := c.ChangeCatalog(t, deadline, ToCreateTopic(t.Name)...)
	if result.Error == wire.ErrNone {
		result.Topic = m.await(result.Topic, deadline)
	}
	return result
}

// await waits until the partitions of a topic are usable, and returns its current state.
func (m *Topics) await(topic *catalog.Topic, deadline host.Instant) *catalog.Topic {
	m.set.AwaitTopic(topic, deadline)
	if now, ok := m.set.Catalog().TopicByID(topic.ID); ok {
		return now
	}
	return topic
}

// AutoCreate creates a topic with the defaults. It succeeds if the topic already exists.
func (m *Topics) AutoCreate(c *Request, image *catalog.Image, name string, deadline host.Instant) catalog.Result {
	if why := TopicNameError(name); why != "" {
		return catalog.Result{Error: wire.ErrInvalidTopicException, Message: why}
	}
	layers := m.settings.Layers(image)
	t := catalog.CreateTopic{
		Name: name, Partitions: int32(layers.Int("num.partitions")),
		Replication: m.settings.ReplicationFactor(image, "default.replication.factor", true), Grows: m.settings.ReplicationGrows("default.replication.factor"),
	}
	result := m.Create(c, t, deadline)
	if result.Error == wire.ErrTopicAlreadyExists {
		topic, ok := m.set.Catalog().Topic(name)
		if !ok {
			return catalog.Result{Error: wire.ErrUnknownTopicOrPartition}
		}
		defer c.EndWait(c.BeginWait())
		return catalog.Result{Topic: m.await(topic, deadline)}
	}
	return result
}
