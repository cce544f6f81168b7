package entry

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"millrace/internal/base/sections"
	"millrace/partition"
	"millrace/wal"
)

// The versions of a snapshot's data. Only the first is written. The package comment has the layouts.
const (
	snapshotVersion         = 1
	snapshotWithoutSections = 0
)

// Snapshot is the content of a Raft snapshot: a shard's replicated state without the partitions' batches.
type Snapshot struct {
	Partitions []SnapshotPartition
	// Records is the state of the catalog.
	Records []wal.State
	// Members and Lineage belong to package shard, which encodes them. Members is nil unless the membership has ever
	// changed.
	Members, Lineage []byte
}

// SnapshotPartition is one partition in a Snapshot.
type SnapshotPartition struct {
	PartitionMeta
	partition.Manifest
	// Image stands in for Manifest.Producers until the leader encodes the snapshot.
	Image *partition.ProducersImage
}

// Size estimates the length of the encoded snapshot, usually from above.
func (m *Snapshot) Size() int {
	size := 256
	for i := range m.Partitions {
		p := &m.Partitions[i]
		size += 128 + 16*len(p.Epochs) + 16*len(p.Spans) + len(p.Producers) + p.Queues.Size()
		if p.Image != nil {
			size += p.Image.Size()
		}
	}
	for _, s := range m.Records {
		size += len(s.Key) + len(s.Value) + 8
	}
	return size
}

// Sections of a snapshot's data.
const (
	sectionPartitions = 1
	sectionRecords    = 3
	sectionMembers    = 5
	sectionMoving     = 7
	sectionLineage    = 9
)

// Encode returns the data of the Raft snapshot.
func (m *Snapshot) Encode() []byte {
	moves := slices.ContainsFunc(m.Partitions, func(p SnapshotPartition) bool { return p.HasMigration() })
	b := make([]byte, 0, m.Size())
	b = sections.Append(append(b, snapshotVersion), sectionPartitions, m.appendPartitions)
	b = sections.Append(b, sectionRecords, m.appendRecords)
	if m.Members != nil {
		b = sections.Append(b, sectionMembers, func(b []byte) []byte { return append(b, m.Members...) })
	}
	if moves {
		b = sections.Append(b, sectionMoving, m.appendMoving)
	}
	return sections.Append(b, sectionLineage, func(b []byte) []byte { return append(b, m.Lineage...) })
}

func (m *Snapshot) appendMoving(b []byte) []byte {
	moving, count := []byte(nil), 0
	for i := range m.Partitions {
		if p := &m.Partitions[i]; p.HasMigration() {
			moving, count = putMigration(binary.AppendUvarint(moving, uint64(i)), p.Home, p.Migration), count+1
		}
	}
	return append(binary.AppendUvarint(b, uint64(count)), moving...)
}

func (m *Snapshot) takeMoving(f *sections.Fields) {
	for range f.Count(4) {
		i := f.Unsigned()
		home, passage := takeMigration(f)
		if i >= uint64(len(m.Partitions)) {
			f.Fail()
			return
		}
		m.Partitions[i].Home, m.Partitions[i].Migration = home, passage
	}
}

func (m *Snapshot) appendPartitions(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(m.Partitions)))
	var scratch []byte
	for _, p := range m.Partitions {
		if p.Image != nil {
			scratch = p.Image.Encode(scratch[:0])
			p.Producers = scratch
		}
		b = binary.AppendVarint(b, int64(p.Base))
		b = sections.AppendSized(b, p.Encode)
	}
	return b
}

func (m *Snapshot) appendRecords(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(m.Records)))
	for _, s := range m.Records {
		b = binary.AppendUvarint(b, uint64(len(s.Key)))
		b = append(b, s.Key...)
		b = binary.AppendUvarint(b, uint64(len(s.Value)))
		b = append(b, s.Value...)
	}
	return b
}

// DecodeSnapshot is the inverse of Encode. Counts are checked against the input's length, so corrupt data cannot cause
// large allocations.
func DecodeSnapshot(b []byte) (*Snapshot, error) {
	if len(b) == 0 || b[0] > snapshotVersion {
		return nil, fmt.Errorf("snapshot is corrupt, or was written by a newer release")
	}
	m := &Snapshot{}
	if b[0] == snapshotWithoutSections {
		f := sections.Fields{Left: b[1:]}
		err := m.takePartitions(&f)
		m.takeRecords(&f)
		return m, errors.Join(err, checkConsumed(&f))
	}
	var failed error
	err := sections.Read(b[1:], func(tag uint64, body []byte) bool {
		f := sections.Fields{Left: body}
		var err error
		switch tag {
		case sectionPartitions:
			err = m.takePartitions(&f)
		case sectionRecords:
			m.takeRecords(&f)
		case sectionMembers:
			m.Members = f.Bytes(len(body))
		case sectionMoving: // refers to partitions by position, so it must follow their section
			m.takeMoving(&f)
		case sectionLineage:
			m.Lineage = f.Bytes(len(body))
		default:
			return false
		}
		failed = errors.Join(failed, err, checkConsumed(&f))
		return true
	})
	return m, errors.Join(failed, err)
}

func (m *Snapshot) takePartitions(f *sections.Fields) error {
	for range f.Count(2) {
		p := SnapshotPartition{Base: int32(f.Signed())}
		encoded := f.Sized()
		if f.Bad {
			return nil // the caller reports f.Bad
		}
		var err error
		if p.Manifest, err = partition.DecodeManifest(encoded); err != nil {
			return err
		}
		m.Partitions = append(m.Partitions, p)
	}
	return nil
}

func (m *Snapshot) takeRecords(f *sections.Fields) {
	for range f.Count(2) {
		s := wal.State{Key: string(f.Sized())}
		s.Value = f.Sized()
		m.Records = append(m.Records, s)
	}
}

// checkConsumed returns an error if the input was truncated or has trailing bytes.
func checkConsumed(f *sections.Fields) error {
	if !f.Whole() {
		return fmt.Errorf("snapshot is corrupt")
	}
	return nil
}
