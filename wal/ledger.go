package wal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// ledger tracks which records are live and which files contain them. It is updated when a group is assembled, before
// the group is durable. It belongs to the writer task and does no I/O.
type ledger struct {
	shards map[uint64]*shardLedger
	ids    []uint64     // the keys of shards in ascending order, for deterministic iteration
	files  []*fileUsage // one for each unfreed file, oldest first
	// stateBytes is the encoded size of all live keyed records.
	stateBytes int64
}

// fileUsage counts the live records in one file. The file can be freed when it is the oldest and all counts are 0.
type fileUsage struct {
	number       uint64
	size         int64
	entries      int64 // number of live entries
	shardRecords int   // number of live shard records
	liveBytes    int64 // encoded size of the live entries and keyed records
	states       []stateRef
}

// stateRef identifies a keyed record written to a file. The record may have been replaced or deleted since.
type stateRef struct {
	shard  uint64
	key    string
	offset int64
}

// shardLedger is one shard's part of the ledger.
type shardLedger struct {
	id         uint64
	record     shardRecord
	recordFile uint64 // number of the file with the latest shard record; 0 if none was written yet
	dirty      bool   // the shard record must be written with the next group

	entries []Location // live entries; entries[i] has index base+i
	base    uint64     // record.compact+1 whenever there are live entries
	// origins maps the index of each live relocated entry to its original location, which callers still use to read it.
	origins map[uint64]Location
	states  map[string]Location
}

func newLedger() *ledger { return &ledger{shards: map[uint64]*shardLedger{}} }

// lastIndex returns the index of the shard's last live entry, or its compaction point if it has none.
func (s *shardLedger) lastIndex() uint64 {
	if len(s.entries) == 0 {
		return s.record.compact
	}
	return s.base + uint64(len(s.entries)) - 1
}

// shard returns the ledger of the given shard, creating it if necessary.
func (l *ledger) shard(id uint64) *shardLedger {
	s := l.shards[id]
	if s == nil {
		s = &shardLedger{id: id, states: map[string]Location{}}
		l.shards[id] = s
		at, _ := slices.BinarySearch(l.ids, id)
		l.ids = slices.Insert(l.ids, at, id)
	}
	return s
}

// addFile starts tracking a file, whose number must exceed those of all tracked files.
func (l *ledger) addFile(number uint64, size int64) {
	l.files = append(l.files, &fileUsage{number: number, size: size})
}

// liveBytes returns the encoded size of the live entries and keyed records of all files.
func (l *ledger) liveBytes() (sum int64) {
	for _, f := range l.files {
		sum += f.liveBytes
	}
	return sum
}

// usage returns the counts of the file with the given number. It panics if the ledger does not track that file.
func (l *ledger) usage(number uint64) *fileUsage {
	if tail := l.files[len(l.files)-1]; tail.number == number {
		return tail
	}
	at, found := slices.BinarySearchFunc(l.files, number, func(usage *fileUsage, n uint64) int {
		return cmp.Compare(usage.number, n)
	})
	if !found {
		panic(fmt.Sprintf("wal: file %d is not in the ledger", number))
	}
	return l.files[at]
}

// checkAppend rejects an append that recovery could not replay: one that leaves a gap in the shard's indexes, exceeds a
// size limit, or combines Forget with other changes. It does not check Raft's rules, such as the order of terms.
func (l *ledger) checkAppend(a *Append) error {
	if a.Forget && (a.HardState != nil || len(a.Entries) > 0 || len(a.State) > 0 || a.Compact > 0) {
		return fmt.Errorf("wal: shard %d: an append with Forget has other fields set", a.Shard)
	}
	for i := range a.State {
		if s := &a.State[i]; len(s.Key) > MaxKey || len(s.Value) > MaxRecord {
			return fmt.Errorf("wal: shard %d: the record of a key of %d bytes has %d bytes",
				a.Shard, len(s.Key), len(s.Value))
		}
	}
	if len(a.Entries) == 0 {
		return nil
	}
	last := a.Compact
	if s := l.shards[a.Shard]; s != nil {
		last = max(last, s.record.compact, s.lastIndex())
	}
	first := a.Entries[0].Index
	if first == 0 || first > last+1 {
		return fmt.Errorf("wal: shard %d: entry %d does not follow entry %d", a.Shard, first, last)
	}
	for i := range a.Entries {
		e := &a.Entries[i]
		if e.Index != first+uint64(i) {
			return fmt.Errorf("wal: shard %d: entry %d follows entry %d", a.Shard, e.Index, first+uint64(i)-1)
		}
		if len(e.Data) > MaxRecord || e.Payload.Size() > MaxRecord {
			return fmt.Errorf("wal: shard %d: entry %d has %d+%d bytes",
				a.Shard, e.Index, len(e.Data), e.Payload.Size())
		}
	}
	return nil
}

