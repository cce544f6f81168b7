package partition

import (
	"fmt"
	"slices"

	"millrace/internal/base/sections"
	"millrace/partition/queue"
)

// Format versions of an encoded manifest, from feature level 2 on and at level 1. The package comment describes them.
const (
	manifestVersion         = 1
	manifestVersionLevelOne = 0
)

// Manifest is the state of a partition without its records, from which a replica can continue while it fetches them.
type Manifest struct {
	ID                        ID
	LogStart, End, LastStable int64
	// Epochs are the leader epochs, ascending.
	Epochs []EpochStart
	// Producers is the encoded table of producers.
	Producers []byte
	// Queues is the state of the partition's share groups. The owner maintains it; a Log neither sets nor reads it.
	Queues *queue.Set
	External
}

// Manifest returns the log's manifest, including unpublished appends. Only the owner calls it.
func (l *Log) Manifest() Manifest {
	m, producers := l.ManifestImage()
	m.Producers = producers.Encode(nil)
	return m
}

// ManifestImage is like Manifest, but returns the producer table separately, so that another task can encode it.
func (l *Log) ManifestImage() (Manifest, ProducersImage) {
	return Manifest{ID: l.id, LogStart: l.logStart, End: l.end, LastStable: l.lastStable(), Epochs: slices.Clone(l.epochs),
		External: l.external()}, l.producers.Image()
}

// Encode appends the manifest to b.
func (m *Manifest) Encode(b []byte) []byte {
	b = m.ID.append(append(b, manifestVersion))
	return sections.AppendSized(b, func(b []byte) []byte {
		b = sections.Append(b, sectionBounds, func(b []byte) []byte {
			return appendSigned(b, m.LogStart, m.End, m.LastStable)
		})
		if len(m.Epochs) > 0 {
			b = sections.Append(b, sectionEpochs, func(b []byte) []byte { return appendEpochs(b, m.Epochs) })
		}
		b = sections.Append(b, sectionProducers, func(b []byte) []byte { return append(b, m.Producers...) })
		if m.Queues != nil {
			b = sections.Append(b, sectionQueues, m.Queues.Encode)
		}
		return m.appendSections(b)
	})
}

// DecodeManifest reads what Encode wrote, which must be all of b.
func DecodeManifest(b []byte) (Manifest, error) {
	f := fieldsOf(b)
	var m Manifest
	version := f.Byte()
	if version > manifestVersion || f.Bad {
		return m, fmt.Errorf("decode partition manifest: unknown format version %d", version)
	}
	m.ID = f.id()
	if version == manifestVersion {
		f.sections(f.Sized(), m.section)
	} else {
		m.LogStart, m.End, m.LastStable = f.Signed(), f.Signed(), f.Signed()
		m.Epochs, m.Producers = f.epochs(), f.Sized()
	}
	valid := m.LogStart >= 0 && m.LogStart <= m.End && m.LastStable >= m.LogStart && m.LastStable <= m.End
	for i, e := range m.Epochs {
		ascending := i == 0 || (e.Start >= m.Epochs[i-1].Start && e.Epoch > m.Epochs[i-1].Epoch)
		valid = valid && e.Start <= m.End && ascending
	}
	for _, q := range m.Queues.All {
		valid = valid && q.Next <= m.End
	}
	if f.Bad || len(f.Left) != 0 || !valid {
		return Manifest{}, f.failure("partition manifest")
	}
	return m, nil
}

func (m *Manifest) section(tag uint64, f *fields) bool {
	switch tag {
	case sectionBounds:
		m.LogStart, m.End, m.LastStable = f.Signed(), f.Signed(), f.Signed()
	case sectionEpochs:
		m.Epochs = f.epochs()
	case sectionProducers:
		m.Producers = f.Bytes(len(f.Left))
	case sectionQueues:
		var err error
		if m.Queues, err = queue.DecodeSet(f.Bytes(len(f.Left))); err != nil {
			f.Fail()
		}
	default:
		return m.readSection(tag, f)
	}
	return true
}

// HasState reports whether the manifest has producers and queues. A reassignment may send
// them as a StateDiff instead.
func (m *Manifest) HasState() bool { return len(m.Producers) > 0 }

// EpochOf returns the leader epoch of an offset, -1 when it is not known.
func (m *Manifest) EpochOf(offset int64) int32 { return (&View{Epochs: m.Epochs}).EpochOf(offset) }

// Install creates a log from a manifest, without any records. Segment files that an earlier replica left in its directory
// are listed as corrupt, so that their valid batches can be salvaged instead of fetched. It does not wait for the disk.
func Install(s *Shared, found *Leftovers, m Manifest) (*Log, error) {
	if found.err != nil {
		return nil, fmt.Errorf("install partition %v: %w", m.ID, found.err)
	}
	l := newLog(s, found.dir, m.ID)
	l.end = m.End
	l.newActive()
	l.prepareDirectory(l.keepLeftovers(found, &m))
	return l, l.adoptManifest(m)
}

// Install adopts the manifest of a more advanced replica. The offsets between the old end and m.End become a hole,
// unless they are below m.LogStart or in m.Remote. It fails if the log start or end would move back.
//
// Without walRetained, the log must not be Dirty and its last checkpoint must be durable. The caller writes Record to
// the WAL and discards the earlier entries, so a crash would lose any unsynced append. With walRetained the WAL keeps
// those entries until the next checkpoint, and the log may be Dirty.
func (l *Log) Install(m Manifest, walRetained bool) error {
	switch {
	case l.dirty && !walRetained:
		return fmt.Errorf("install a manifest of %v, which has changed since its last checkpoint", l.id)
	case l.closed || l.dropped:
		return fmt.Errorf("install a manifest of %v: %w", l.id, ErrDropped)
	case m.ID != l.id || m.End < l.end || m.LogStart < l.logStart:
		return fmt.Errorf("install a manifest of %v from %d to %d, the log holds %d to %d",
			m.ID, m.LogStart, m.End, l.logStart, l.end)
	}
	if m.End > l.end {
		l.jump(m.End)
	}
	return l.adoptManifest(m)
}

// adoptManifest takes the producers, epochs, external state and log start from m. It requires l.end == m.End.
func (l *Log) adoptManifest(m Manifest) error {
	l.setExternal(m.External)
	if m.HasState() {
		producers, err := DecodeProducers(m.Producers)
		if err != nil {
			return fmt.Errorf("install a manifest of %v: %w", l.id, err)
		}
		l.producers, l.open = producers, producers.openTransactions()
	}
	l.epochs = slices.Clone(m.Epochs)
	l.dirty = true
	if err := l.SetLogStart(m.LogStart); err != nil {
		return err
	}
	l.Publish()
	return nil
}

// Record returns a checkpoint of the log directly after Install. It refers to no unsynced appends, so the caller can
// write it to the WAL without a SyncAll.
func (l *Log) Record() Checkpoint {
	image := l.describe()
	return image.whole()
}
