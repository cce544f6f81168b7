package store

import (
	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/wal"
)

// metadata is the state machine (shard.Machine) of shard 0. It applies commands to the catalog.
type metadata struct {
	image     *catalog.Image // includes every applied command, published or not
	captured  *catalog.Image // as of the last checkpoint
	published *host.Snapshot[catalog.Image]
	local     *host.Snapshot[catalog.LocalTopics] // the last result of Set.LocalTopics
	rescues   *host.Snapshot[catalog.Rescues]     // the cache of Set.IntendedReplicas
	former    *host.Snapshot[formerTopics]
	changes   *host.Watchers
	knows     level.Level // the highest feature level that this release supports
}

// newMetadata restores the catalog from the state of shard 0.
func newMetadata(tasks host.Tasks, state []wal.State, knows level.Level) (*metadata, error) {
	image, err := datadir.RestoreCatalog(state, knows)
	if err != nil {
		return nil, err
	}
	return &metadata{
		image: image, captured: image, local: host.NewSnapshot(tasks, &catalog.LocalTopics{}),
		published: host.NewSnapshot(tasks, image), changes: host.NewWatchers(tasks), knows: knows,
		former: host.NewSnapshot(tasks, &formerTopics{}), rescues: host.NewSnapshot[catalog.Rescues](tasks, nil),
	}, nil
}

// LocalTopics returns the topics of an image that have a replica on this node. It costs by the changes since the last
// call. Any task may call it: a lost update only repeats some work.
func (s *Set) LocalTopics(image *catalog.Image) catalog.LocalTopics {
	cached := s.metadata.local.Load()
	local := cached.At(image, s.o.Node)
	if local != *cached {
		s.metadata.local.Store(&local)
	}
	return local
}

// Records implements shard.Machine.
func (m *metadata) Records() []wal.State { return m.Image()() }

// Image implements shard.Imager.
func (m *metadata) Image() func() []wal.State {
	image := m.image
	return func() []wal.State { return datadir.CatalogStates(catalog.Records(catalog.Empty(), image)) }
}

// Install implements shard.Machine.
func (m *metadata) Install(state []wal.State) ([]wal.State, error) {
	image, err := datadir.RestoreCatalog(state, m.knows)
	if err != nil {
		return nil, err
	}
	m.noteFormerTopics(m.image, image)
	m.image = image
	return m.Capture(), nil
}

// Apply implements shard.Machine.
func (m *metadata) Apply(index uint64, _ int64, command []byte) (any, error) {
	c, err := catalog.DecodeCommand(command, m.knows)
	if err != nil {
		return nil, err
	}
	next, result := catalog.Apply(m.image, index, c)
	m.noteFormerTopics(m.image, next)
	m.image = next
	return result, nil
}

// Publish implements shard.Machine.
func (m *metadata) Publish() {
	if m.published.Load() != m.image {
		m.published.Store(m.image)
		m.changes.Wake()
	}
}

// Frees implements shard.Machine: it reports whether a command is allowed on a nearly full disk. Only the creation of
// topics and partitions is not, because a node must still be able to register, and an operator to shorten retention.
// With internal, internal topics may be created too.
func (m *metadata) Frees(command []byte, internal bool) bool {
	c, err := catalog.DecodeCommand(command, m.knows)
	if err != nil {
		return false
	}
	if checked, ok := c.(catalog.Checked); ok {
		c = checked.Command
	}
	if limited, ok := c.(catalog.WithinLimits); ok {
		c = limited.Command
	}
	switch c := c.(type) {
	case catalog.CreateTopic:
		return internal && catalog.IsInternal(c.Name)
	case catalog.CreateTopicOnce:
		return internal && catalog.IsInternal(c.Name)
	case catalog.CreatePartitions:
		return false
	}
	return true
}

// Capture implements shard.Machine.
func (m *metadata) Capture() []wal.State {
	state := datadir.CatalogStates(catalog.Records(m.captured, m.image))
	m.captured = m.image
	return state
}
