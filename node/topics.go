package node

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node/balance"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/store"
)

// Names of topics that coordinators keep their state in.
const (
	offsetsTopic      = "__consumer_offsets"
	transactionsTopic = "__transaction_state"
	shareTopic        = "__share_group_state"
)

// isInternal says that only coordinators write to a topic.
func isInternal(name string) bool { return catalog.IsInternal(name) }

// longestTopicName is Kafka's bound: with partition and suffix, the name must fit into a file name.
const longestTopicName = 249

// topicNameFault says why a name cannot be a topic's, "" when it can.
func topicNameFault(name string) string {
	switch {
	case name == "":
		return "Topic name is invalid: the empty string is not allowed"
	case name == ".", name == "..":
		return fmt.Sprintf("Topic name is invalid: '%s' is not allowed", name)
	case len(name) > longestTopicName:
		return fmt.Sprintf("Topic name is invalid: the length of '%s' is longer than the max allowed length %d", name, longestTopicName)
	}
	bad := strings.IndexFunc(name, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '_' || r == '-')
	})
	if bad >= 0 {
		return fmt.Sprintf("Topic name is invalid: '%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
	}
	return ""
}

// Bits of the operations that everybody may do as long as there are no ACLs: 1 << Kafka's AclOperation code.
const (
	topicOperations   = 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<11
	clusterOperations = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12
	groupOperations   = 1<<3 | 1<<6 | 1<<8 | 1<<10 | 1<<11
)

// noOperations is told to who did not ask for operations.
const noOperations int32 = -1 << 31

// malformedRequest is what Kafka's brokers say of INVALID_REQUEST when they have nothing better.
const malformedRequest = "This most likely occurs because of a request being malformed by the client library or the message was sent to an incompatible broker. See the broker logs for more details."

// notHosted is what they say of UNKNOWN_TOPIC_OR_PARTITION.
const notHosted = "This server does not host this topic-partition."

// text is an optional string of the protocol: null when empty.
func text(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// changeDeadline is until when a change of the catalog is waited for, given the client's timeout. A commit takes
// milliseconds; a shorter timeout would only make the outcome unknown.
func (c *call) changeDeadline(timeoutMs int32) host.Instant {
	return c.now().Add(max(time.Duration(timeoutMs)*time.Millisecond, 5*time.Second))
}

// topics makes topics.
type topics struct {
	host     host.Host
	set      *store.Set
	settings *settings
}

// newID draws an id for a topic. If the source fails it is zero, which the catalog refuses.
func (m *topics) newID() (id catalog.ID) {
	if _, err := io.ReadFull(m.host.Secure, id[:]); err != nil {
		m.host.Log.Error("draw a topic id", "error", err)
		return catalog.ID{}
	}
	return id
}

// nodes is how many brokers there are, those included that have yet to register.
func (s *settings) nodes(image *catalog.Image) int {
	return max(len(s.config.Peers), image.Brokers.Len())
}

// replication is the replication factor of a topic for which nobody chose one. Only what somebody has set may be more than
// there are brokers, and then only for a topic that is asked for: those that are made on the way must not fail for it.
func (s *settings) replication(image *catalog.Image, name string, onTheWay bool) int16 {
	n := int16(s.layers(image).Int(name))
	if _, set := s.static[name]; set && !onTheWay {
		return n
	}
	return min(n, int16(s.nodes(image)))
}

// grows says that a topic whose replication factor comes from a config gets more replicas when there are more brokers: unless
// somebody has set the config to fewer.
func (s *settings) grows(name string) bool {
	_, set := s.static[name]
	return !set || config.Layers{Static: s.static}.Int(name) >= balance.Factor
}

// awaitBrokers waits until as many brokers have registered as a topic needs, in a cluster that has just been made.
func (m *topics) awaitBrokers(replication int16, deadline host.Instant) {
	if m.set.Catalog().Brokers.Len() >= int(replication) || int(replication) > len(m.settings.config.Peers) {
		return
	}
	w := m.host.Tasks.NewWaiter()
	m.set.WatchCatalog(w)
	defer m.set.UnwatchCatalog(w)
	waitUntil(w, deadline, never, func() bool { return m.set.Catalog().Brokers.Len() >= int(replication) })
}

// create makes a topic for a client and waits until its partitions can be used.
func (m *topics) create(c *call, t catalog.CreateTopic, deadline host.Instant) catalog.Result {
	defer c.endWait(c.beginWait())
	t.ID = m.newID()
	m.awaitBrokers(t.Replication, min(deadline, m.host.Clock.Now().Add(5*time.Second)))
	result := c.change(t, deadline, mayCreate(t.Name)...)
	if result.Error == wire.ErrNone {
		result.Topic = m.await(result.Topic, deadline)
	}
	return result
}

// await waits until the partitions of a topic can be used, and returns it as it is then.
func (m *topics) await(topic *catalog.Topic, deadline host.Instant) *catalog.Topic {
	m.set.AwaitTopic(topic, deadline)
	if now, ok := m.set.Catalog().TopicByID(topic.ID); ok {
		return now
	}
	return topic
}

// createUsed makes a topic that a client uses without having made it. One that is there already is no error.
func (m *topics) createUsed(c *call, image *catalog.Image, name string, deadline host.Instant) catalog.Result {
	if why := topicNameFault(name); why != "" {
		return catalog.Result{Error: wire.ErrInvalidTopicException, Message: why}
	}
	layers := m.settings.layers(image)
	t := catalog.CreateTopic{
		Name: name, Partitions: int32(layers.Int("num.partitions")),
		Replication: m.settings.replication(image, "default.replication.factor", true), Grows: m.settings.grows("default.replication.factor"),
	}
	result := m.create(c, t, deadline)
	if result.Error == wire.ErrTopicAlreadyExists {
		topic, ok := m.set.Catalog().Topic(name)
		if !ok {
			return catalog.Result{Error: wire.ErrUnknownTopicOrPartition}
		}
		defer c.endWait(c.beginWait())
		return catalog.Result{Topic: m.await(topic, deadline)}
	}
	return result
}

// topicName is a key of Image.Topics.
func topicName(name string) ordered.String { return ordered.String(name) }

// CreateTopic makes a topic as the request of that name does, for the program that runs the broker. Zero partitions or
// replicas mean the defaults.
func (b *Broker) CreateTopic(name string, partitions int32, replicas int16, configs map[string]string) error {
	t := wire.NewCreateTopicsRequestCreatableTopic()
	t.Name, t.NumPartitions, t.ReplicationFactor = name, cmp.Or(partitions, -1), cmp.Or(replicas, -1)
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		value := configs[name]
		t.Configs = append(t.Configs, wire.CreateTopicsRequestCreatableTopicConfig{Name: name, Value: &value})
	}
	q := wire.NewCreateTopicsRequest()
	q.Topics = append(q.Topics, t)
	a := b.createTopics(ownCall(b), q).(*wire.CreateTopicsResponse)
	r := &a.Topics[0]
	if r.ErrorCode != wire.ErrNone && r.ErrorMessage != nil {
		return fmt.Errorf("%w (%s)", r.ErrorCode, *r.ErrorMessage)
	}
	return r.ErrorCode.Err()
}
