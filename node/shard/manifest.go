package shard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"millrace/internal/base/sections"
	"millrace/partition"
	"millrace/wal"
)

// The versions of a snapshot's data: 1 since feature level 2, and 0 before. The package comment has the layouts.
const (
	snapshotVersion         = 1
	snapshotVersionLevelOne = 0
)

// manifest is the content of a Raft snapshot: a shard's replicated state without the partitions' batches.
type manifest struct {
	partitions []manifestPartition
	// records is the state of the Machine (the catalog).
	records []wal.State
	// members is nil unless the membership has ever changed. The snapshot's ConfState identifies the voters.
	members []Member
	lineage lineage
}

type manifestPartition struct {
	partitionMeta
	partition.Manifest
	// producers stands in for Manifest.Producers until the leader encodes the snapshot.
	producers *partition.ProducersImage
}

// size estimates the length of the encoded manifest, usually from above.
func (m *manifest) size() int {
	size := 256
	for i := range m.partitions {
		p := &m.partitions[i]
		size += 128 + 16*len(p.Epochs) + 16*len(p.Spans) + len(p.Producers) + p.Queues.Size()
		if p.producers != nil {
			size += p.producers.Size()
		}
	}
	for _, s := range m.records {
		size += len(s.Key) + len(s.Value) + 8
	}
	return size
}

// Sections of a snapshot's data.
const (
	sectionPartitions = 1
	sectionRecords    = 3
	sectionMembers    = 5 // since level 4
	sectionMoving     = 7
	sectionLineage    = 9 // since level 9
)

// encode returns the manifest as the data of a snapshot.
func (m *manifest) encode() []byte {
	moves := slices.ContainsFunc(m.partitions, func(p manifestPartition) bool { return p.hasMigration() })
	b := make([]byte, 0, m.size())
	b = sections.Append(append(b, snapshotVersion), sectionPartitions, m.appendPartitions)
	b = sections.Append(b, sectionRecords, m.appendRecords)
	if len(m.members) > 0 {
		b = sections.Append(b, sectionMembers, func(b []byte) []byte { return appendMembers(b, m.members) })
	}
	if moves {
		b = sections.Append(b, sectionMoving, m.appendMoving)
	}
	return sections.Append(b, sectionLineage, m.lineage.appendTo)
}

func (m *manifest) appendMoving(b []byte) []byte {
	moving, count := []byte(nil), 0
	for i := range m.partitions {
		if p := &m.partitions[i]; p.hasMigration() {
			moving, count = putMigration(binary.AppendUvarint(moving, uint64(i)), p.home, p.migration), count+1
		}
	}
	return append(binary.AppendUvarint(b, uint64(count)), moving...)
}

func (m *manifest) takeMoving(f *sections.Fields) {
	for range f.Count(4) {
		i := f.Unsigned()
		home, passage := takeMigration(f)
		if i >= uint64(len(m.partitions)) {
			f.Fail()
			return
		}
		m.partitions[i].home, m.partitions[i].migration = home, passage
	}
}

func (m *manifest) appendPartitions(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(m.partitions)))
	var scratch []byte
	for _, p := range m.partitions {
		if p.producers != nil {
			scratch = p.producers.Encode(scratch[:0])
			p.Producers = scratch
		}
		b = binary.AppendVarint(b, int64(p.base))
		b = sections.AppendSized(b, p.Encode)
	}
	return b
}

func (m *manifest) appendRecords(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(m.records)))
	for _, s := range m.records {
		b = binary.AppendUvarint(b, uint64(len(s.Key)))
		b = append(b, s.Key...)
		b = binary.AppendUvarint(b, uint64(len(s.Value)))
		b = append(b, s.Value...)
	}
	return b
}

// decodeManifest is the inverse of encode. Counts are checked against the input's length, so corrupt data cannot cause
// large allocations.
func decodeManifest(b []byte) (*manifest, error) {
	if len(b) == 0 || b[0] > snapshotVersion {
		return nil, fmt.Errorf("snapshot is corrupt, or was written by a newer release")
	}
	m := &manifest{}
	if b[0] == snapshotVersionLevelOne {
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
			m.members = readMembers(&f)
		case sectionMoving: // refers to partitions by position, so it must follow their section
			m.takeMoving(&f)
		case sectionLineage:
			m.lineage = readLineage(&f)
		default:
			return false
		}
		failed = errors.Join(failed, err, checkConsumed(&f))
		return true
	})
	return m, errors.Join(failed, err)
}

func (m *manifest) takePartitions(f *sections.Fields) error {
	for range f.Count(2) {
		p := manifestPartition{base: int32(f.Signed())}
		encoded := f.Sized()
		if f.Bad {
			return nil // the caller reports f.Bad
		}
		var err error
		if p.Manifest, err = partition.DecodeManifest(encoded); err != nil {
			return err
		}
		m.partitions = append(m.partitions, p)
	}
	return nil
}

func (m *manifest) takeRecords(f *sections.Fields) {
	for range f.Count(2) {
		s := wal.State{Key: string(f.Sized())}
		s.Value = f.Sized()
		m.records = append(m.records, s)
	}
}

// checkConsumed returns an error if the input was truncated or has trailing bytes.
func checkConsumed(f *sections.Fields) error {
	if !f.Whole() {
		return fmt.Errorf("snapshot is corrupt")
	}
	return nil
}