// setRecord applies an append's hard state and compaction point to the shard record in memory. It reports whether this
// changed s.dirty to true, in which case the caller must queue the record for writing.
func (l *ledger) setRecord(s *shardLedger, hard *HardState, compact uint64) bool {
	if hard == nil && compact <= s.record.compact && s.recordFile != 0 {
		return false
	}
	if hard != nil {
		s.record.hard = *hard
	}
	if compact > s.record.compact {
		l.dropThrough(s, compact)
		s.record.compact = compact
	}
	wasDirty := s.dirty
	s.dirty = true
	return !wasDirty
}

// discardEntries implements Append.Cut: it drops all live entries of a shard that is compacted through index, and makes
// the next shard record tell recovery to do the same.
func (l *ledger) discardEntries(s *shardLedger, index uint64) {
	l.releaseEntries(s.entries)
	s.entries = s.entries[:0]
	s.origins = nil
	s.base = index + 1
	s.record.cut = index
}

// wroteRecord notes that the latest shard record of s is now in the given file, and clears s.dirty.
func (l *ledger) wroteRecord(s *shardLedger, file uint64) {
	if s.recordFile != 0 {
		l.usage(s.recordFile).shardRecords--
	}
	s.recordFile, s.dirty = file, false
	l.usage(file).shardRecords++
}

// dropThrough drops the shard's entries with index <= compact.
func (l *ledger) dropThrough(s *shardLedger, compact uint64) {
	n := uint64(0)
	if len(s.entries) > 0 && compact >= s.base {
		n = min(compact-s.base+1, uint64(len(s.entries)))
	}
	l.releaseEntries(s.entries[:n])
	maps.DeleteFunc(s.origins, func(index uint64, _ Location) bool { return index <= compact })
	if n == uint64(len(s.entries)) {
		s.entries = s.entries[:0]
	} else {
		s.entries = s.entries[n:]
	}
	s.base = compact + 1
}

// wroteEntry adds an entry, after dropping the shard's entries with the same or a higher index. An entry at or below
// the compaction point drops those too, but does not become live itself.
func (l *ledger) wroteEntry(s *shardLedger, index uint64, at Location) {
	if len(s.entries) == 0 {
		s.base = max(index, s.record.compact+1)
	}
	if keep := max(index, s.base) - s.base; keep < uint64(len(s.entries)) {
		l.releaseEntries(s.entries[keep:])
		s.entries = s.entries[:keep]
		maps.DeleteFunc(s.origins, func(old uint64, _ Location) bool { return old >= index })
	}
	if index <= s.record.compact {
		return
	}
	s.entries = append(s.entries, at)
	usage := l.usage(at.file)
	usage.entries++
	usage.liveBytes += at.recordSize()
}

// releaseEntries subtracts entries that are no longer live from the counts of their files.
func (l *ledger) releaseEntries(entries []Location) {
	var usage *fileUsage
	for _, at := range entries {
		if usage == nil || usage.number != at.file {
			usage = l.usage(at.file)
		}
		usage.entries--
		usage.liveBytes -= at.recordSize()
	}
}

// recordSize returns the number of bytes that the record occupies in its log file.
func (l Location) recordSize() int64 {
	return recordHeader{data: l.data, pad: l.pad, payload: l.payload}.size()
}

// entryAt returns the current location of the entry with the given index, or false if that entry is not live.
func (s *shardLedger) entryAt(index uint64) (Location, bool) {
	if index < s.base || index-s.base >= uint64(len(s.entries)) {
		return Location{}, false
	}
	return s.entries[index-s.base], true
}

// movedEntry points a live entry at its relocated copy. On the first relocation it saves the original location.
func (l *ledger) movedEntry(s *shardLedger, index uint64, to Location) {
	slot := &s.entries[index-s.base]
	l.releaseEntries([]Location{*slot})
	if s.origins == nil {
		s.origins = map[uint64]Location{}
	}
	if _, movedBefore := s.origins[index]; !movedBefore {
		s.origins[index] = *slot
	}
	*slot = to
	usage := l.usage(to.file)
	usage.entries++
	usage.liveBytes += to.recordSize()
}

