package shard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"millrace/node/level"
	"millrace/node/sections"
	"millrace/partition"
	"millrace/wal"
)

// The formats of a snapshot's data, drawn in the package comment: since level 2, and before.
const (
	snapshotVersion = 1
	snapshotOfOne   = 0
)

// manifest is a shard without the records of its partitions: what a raft snapshot carries.
type manifest struct {
	partitions []manifestPartition
	// records are the Machine's.
	records []wal.State
	// members are all members, when they have changed; the snapshot's ConfState says which vote.
	members []Member
}

type manifestPartition struct {
	standing
	partition.Manifest
	// producers stands in for Manifest.Producers until the leader encodes the snapshot.
	producers *partition.ProducersImage
}

// size is about the length of the encoded manifest, and seldom less.
func (m *manifest) size() int {
	size := 256
	for i := range m.partitions {
		p := &m.partitions[i]
		if size += 128 + 16*len(p.Epochs) + len(p.Producers) + p.Queues.Size(); p.producers != nil {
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
)

// encode writes the manifest as a cluster of some level has it. Changed members and moves prove that the cluster has their level, though
// this node's directory may not repeat it yet.
func (m *manifest) encode(at level.Level) []byte {
	partitions := func(b []byte) []byte { return m.appendPartitions(b, at) }
	moves := slices.ContainsFunc(m.partitions, func(p manifestPartition) bool { return p.moves() })
	b := make([]byte, 0, m.size())
	if at < level.Two && len(m.members) == 0 && !moves {
		return m.appendRecords(partitions(append(b, snapshotOfOne)))
	}
	b = sections.Append(append(b, snapshotVersion), sectionPartitions, partitions)
	b = sections.Append(b, sectionRecords, m.appendRecords)
	if len(m.members) > 0 {
		b = sections.Append(b, sectionMembers, func(b []byte) []byte { return appendMembers(b, m.members) })
	}
	if moves {
		b = sections.Append(b, sectionMoving, m.appendMoving)
	}
	return b
}

func (m *manifest) appendMoving(b []byte) []byte {
	moving, count := []byte(nil), 0
	for i := range m.partitions {
		if p := &m.partitions[i]; p.moves() {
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

func (m *manifest) appendPartitions(b []byte, at level.Level) []byte {
	b = binary.AppendUvarint(b, uint64(len(m.partitions)))
	var scratch []byte
	for _, p := range m.partitions {
		if p.producers != nil {
			scratch = p.producers.Encode(scratch[:0])
			p.Producers = scratch
		}
		b = binary.AppendVarint(b, int64(p.base))
		b = sections.AppendSized(b, func(b []byte) []byte { return p.Encode(b, at) })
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

// decodeManifest reads what encode wrote; it takes memory only for what is there.
func decodeManifest(b []byte, knows level.Level) (*manifest, error) {
	if len(b) == 0 || b[0] > snapshotVersion || b[0] > snapshotOfOne && knows < level.Two {
		return nil, fmt.Errorf("snapshot is corrupt, or was written by a newer release")
	}
	m := &manifest{}
	if b[0] == snapshotOfOne {
		f := sections.Fields{Left: b[1:]}
		err := m.takePartitions(&f)
		m.takeRecords(&f)
		return m, errors.Join(err, damaged(&f))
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
		case sectionMoving: // behind the partitions
			m.takeMoving(&f)
		default:
			return false
		}
		failed = errors.Join(failed, err, damaged(&f))
		return true
	})
	return m, errors.Join(failed, err)
}

func (m *manifest) takePartitions(f *sections.Fields) error {
	for range f.Count(2) {
		p := manifestPartition{standing: standing{base: int32(f.Signed())}}
		encoded := f.Sized()
		if f.Bad {
			return nil // damaged says so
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

// damaged returns an error unless all was there and nothing is left.
func damaged(f *sections.Fields) error {
	if !f.Whole() {
		return fmt.Errorf("snapshot is corrupt")
	}
	return nil
}
