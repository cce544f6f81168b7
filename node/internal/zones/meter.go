package zones

import (
	"millrace/internal/base/ordered"
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
)

// MaxTopics limits the topics that have counters of their own.
const MaxTopics = 10_000

// Cause is the reason for traffic.
type Cause uint8

// The causes of traffic.
const (
	// Replication is the entries that a leader sends to its followers, including retransmissions.
	Replication Cause = iota
	// Repair is snapshots, and the records that are copied to repair or reassign a replica.
	Repair
	Producers
	Consumers
	// Causes is the number of causes.
	Causes
)

// String returns the cause as a metric label.
func (c Cause) String() string {
	return [Causes]string{"replication", "repair", "producers", "consumers"}[c]
}

// Path is the way that bytes take between this broker and a peer or client.
type Path uint8

// The paths of traffic.
const (
	// UnknownZone means that the zone of the other end is not known.
	UnknownZone Path = iota
	SameZone
	CrossZone
	// Bucket means through the object store, in place of a link.
	Bucket
	// Paths is the number of paths.
	Paths
)

// String returns the path as a metric label.
func (p Path) String() string {
	return [Paths]string{"unknown", "same_zone", "cross_zone", "bucket"}[p]
}

// Bytes is the traffic of a topic.
type Bytes [Causes][Paths]int64

type counters [Causes][Paths]*host.Counter

type topicMap = ordered.Map[catalog.ID, *counters]

// Meter counts the traffic of one broker. Any task may call its methods. A nil Meter counts nothing.
type Meter struct {
	tasks host.Tasks
	zone  string
	image func() *catalog.Image
	// lock serializes the writers of topics.
	lock   tasks.Lock
	topics *host.Snapshot[topicMap]
	other  *counters
	// carried counts whole messages. overhead is by how much it has exceeded the other counters; lock guards it.
	carried  *counters
	overhead Bytes
}

// unscheduled hides the meter's atomic operations from the simulator. No decision depends on a count, so their interleavings would
// only lengthen every run.
type unscheduled struct{ host.Tasks }

func (unscheduled) Yield() {}

// NewMeter returns the meter of a broker in the given zone, or nil if that is empty. image returns the current cluster metadata.
func NewMeter(t host.Tasks, zone string, image func() *catalog.Image) *Meter {
	if zone == "" {
		return nil
	}
	t = unscheduled{t}
	return &Meter{
		tasks: t, zone: zone, image: image,
		lock: tasks.NewLock(t), topics: host.NewSnapshot(t, &topicMap{}), other: newCounters(t), carried: newCounters(t),
	}
}

func newCounters(t host.Tasks) *counters {
	c := new(counters)
	for cause := range Causes {
		for path := range Paths {
			c[cause][path] = host.NewCounter(t)
		}
	}
	return c
}

// PathToZone returns the path between this broker and a zone, which is unknown if it is empty.
func (m *Meter) PathToZone(zone string) Path {
	switch {
	case m == nil || zone == "":
		return UnknownZone
	case zone == m.zone:
		return SameZone
	}
	return CrossZone
}

// PathToClientRack returns the path to a client that names its rack. A rack that no broker has is unknown: it may be another name
// for this broker's zone.
func (m *Meter) PathToClientRack(rack string) Path {
	if m == nil || rack == "" {
		return UnknownZone
	}
	for _, b := range m.image().Brokers.All {
		if b.Rack == rack {
			return m.PathToZone(rack)
		}
	}
	return UnknownZone
}

// PathToBroker returns the path of the link between this broker and another one.
func (m *Meter) PathToBroker(node int32) Path {
	if m == nil {
		return UnknownZone
	}
	b, registered := m.image().Broker(node)
	if !registered {
		return UnknownZone
	}
	return m.PathToZone(b.Rack)
}

// Add counts bytes of a topic. The zero ID stands for bytes that belong to no topic.
func (m *Meter) Add(topic catalog.ID, cause Cause, path Path, bytes int64) {
	if m != nil && bytes > 0 {
		m.countersOf(topic)[cause][path].Add(bytes)
	}
}

// Carried counts the bytes of a connection, including those that Add counts. The cause of a link between brokers is Replication.
func (m *Meter) Carried(cause Cause, path Path, bytes int64) {
	if m != nil {
		m.carried[cause][path].Add(bytes)
	}
}

// addOverhead adds what connections have carried beyond the counted records to the last entry, which has no topic. Records
// count when they are queued, so the difference can fall for a moment, which a counter must not show.
func (m *Meter) addOverhead(all []TopicBytes, carried Bytes) {
	for path := range Bucket {
		for i := range all {
			counted := &all[i].Bytes
			carried[Replication][path] -= counted[Replication][path] + counted[Repair][path]
			carried[Producers][path] -= counted[Producers][path]
			carried[Consumers][path] -= counted[Consumers][path]
		}
		for cause := range Causes {
			m.overhead[cause][path] = max(m.overhead[cause][path], carried[cause][path])
			all[len(all)-1].Bytes[cause][path] += m.overhead[cause][path]
		}
	}
}

func (m *Meter) countersOf(topic catalog.ID) *counters {
	topics := m.topics.Load()
	if c, found := topics.Get(topic); found {
		return c
	}
	if topic == (catalog.ID{}) || topics.Len() >= MaxTopics {
		return m.other
	}
	return m.insert(topic)
}

func (m *Meter) insert(topic catalog.ID) *counters {
	c := m.other
	m.lock.Do(func() {
		topics := *m.topics.Load()
		if existing, found := topics.Get(topic); found {
			c = existing
		} else if topics.Len() < MaxTopics {
			c = newCounters(m.tasks)
			topics = topics.Set(topic, c)
			m.topics.Store(&topics)
		}
	})
	return c
}

// TopicBytes is the traffic of a topic since the broker started.
type TopicBytes struct {
	// Topic is nil for the bytes that have no counters of their own.
	Topic *catalog.Topic
	Bytes Bytes
}

// Read returns the traffic of each topic, ordered by ID, and then that of no topic. It first moves the counts of deleted topics to
// the latter, which makes room for new ones.
func (m *Meter) Read() (all []TopicBytes) {
	if m == nil {
		return nil
	}
	m.lock.Do(func() {
		image, topics := m.image(), *m.topics.Load()
		kept, carried := topics, m.carried.load()
		for id, c := range topics.All {
			if t, exists := image.TopicByID(id); exists {
				all = append(all, TopicBytes{t, c.load()})
			} else {
				kept = kept.Delete(id)
				m.other.add(c.load())
			}
		}
		m.topics.Store(&kept)
		all = append(all, TopicBytes{Bytes: m.other.load()})
		m.addOverhead(all, carried)
	})
	return all
}

func (c *counters) load() (b Bytes) {
	for cause := range Causes {
		for path := range Paths {
			b[cause][path] = c[cause][path].Load()
		}
	}
	return b
}

func (c *counters) add(b Bytes) {
	for cause := range Causes {
		for path := range Paths {
			c[cause][path].Add(b[cause][path])
		}
	}
}
