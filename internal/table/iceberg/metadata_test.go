package iceberg

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
)

// sampleDefinition has every type, with ids that a catalog renumbers.
func sampleDefinition() Definition {
	timestamp := Field{ID: 300, Name: "ts", Required: true, Type: Type{Kind: TimestampTZ}, Doc: `a "time"`}
	all := Type{Kind: Struct}
	for k := Boolean; k <= Binary; k++ {
		all.Fields = append(all.Fields, Field{ID: 100 + int(k), Name: k.String(), Type: Type{Kind: k}})
	}
	all.Fields[Decimal-1].Type = Type{Kind: Decimal, Precision: 20, Scale: 2}
	all.Fields[Fixed-1].Type.Length = 3
	list := Type{Kind: List, Fields: []Field{{ID: 200, Name: "element", Required: true, Type: all}}}
	nested := Type{Kind: Map, Fields: []Field{{ID: 201, Name: "key", Required: true, Type: Type{Kind: String}}, {ID: 202, Name: "value", Type: list}}}
	return Definition{Location: "memory://t", Schema: Schema{Fields: []Field{{ID: 203, Name: "nested", Type: nested}, timestamp}}, Spec: TimeSpec(timestamp, Day)}
}

func appendSnapshot(m *Metadata, id int64) []Update {
	return []Update{AddSnapshot{Snapshot{
		ID: id, ParentID: m.CurrentSnapshotID, SequenceNumber: m.LastSequenceNumber + 1, TimestampMs: m.LastUpdatedMs,
		ManifestList: "memory://t/list.avro", Summary: map[string]string{"operation": "append"}, SchemaID: m.CurrentSchemaID,
	}}, m.SetHead(id)}
}

// sampleHistory uses every requirement and update.
func sampleHistory(m *Metadata, send func(*Metadata, Commit) *Metadata) *Metadata {
	commit := func(updates ...Update) {
		m = send(m, Commit{Updates: updates, Requirements: []Requirement{
			AssertUUID{m.UUID}, AssertRef{Main, m.CurrentSnapshotID}, AssertSchemaID{m.CurrentSchemaID},
			AssertLastColumnID{m.LastColumnID}, AssertSpecID{m.DefaultSpecID}, AssertLastPartitionID{m.LastPartitionID},
		}})
	}
	commit(append(appendSnapshot(m, 11), SetProperties{"kept": "1", "removed": "2"})...)
	commit(SetRef{Main, Ref{SnapshotID: 11, MinSnapshotsToKeep: 2, MaxSnapshotAgeMs: 3}}, SetRef{"audit", Ref{SnapshotID: 11, Type: Tag, MaxRefAgeMs: 4}})
	wider := Schema{Fields: append(slices.Clone(m.CurrentSchema().Fields), Field{ID: m.LastColumnID + 1, Name: "added", Type: Type{Kind: Int}})}
	timestamp, _ := wider.Column("ts")
	commit(AddSchema{Schema: wider}, SetCurrentSchema{LastAdded}, AddSpec{m.TimeSpec(timestamp, Hour)}, SetDefaultSpec{LastAdded})
	for _, id := range []int64{12, 13, 14, 15} {
		commit(appendSnapshot(m, id)...)
	}
	commit(m.SetHead(14), SetRef{"expired", Ref{SnapshotID: 12}}, SetRef{"dropped", Ref{SnapshotID: 15}})
	commit(RemoveSnapshots{[]int64{12, 13}}, RemoveRef{"dropped"}, RemoveProperties{"removed"})
	daily := m.TimeSpec(timestamp, Day)
	commit(AddSchema{Schema: wider}, AddSpec{daily}, SetDefaultSpec{daily.ID})
	commit(appendSnapshot(m, 1<<62+1)...)
	return m
}

func toJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	noError(t, err)
	return string(text)
}

func sampleMetadata(t *testing.T) (m *Metadata, requests string) {
	m, err := NewMetadata(sampleDefinition(), "uuid", 1000)
	noError(t, err)
	m = sampleHistory(m, func(m *Metadata, c Commit) *Metadata {
		before := toJSON(t, m)
		requests += toJSON(t, c) + "\n"
		next, err := m.Apply(c, 900)
		noError(t, err)
		equal(t, "the old metadata after Apply", toJSON(t, m), before)
		return next
	})
	return m, requests
}

func TestMetadataRoundTrip(t *testing.T) {
	m, _ := sampleMetadata(t)
	read, err := ParseMetadata([]byte(toJSON(t, m)))
	noError(t, err)
	equal(t, "metadata", read, m)
	equal(t, "the time after the clock went back", m.LastUpdatedMs, 1000)
	equal(t, "ancestors", m.Ancestors(m.CurrentSnapshotID), []Snapshot{m.Snapshots[3], m.Snapshots[1]})
}

func TestRefusedCommits(t *testing.T) {
	m, _ := sampleMetadata(t)
	for _, r := range []Requirement{
		AssertUUID{"other"}, AssertRef{Main, 0}, AssertRef{Main, 14}, AssertRef{"dropped", 15},
		AssertSchemaID{0}, AssertLastColumnID{1}, AssertSpecID{1}, AssertLastPartitionID{1000},
	} {
		if _, err := m.Apply(Commit{Requirements: []Requirement{r}}, 0); !errors.Is(err, ErrConflict) {
			t.Errorf("%#v: got %v, want a conflict", r, err)
		}
	}
	for _, c := range []struct {
		update Update
		want   string
	}{
		{appendSnapshot(m, 14)[0], "snapshot 14 exists"},
		{appendSnapshot(&Metadata{}, 20)[0], "sequence number 1"},
		{m.SetHead(12), "unknown snapshot"},
		{SetCurrentSchema{LastAdded}, "schema -1 does not exist"},
		{SetDefaultSpec{5}, "spec 5 does not exist"},
		{AddSchema{Schema: Schema{Fields: []Field{{ID: 1, Name: "a"}, {ID: 1, Name: "b"}}}}, "repeats"},
	} {
		_, err := m.Apply(Commit{Updates: []Update{c.update}}, 0)
		wantError(t, err, c.want)
	}
}

func TestInvalidMetadata(t *testing.T) {
	m, _ := sampleMetadata(t)
	deep := strings.Repeat(`{"type":"list","element-id":1,"element":`, 200) + `"int"` + strings.Repeat("}", 200)
	for _, c := range []struct{ old, new, want string }{
		{`"format-version":2`, `"format-version":3`, "only version 2"},
		{`"type":"uuid"`, `"type":"variant"`, `unsupported type "variant"`},
		{`"type":"uuid"`, `"type":{"type":[]}`, "is not a name"},
		{`"type":"uuid"`, `"type":` + deep, "nested more than"},
		{`decimal(20`, `decimal(39`, "unsupported type"},
		{`"key-id"`, `"other"`, "no valid id"},
		{`"snapshots"`, `"other"`, "does not exist"},
		{`"current-snapshot-id"`, `"other"`, "but main is at"},
	} {
		_, err := ParseMetadata([]byte(strings.Replace(toJSON(t, m), c.old, c.new, 1)))
		wantError(t, err, c.want)
	}
}

func TestPartitionOf(t *testing.T) {
	const day = 86400e6
	for _, c := range [][3]int64{{0, 0, 0}, {-1, -1, -1}, {-day, -1, -24}, {day - 1, 0, 23}, {day, 1, 24}} {
		equal(t, "time, day and hour", [3]int64{c[0], int64(PartitionOf(Day, c[0])), int64(PartitionOf(Hour, c[0]))}, c)
	}
}
