package wal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"millrace/internal/base/crc"
	"millrace/node/host"
)

// Survey returns the shards that recovery would find in files, which are the contents of the .wal files. It does no
// I/O, so that the simulator can inspect a disk without changing it. It omits invalid data instead of reporting it and
// does not check external parts, so a result does not imply that Open would succeed.
func Survey(files [][]byte) []RecoveredShard {
	all := make([]*SurveyedFile, len(files))
	for i, b := range files {
		all[i] = new(SurveyedFile)
		all[i].Read(b, 0)
	}
	return new(Surveyor).Survey(all)
}

// SurveyedFile caches the parsed groups of one file for repeated surveys. The zero value is ready for Read.
type SurveyedFile struct {
	header fileHeader
	ok     bool             // the file header is valid
	groups []*surveyedGroup // in the order of their offsets
}

// surveyedGroup is a parsed group with a valid header; valid reports whether its records are intact too. It is
// immutable and does not alias the file's bytes.
type surveyedGroup struct {
	header  groupHeader
	valid   bool
	records []scannedRecord
}

// Read updates the cache from b, the whole contents of the file. b[:from] must be unchanged since the previous call;
// groups entirely within it are not parsed again.
func (f *SurveyedFile) Read(b []byte, from int64) {
	if from < headerBlock {
		f.header, f.ok = surveyHeader(b)
		f.groups, from = nil, 0
	}
	if !f.ok {
		return
	}
	// next is the offset of the first block in which a group header may have changed.
	next := max(headerBlock, roundUp(from-groupHeaderBytes+1))
	groups := make([]*surveyedGroup, 0, len(f.groups)+1)
	for _, g := range f.groups {
		if g.header.offset >= next {
			break
		}
		if g.header.offset+g.header.length > from {
			g = surveyGroup(b, g.header)
		}
		groups = append(groups, g)
	}
	for at := next; at+groupHeaderBytes <= int64(len(b)); at += host.Align {
		if h, found := parseGroupHeader(b[at:at+groupHeaderBytes], f.header, at); found {
			groups = append(groups, surveyGroup(b, h))
		}
	}
	f.groups = groups
}

// Surveyor is an incremental form of Survey. If groups were only added since the previous call, it replays only those.
type Surveyor struct {
	recovery *recovery
	applied  []*surveyedGroup // the groups replayed so far, in log order
	rejected bool             // replaying the last group in applied failed, so later ones are ignored
	groups   []*surveyedGroup
}

// Survey returns the shards that recovery would find in files. It invalidates the result of the previous call.
func (s *Surveyor) Survey(files []*SurveyedFile) []RecoveredShard {
	groups := s.orderedGroups(files)
	same := 0
	for same < min(len(groups), len(s.applied)) && groups[same] == s.applied[same] {
		same++
	}
	if s.recovery == nil || same < len(s.applied) {
		s.recovery, s.applied, s.rejected, same = newRecovery(), nil, false, 0
	}
	for _, g := range groups[same:] {
		if s.rejected || !s.recovery.follows(g.header) {
			break
		}
		s.applied = append(s.applied, g)
		s.rejected = s.recovery.add(g.header, g.records) != nil
	}
	all := make([]RecoveredShard, 0, len(s.recovery.shards))
	for _, id := range s.recovery.ids() {
		states := s.recovery.shards[id].sortedStates()
		shard := *s.recovery.shards[id] // a copy, so that mergeCopies does not alter the cached replay state
		if shard.mergeCopies(id) != nil {
			continue
		}
		all = append(all, RecoveredShard{
			ID: id, HardState: shard.record.hard, Compact: shard.record.compact,
			Entries: shard.entries, State: states,
		})
	}
	return all
}

// sortedStates returns the shard's keyed records, sorted by key.
func (s *shardRecovery) sortedStates() []State {
	if s.sorted == nil {
		s.sorted = make([]State, 0, len(s.states))
		for _, key := range slices.Sorted(maps.Keys(s.states)) {
			s.sorted = append(s.sorted, State{key, s.states[key].value})
		}
	}
	return s.sorted
}

// orderedGroups returns, in log order, each file's groups up to its first invalid or missing one. It omits files older
// than the oldest one that the last group needs.
func (s *Surveyor) orderedGroups(files []*SurveyedFile) []*surveyedGroup {
	groups := s.groups[:0]
	for _, f := range files {
		for i, g := range f.groups {
			lacksFirst := i == 0 && g.header.offset != headerBlock
			if !g.valid || lacksFirst || (i > 0 && g.header.sequence != f.groups[i-1].header.sequence+1) {
				break // like recovery, which ignores the rest of a file after a torn or missing group
			}
			groups = append(groups, g)
		}
	}
	byOrder := func(a, b *surveyedGroup) int {
		return cmp.Or(cmp.Compare(a.header.sequence, b.header.sequence), cmp.Compare(a.header.number, b.header.number),
			cmp.Compare(a.header.offset, b.header.offset))
	}
	if !slices.IsSortedFunc(groups, byOrder) {
		slices.SortFunc(groups, byOrder)
	}
	s.groups = groups
	if n := len(groups); n > 0 {
		first := groups[n-1].header.firstFile
		s.groups = slices.DeleteFunc(groups, func(g *surveyedGroup) bool { return g.header.number < first })
	}
	return s.groups
}

// surveyHeader decodes a file header, accepting any data directory ID and file number.
func surveyHeader(b []byte) (fileHeader, bool) {
	if len(b) < headerBlock {
		return fileHeader{}, false
	}
	f := fileHeader{}
	copy(f.directory[:], b[16:32])
	f, err := parseFileHeader(b[:headerBlock], "", f.directory, binary.LittleEndian.Uint64(b[40:]))
	return f, err == nil
}

// surveyGroup decodes and verifies the records of group g, including their payloads. b is the whole file.
func surveyGroup(b []byte, g groupHeader) *surveyedGroup {
	torn := &surveyedGroup{header: g}
	if g.offset+g.length > int64(len(b)) {
		return torn
	}
	seed := g.seed()
	at, end := g.offset+groupHeaderBytes, g.offset+g.length
	records := make([]scannedRecord, 0, g.records) // parseGroupHeader has bounded g.records by the group's length
	for range g.records {
		if end-at < recordHeaderBytes {
			return torn
		}
		h, sum := parseRecordHeader(b[at:])
		if h.data > MaxRecord || h.payload > MaxRecord || h.size() > end-at {
			return torn
		}
		body := b[at+recordHeaderBytes:][:h.data]
		payload := b[at+recordHeaderBytes+int64(h.data)+int64(h.pad):][:h.payload]
		if crc.Update(crc.Update(seed, b[at+4:at+recordHeaderBytes]), body) != sum ||
			crc.Update(seed, payload) != h.payloadSum {
			return torn
		}
		r := scannedRecord{recordHeader: h, body: bytes.Clone(body), at: Location{file: g.number, offset: at}}
		if !r.parseTable() {
			return torn
		}
		if h.kind == kindState {
			r.value = bytes.Clone(payload)
		}
		records = append(records, r)
		at += h.size()
	}
	if at != end {
		return torn
	}
	return &surveyedGroup{header: g, valid: true, records: records}
}
