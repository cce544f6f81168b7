package shard

import (
	"bytes"
	"slices"

	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/wal"
)

// Survey describes one partition as a node's WAL records it. It is for inspecting a disk without modifying it.
type Survey struct {
	Shard     uint64
	Partition partition.ID
	HardState wal.HardState
	// Start and End are the checkpoint's offset range, which is stored in segments. For a migrated partition without a
	// checkpoint, Start is the source's log start. Applied is the WAL's compaction point; the checkpoint includes all
	// entries up to it.
	Start, End int64
	Applied    uint64
	// Epochs are the leader epochs up to the checkpoint.
	Epochs []partition.EpochStart
	// EpochBase is the partition's leader epoch minus the shard's term.
	EpochBase int32
	// Passage is the migration state after all logged entries. Directory is the partition's directory below
	// PartitionsDir.
	Passage   Passage
	Directory string
	// Fence is the number passed to Shard.PromiseFence, or 0. A fenced shard serves no partitions.
	Fence uint64
	// Batches lists the partition's batches in the WAL after the checkpoint, in log order.
	Batches []SurveyBatch
	// Copies lists the offset ranges that were migrated or imported by entries after the checkpoint.
	Copies []SurveyCopy
}

// SurveyBatch is a batch in an entry.
type SurveyBatch struct {
	Index, Term uint64
	Base        int64
	Count       int32
	CRC         uint32
	// Places lists the staged ranges of the entry's payload that overlap this batch.
	Places []wal.Place
}

// SurveyOf describes every partition in the result of wal.Survey. It skips records that cannot be decoded.
func SurveyOf(shards []wal.RecoveredShard) []Survey {
	var all []Survey
	for _, s := range new(Surveyor).Survey(shards) {
		all = append(all, *s)
	}
	return all
}

// Surveyor is an incremental SurveyOf, for inspecting the same log repeatedly.
type Surveyor struct{ shards map[uint64]*shardSurvey }

// shardSurvey caches a shard's WAL contents and results from the previous call of Surveyor.Survey.
type shardSurvey struct {
	compact uint64
	states  []wal.State
	entries []wal.Entry
	fence   uint64
	surveys []*Survey
}

// Survey is like SurveyOf. If a shard has only gained entries or changed its hard state since the last call, its
// previous results are updated in place and returned again.
func (x *Surveyor) Survey(shards []wal.RecoveredShard) []*Survey {
	var all []*Survey
	known := make(map[uint64]*shardSurvey, len(shards))
	for _, s := range shards {
		k := x.shards[s.ID]
		if k == nil || !k.continues(s) {
			k = surveyStates(s)
		}
		for _, e := range s.Entries[len(k.entries):] {
			k.entries = append(k.entries, e)
			k.add(s, e)
		}
		for _, one := range k.surveys {
			one.HardState = s.HardState
		}
		known[s.ID], all = k, append(all, k.surveys...)
	}
	x.shards = known
	return all
}

// continues reports whether s has the cached checkpoint, and the cached entries are a prefix of its entries.
func (k *shardSurvey) continues(s wal.RecoveredShard) bool {
	if s.Compact != k.compact || len(s.Entries) < len(k.entries) ||
		!slices.EqualFunc(k.states, s.State, func(a, b wal.State) bool {
			return a.Key == b.Key && bytes.Equal(a.Value, b.Value)
		}) {
		return false
	}
	for i := range k.entries {
		if a, b := &k.entries[i], &s.Entries[i]; a.Index != b.Index || a.Term != b.Term || !bytes.Equal(a.Data, b.Data) {
			return false
		}
	}
	return true
}

// surveyStates starts a shard's survey from its partitions' state records, skipping those that cannot be decoded.
func surveyStates(s wal.RecoveredShard) *shardSurvey {
	k := &shardSurvey{compact: s.Compact, states: slices.Clone(s.State), fence: stateOf(s).fence}
	for _, state := range s.State {
		if !entry.IsPartitionRecord(state) {
			continue
		}
		if r, err := entry.DecodePartition(state, s.State); err == nil {
			k.surveys = append(k.surveys, &Survey{
				Shard: s.ID, Partition: r.ID, Start: r.LogStart, End: r.End, Applied: s.Compact, EpochBase: r.Base,
				Passage:   r.Migration,
				Directory: entry.DirectoryName(r.ID.String(), r.Home), Fence: k.fence, Epochs: r.Epochs,
			})
		}
	}
	return k
}

// stateOf returns a recovered shard's state record, as far as it can be decoded.
func stateOf(s wal.RecoveredShard) shardState {
	i := slices.IndexFunc(s.State, func(state wal.State) bool { return state.Key == stateShard })
	if i < 0 {
		return shardState{}
	}
	state, _ := decodeShard(s.State[i].Value)
	return state
}

// HasDiverged reports whether a recovered replica has retired because it is from another history.
func HasDiverged(s wal.RecoveredShard) bool { return stateOf(s).cause() == Diverged }

// add updates the surveys with an entry's batch, adopt, drop, migration and import records. It stops at a record that
// cannot be decoded.
func (k *shardSurvey) add(s wal.RecoveredShard, e wal.Entry) {
	records, err := entry.Read(e.Data)
	if err != nil {
		return
	}
	at := 0
	for r := (entry.Record{}); ; {
		if more, err := records.Next(&r); err != nil || !more {
			return
		}
		from := at
		if r.HasPayload() {
			at += r.Bytes
		}
		surveyed := r.Kind == entry.KindBatch || r.Kind == entry.KindAdopt || r.Kind == entry.KindDrop || r.HasHead()
		if !surveyed || r.Kind == entry.KindQueue {
			continue
		}
		i := slices.IndexFunc(k.surveys, func(x *Survey) bool { return x.Partition == r.Partition })
		switch {
		case r.HasHead():
			k.addMigration(s, i, &r)
			continue
		case r.Kind == entry.KindDrop && i >= 0:
			k.surveys = slices.Delete(k.surveys, i, i+1)
			continue
		case r.Kind == entry.KindDrop:
			continue
		case i < 0:
			i = len(k.surveys)
			k.surveys = append(k.surveys, &Survey{
				Shard: s.ID, Partition: r.Partition, EpochBase: r.EpochBase(e.Term), Directory: r.Partition.String(),
				Fence: k.fence,
			})
		}
		if x := k.surveys[i]; r.Kind == entry.KindBatch && r.BaseOffset >= x.End {
			x.Batches = append(x.Batches,
				SurveyBatch{e.Index, e.Term, r.BaseOffset, r.Count, r.CRC, overlapping(e.Payload.Places, from, at)})
		}
	}
}

// overlapping returns the places that overlap the payload range [from, to).
func overlapping(places []wal.Place, from, to int) (some []wal.Place) {
	for _, p := range places {
		if p.From < to && p.To > from {
			some = append(some, p)
		}
	}
	return some
}
