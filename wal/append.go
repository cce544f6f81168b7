package wal

import (
	"millrace/node/host"
	"millrace/partition/batch"
)

// HardState is the Raft state that a shard persists in addition to its entries.
type HardState struct {
	Term, Vote, Commit uint64
	// Settled is an index such that the external parts of all entries with Index <= Settled are durable. Recovery
	// verifies those of later entries, and drops the shard's entries from the first incomplete one onward. It is 0 if
	// the shard has not used external parts.
	Settled uint64
}

// Payload refers to the record batches that an entry carries in addition to its Data.
type Payload struct {
	// Parts, concatenated, are the bytes of the payload.
	Parts [][]byte
	// Sums optionally holds the CRC-32C of each part, so that the log need not compute it again. Sums[i] is ignored if
	// len(Parts[i]) < MinSummedPart.
	Sums []uint32
	// Holds are the reference-counted buffers that back Parts. Each owner of the payload has one reference to each.
	Holds []*host.Buffer
	// Places are the external parts of the payload, in ascending order and without overlap.
	Places []Place
}

// MinSummedPart is the minimum length of a part for which Payload.Sums is used. For a shorter part, computing the checksum is
// cheaper than combining two checksums.
const MinSummedPart = batch.MinJoinBytes

// Size is the number of payload bytes.
func (p Payload) Size() int {
	n := 0
	for _, part := range p.Parts {
		n += len(part)
	}
	return n
}

// Retain adds a reference to each buffer of the payload.
func (p Payload) Retain() {
	for _, b := range p.Holds {
		b.Retain()
	}
}

// Release drops a reference to each buffer of the payload.
func (p Payload) Release() {
	for _, b := range p.Holds {
		b.Release()
	}
}

// Entry is one raft entry of a shard.
type Entry struct {
	// Index counts from 1.
	Index, Term uint64
	// Type is Raft's entry type. The log stores it without interpreting it.
	Type uint8
	// Data is the content of the entry as Raft sees it. The log does not interpret it.
	Data []byte
	// Payload is stored with Data. In a recovered entry only Payload.Places is set; read the bytes through At.
	Payload Payload
	// At is the location to pass to Log.ReadPayload. The log sets it in recovered entries, and in the entries of an
	// Append before it calls Done.
	At Location
}

// State is a keyed record of a shard, such as the checkpoint of one partition. It stays live until its key is written
// again or deleted; compaction does not affect it.
type State struct {
	// Key is at most MaxKey bytes long.
	Key string
	// Value is stored under Key. A nil Value deletes the key; an empty non-nil one is stored.
	Value []byte
}

// Append is an atomic update of one shard: recovery finds all of it or none, except as described at HardState.Settled.
type Append struct {
	Shard uint64
	// HardState replaces the shard's hard state; nil leaves it as it is.
	HardState *HardState
	// Entries have contiguous indexes. They supersede all of the shard's entries with Index >= Entries[0].Index.
	Entries []Entry
	// State lists the keyed records to write or delete.
	State []State
	// Compact discards the shard's entries with Index <= Compact. It has no effect unless it exceeds the current
	// compaction point. If it exceeds the last index, as after a Raft snapshot, the next entry is Compact+1.
	Compact uint64
	// Cut also discards the existing entries with Index > Compact, for a Raft snapshot that replaces the whole log.
	// Compact must then exceed the current compaction point.
	Cut bool
	// Forget deletes the shard with all its records. Only Shard and Done may be set with it.
	Forget bool
	// Done is called on the writer task and must not block. A nil error means that the append is durable. After any
	// other, its durability is unknown and the node must stop. An append with only a HardState and no Done may be
	// delayed until the next group or for Options.MarkAfter, because Raft does not need a durable commit index.
	Done func(error)
}

// deferrable reports whether the append only updates the hard state and has no Done callback, so that it need not
// trigger a write.
func (a *Append) deferrable() bool {
	return a.Done == nil && a.HardState != nil &&
		len(a.Entries) == 0 && len(a.State) == 0 && a.Compact == 0 && !a.Forget
}

// release drops the references to payload buffers that Submit took.
func (a *Append) release() {
	for i := range a.Entries {
		a.Entries[i].Payload.Release()
	}
}

// RecoveredShard is the state of one shard as recovered from the log.
type RecoveredShard struct {
	ID        uint64
	HardState HardState
	// State has every key's latest record, sorted by key.
	State []State
	// Compact is the largest Compact ever appended.
	Compact uint64
	// Entries have contiguous indexes starting at Compact+1. Their payloads are not loaded; see Entry.At.
	Entries []Entry
}

// Location is the position of a record in the log. The zero value refers to no record. An entry's Location stays
// readable, even across relocation, until the entry is compacted or superseded. After that, reads may return ErrGone.
type Location struct {
	file    uint64 // file number
	offset  int64  // file offset of the record header
	data    uint32 // length of the record's data, including the place table
	payload uint32 // length of the payload, excluding external parts
	seed    uint32 // the group's seed, the initial value of the record's checksums
	pad     uint16 // length of the padding between data and payload
	table   uint32 // length of the place table; 0 if there are no external parts
	size    uint32 // length of the payload, including external parts
}

// Size is the number of payload bytes at the location.
func (l Location) Size() int { return int(l.size) }

// HasExternalParts reports whether the payload has external parts.
func (l Location) HasExternalParts() bool { return l.table > 0 }

// IsZero reports whether the location is the zero value.
func (l Location) IsZero() bool { return l == Location{} }
