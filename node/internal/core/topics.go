package core

import (
	"io"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/balance"
	"millrace/node/store"
)

// The internal topics of the coordinators.
const (
	OffsetsTopic      = "__consumer_offsets"
	TransactionsTopic = "__transaction_state"
	ShareTopic        = "__share_group_state"
)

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
	return m.CreateAll(c, []catalog.CreateTopic{t}, deadline)[0]
}

// CreateAll is Create for topics with distinct names, which share their durable writes.
func (m *Topics) CreateAll(c *Request, topics []catalog.CreateTopic, deadline host.Instant) []catalog.Result {
	results := m.commit(c, topics, deadline)
	m.Await(c, results, deadline)
	return results
}

// commit adds topics to the cluster metadata.
func (m *Topics) commit(c *Request, topics []catalog.CreateTopic, deadline host.Instant) []catalog.Result {
	defer c.EndWait(c.BeginWait())
	var changes []CatalogChange
	var positions []int // of the changes in the results
	results := make([]catalog.Result, len(topics))
	registered := min(deadline, m.host.Clock.Now().Add(5*time.Second))
	for i, t := range topics {
		t.ID = m.NewID()
		m.awaitBrokers(t.Replication, registered)
		if refusal, refused := m.refuseByLimits(t); refused {
			results[i] = refusal
			continue
		}
		changes, positions = append(changes, CatalogChange{t, ToCreateTopic(t.Name)}), append(positions, i)
	}
	for i, result := range c.ChangeCatalogAll(changes, deadline) {
		results[positions[i]] = result
	}
	return results
}

// Await waits until the partitions of the successful results are usable, and updates their topics. A result stays
// successful at the deadline: the change is durable, and a retry would be told that the topic exists.
func (m *Topics) Await(c *Request, results []catalog.Result, deadline host.Instant) {
	var topics []*catalog.Topic
	for _, r := range results {
		if r.Error == wire.ErrNone {
			topics = append(topics, r.Topic)
		}
	}
	if len(topics) == 0 {
		return
	}
	defer c.EndWait(c.BeginWait())
	if !m.set.AwaitTopics(topics, deadline) && c.Now() >= deadline {
		m.host.Log.Warn("new partitions have no leader yet", "topics", len(topics), "first", topics[0].Name)
	}
	image := m.set.Catalog()
	for i, r := range results {
		if r.Error != wire.ErrNone {
			continue
		}
		if current, ok := image.TopicByID(r.Topic.ID); ok {
			results[i].Topic = current
		}
	}
}

// AutoCreate creates topics with valid, distinct names and the defaults. It succeeds for a topic that already exists.
func (m *Topics) AutoCreate(c *Request, image *catalog.Image, names []string, deadline host.Instant) []catalog.Result {
	topics := slices.Repeat([]catalog.CreateTopic{{
		Partitions:  int32(m.settings.Layers(image).Int("num.partitions")),
		Replication: m.settings.ReplicationFactor(image, "default.replication.factor", true),
		Grows:       m.settings.ReplicationGrows("default.replication.factor"),
	}}, len(names))
	for i, name := range names {
		topics[i].Name = name
		if name == catalog.SchemasTopic { // with the defaults, retention would delete the schemas
			topics[i].Partitions, topics[i].Configs = 1, catalog.SchemasTopicConfigs()
		}
	}
	results := m.commit(c, topics, deadline)
	for i, name := range names {
		if results[i].Error != wire.ErrTopicAlreadyExists {
			continue
		}
		results[i] = catalog.Result{Error: wire.ErrUnknownTopicOrPartition}
		if topic, ok := m.set.Catalog().Topic(name); ok {
			results[i] = catalog.Result{Topic: topic}
		}
	}
	m.Await(c, results, deadline)
	return results
}
