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

// Names of topics that coordinators keep their state in.
const (
	OffsetsTopic      = "__consumer_offsets"
	TransactionsTopic = "__transaction_state"
	ShareTopic        = "__share_group_state"
)

// maxTopicNameLength is Kafka's bound: with partition and suffix, the name must fit into a file name.
const maxTopicNameLength = 249

// TopicNameError says why a name cannot be a topic's, "" when it can.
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

// ChangeDeadline is until when a change of the catalog is waited for, given the client's timeout. A commit takes
// milliseconds; a shorter timeout would only make the outcome unknown.
func (c *Request) ChangeDeadline(timeoutMs int32) host.Instant {
	return c.Now().Add(max(time.Duration(timeoutMs)*time.Millisecond, 5*time.Second))
}

// Topics makes topics.
type Topics struct {
	host     host.Host
	set      *store.Set
	settings *Settings
}

// NewID draws an id for a topic. If the source fails it is zero, which the catalog refuses.
func (m *Topics) NewID() (id catalog.ID) {
	if _, err := io.ReadFull(m.host.Secure, id[:]); err != nil {
		m.host.Log.Error("draw a topic id", "error", err)
		return catalog.ID{}
	}
	return id
}

// nodes is how many brokers there are, those included that have yet to register.
func (s *Settings) nodes(image *catalog.Image) int {
	return max(len(s.Config.Peers), image.Brokers.Len())
}

// ReplicationFactor is the replication factor of a topic for which nobody chose one. Only what somebody has set may be more than
// there are brokers, and then only for a topic that is asked for: those that are made on the way must not fail for it.
func (s *Settings) ReplicationFactor(image *catalog.Image, name string, onTheWay bool) int16 {
	n := int16(s.Layers(image).Int(name))
	if _, set := s.Static[name]; set && !onTheWay {
		return n
	}
	return min(n, int16(s.nodes(image)))
}

// ReplicationGrows says that a topic whose replication factor comes from a config gets more replicas when there are more brokers: unless
// somebody has set the config to fewer.
func (s *Settings) ReplicationGrows(name string) bool {
	_, set := s.Static[name]
	return !set || config.Layers{Static: s.Static}.Int(name) >= balance.Factor
}

// awaitBrokers waits until as many brokers have registered as a topic needs, in a cluster that has just been made.
func (m *Topics) awaitBrokers(replication int16, deadline host.Instant) {
	if m.set.Catalog().Brokers.Len() >= int(replication) || int(replication) > len(m.settings.Config.Peers) {
		return
	}
	w := m.host.Tasks.NewWaiter()
	m.set.WatchCatalog(w)
	defer m.set.UnwatchCatalog(w)
	waitUntil(w, deadline, never, func() bool { return m.set.Catalog().Brokers.Len() >= int(replication) })
}

// Create makes a topic for a client and waits until its partitions can be used.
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

// await waits until the partitions of a topic can be used, and returns it as it is then.
func (m *Topics) await(topic *catalog.Topic, deadline host.Instant) *catalog.Topic {
	m.set.AwaitTopic(topic, deadline)
	if now, ok := m.set.Catalog().TopicByID(topic.ID); ok {
		return now
	}
	return topic
}

// AutoCreate makes a topic that a client uses without having made it. One that is there already is no error.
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
