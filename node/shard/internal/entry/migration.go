package entry

import (
	"encoding/binary"

	"millrace/internal/base/sections"
)

// Stage is the progress of a partition's migration into or out of a shard.
type Stage uint8

// The stages of a migration.
const (
	// Open partitions are owned by this shard.
	Open Stage = iota
	// Expected partitions are owned by this shard and are about to move; compaction keeps their tombstones.
	Expected
	// Sealed partitions accept no more appends. The catalog has decided, or will decide, their owner.
	Sealed
	// Incoming partitions are owned by another shard and are being copied.
	Incoming
	// Arrived partitions have everything up to the seal in their source shard, except for holes that this replica is
	// still repairing.
	Arrived
)

// Passage is the migration state of a partition. A move is one migration of it between two shards. Records of a move
// with another number are ignored.
type Passage struct {
	Stage Stage
	// Number identifies the current move or, in stage Open, the most recent one.
	Number uint64
}

// PartitionMeta is a partition's replicated state in a shard, apart from its log.
type PartitionMeta struct {
	// Base is the epoch base: leader epoch = base + term.
	Base int32
	// Home is the number of the move that brought the partition into this shard, or 0 if it was created in it. It is
	// part of the directory name.
	Home      uint64
	Migration Passage
}

// HasMigration reports whether the partition has taken part in a migration, finished or not.
func (s PartitionMeta) HasMigration() bool { return s.Home != 0 || s.Migration != Passage{} }

// leaving reports whether the partition is migrating out of this shard.
func (p Passage) leaving() bool { return p.Stage == Expected || p.Stage == Sealed }

// Arriving reports whether the partition is migrating into this shard.
func (p Passage) Arriving() bool { return p.Stage == Incoming || p.Stage == Arrived }

// AcceptsRequests reports whether the stage allows client requests.
func (p Passage) AcceptsRequests() bool { return p.Stage == Open || p.Stage == Expected }

// After returns the migration state after applying rec, or false if rec must be ignored. A leave record yields the zero
// state.
func (p Passage) After(rec *Record) (Passage, bool) {
	otherMove := rec.Number < p.Number || (p.Stage != Open && rec.Number != p.Number)
	if otherMove {
		// Move numbers only grow, and a partition takes part in one move at a time. A delayed record of an earlier
		// move must not release or drop a partition that a later one has sealed.
		return p, false
	}
	begins := p.Stage == Open && rec.Number > p.Number
	switch rec.Kind {
	case KindExpect:
		return Passage{Stage: Expected, Number: rec.Number}, begins
	case KindSeal:
		return Passage{Stage: Sealed, Number: rec.Number}, begins || p.Stage == Expected
	case KindRelease:
		return Passage{Stage: Open, Number: rec.Number}, p.leaving()
	case KindSettle:
		return Passage{Stage: Open, Number: rec.Number}, p.Stage == Arrived
	case KindLeave:
		return Passage{}, p.Stage != Open
	}
	return p, false
}

// Prepared returns the migration state after a prepare record.
func Prepared(rec *Record) Passage {
	if rec.Last {
		return Passage{Stage: Arrived, Number: rec.Number}
	}
	return Passage{Stage: Incoming, Number: rec.Number}
}

// putMigration appends the encoding of a partition's home and migration state to b.
func putMigration(b []byte, home uint64, p Passage) []byte {
	b = binary.AppendUvarint(b, home)
	b = append(b, byte(p.Stage))
	return binary.AppendUvarint(b, p.Number)
}

func takeMigration(f *sections.Fields) (home uint64, p Passage) {
	home = f.Unsigned()
	p.Stage = Stage(f.Byte())
	if p.Stage > Arrived {
		f.Fail()
	}
	p.Number = f.Unsigned()
	return home, p
}