// relocations returns a new map from the original to the current location of every live relocated entry.
func (l *ledger) relocations() map[Location]Location {
	var all map[Location]Location
	for _, id := range l.ids {
		s := l.shards[id]
		for index, origin := range s.origins { //host:ordered copies into a map
			if all == nil {
				all = map[Location]Location{}
			}
			all[origin] = s.entries[index-s.base]
		}
	}
	return all
}

// wroteState makes the record at the given location the live one for key, replacing any earlier record.
func (l *ledger) wroteState(s *shardLedger, key string, at Location) {
	l.deleteState(s, key)
	s.states[key] = at
	usage := l.usage(at.file)
	usage.states = append(usage.states, stateRef{s.id, key, at.offset})
	l.stateBytes += at.recordSize()
	usage.liveBytes += at.recordSize()
}

// deleteState drops the live record for key, if any. A deletion record is never counted as live: files are freed oldest
// first, so the deleted value cannot outlast it and reappear in recovery.
func (l *ledger) deleteState(s *shardLedger, key string) {
	if old, ok := s.states[key]; ok {
		l.usage(old.file).liveBytes -= old.recordSize()
		l.stateBytes -= old.recordSize()
		delete(s.states, key)
	}
}

// deleteShard removes a shard and subtracts all its records from the counts of their files.
func (l *ledger) deleteShard(id uint64) {
	s := l.shards[id]
	if s == nil {
		return
	}
	l.releaseEntries(s.entries)
	for _, at := range s.states { //host:ordered the subtractions commute
		l.usage(at.file).liveBytes -= at.recordSize()
		l.stateBytes -= at.recordSize()
	}
	if s.recordFile != 0 {
		l.usage(s.recordFile).shardRecords--
	}
	delete(l.shards, id)
	at, _ := slices.BinarySearch(l.ids, id)
	l.ids = slices.Delete(l.ids, at, at+1)
}

// pinningShards returns the IDs of the shards that have live entries in a file, in ascending order.
func (l *ledger) pinningShards(number uint64) []uint64 {
	if l.usage(number).entries == 0 {
		return nil
	}
	var ids []uint64
	for _, id := range l.ids {
		if slices.ContainsFunc(l.shards[id].entries, func(at Location) bool { return at.file == number }) {
			ids = append(ids, id)
		}
	}
	return ids
}

// liveRecord identifies an entry or keyed record that was live when the relocation of its file began.
type liveRecord struct {
	shard uint64
	kind  uint8  // kindCopy for an entry, kindState for a keyed record, kindEntry from queueTruncation
	index uint64 // set only for an entry
	key   string // set only for a keyed record
	at    Location
}

// liveRecords returns a file's live keyed records, ordered by offset, followed by its live entries, ordered by shard
// and index. Shard records are omitted, because they are rewritten from memory.
func (l *ledger) liveRecords(number uint64) []liveRecord {
	usage := l.usage(number)
	var all []liveRecord
	for _, ref := range usage.states {
		if at, live := l.liveState(number, ref); live {
			all = append(all, liveRecord{shard: ref.shard, kind: kindState, key: ref.key, at: at})
		}
	}
	// Recovery lists keyed records by shard and key. Sort them by offset so that one disk read covers many.
	slices.SortFunc(all, func(x, y liveRecord) int { return cmp.Compare(x.at.offset, y.at.offset) })
	if usage.entries == 0 {
		return all
	}
	for _, id := range l.ids {
		s := l.shards[id]
		for i, at := range s.entries {
			if at.file == number {
				all = append(all, liveRecord{shard: id, kind: kindCopy, index: s.base + uint64(i), at: at})
			}
		}
	}
	return all
}

// liveState returns the location of a keyed record written to the given file, or false if it is no longer live.
func (l *ledger) liveState(file uint64, ref stateRef) (Location, bool) {
	s := l.shards[ref.shard]
	if s == nil {
		return Location{}, false
	}
	at, ok := s.states[ref.key]
	return at, ok && at.file == file && at.offset == ref.offset
}

// isLive reports whether a record returned earlier by liveRecords is still live at the same location.
func (l *ledger) isLive(m liveRecord) bool {
	s := l.shards[m.shard]
	if s == nil {
		return false
	}
	var at Location
	if m.kind == kindCopy {
		at, _ = s.entryAt(m.index)
	} else {
		at = s.states[m.key]
	}
	return at == m.at
}

// shardsWithRecordIn returns the shards whose latest shard record is in the given file.
func (l *ledger) shardsWithRecordIn(number uint64) []*shardLedger {
	var shards []*shardLedger
	for _, id := range l.ids {
		if s := l.shards[id]; s.recordFile == number {
			shards = append(shards, s)
		}
	}
	return shards
}
