package commit

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"millrace/internal/table/iceberg"
)

const (
	// Every commit and every query reads all snapshots. Those beyond these limits stay only for minRetention.
	// A day with an append and a merge each minute has 2,880.
	maxSnapshots     = 3000
	maxPositionBytes = 4 << 20
	minRetention     = 5 * time.Minute

	// expiryBatch is the most snapshots that one commit removes.
	expiryBatch = 128
	// maxExpired limits the record while deletions fail. The files of older snapshots then stay in the bucket.
	maxExpired = 8 * expiryBatch
)

// expired is the value of expiredKey: the snapshots that Millrace has removed, until their files are deleted.
type expired struct {
	ManifestLists []string `json:"manifest-lists"`
	// Sequence is their highest sequence number.
	Sequence int64 `json:"sequence-number"`
}

// expired returns the record. An invalid one allows no deletion.
func (s *State) expired() (record expired) {
	if json.Unmarshal([]byte(s.Metadata.Properties[expiredKey]), &record) != nil || record.Sequence <= 0 {
		return expired{}
	}
	return record
}

// expire removes old snapshots, and records them in the same commit.
func (t *Table) expire(s *State, m Maintenance, work *Work) error {
	retention := m.Retention
	if retention < 0 || s.disabled("gc.enabled") {
		return nil
	}
	nowMs := t.env.Host.Clock.Wall().UnixMilli()
	dated := t.future.redate(s.Metadata, nowMs, t.env.Host.Clock.Now())
	due := dueSnapshots(dated, nowMs, retention, hold{t.inherited, m.Grace})
	if len(due) == 0 || !m.confirmed() {
		return nil
	}
	record := s.expired()
	var removal iceberg.RemoveSnapshots
	for _, snapshot := range due {
		removal.IDs = append(removal.IDs, snapshot.ID)
		record.ManifestLists = append(record.ManifestLists, snapshot.ManifestList)
		record.Sequence = max(record.Sequence, snapshot.SequenceNumber)
	}
	record.ManifestLists = record.ManifestLists[max(0, len(record.ManifestLists)-maxExpired):]
	c := iceberg.Commit{Updates: []iceberg.Update{removal, iceberg.SetProperties{expiredKey: jsonText(record)}}}
	for _, name := range slices.Sorted(maps.Keys(s.Metadata.Refs)) {
		if name != iceberg.Main {
			c.Requirements = append(c.Requirements, iceberg.AssertRef{Name: name, SnapshotID: s.Metadata.Refs[name].SnapshotID})
		}
	}
	if err := t.send(s, c); err != nil {
		return err
	}
	work.Expired, work.ExpiredEarly = len(due), nowMs-due[0].TimestampMs < retention.Milliseconds()
	return nil
}

// dueSnapshots returns the oldest snapshots to expire. Age counts from the next commit, because queries start on a
// snapshot for as long as it is the head. To share the cost of collect, none is due until there is a full batch, or one
// has exceeded the retention by a tenth.
func dueSnapshots(m *iceberg.Metadata, nowMs int64, retention time.Duration, held hold) (due []iceberg.Snapshot) {
	newestFirst := slices.Clone(m.Snapshots)
	slices.SortFunc(newestFirst, func(a, b iceberg.Snapshot) int { return cmp.Compare(b.SequenceNumber, a.SequenceNumber) })
	keep := protected(m, nowMs)
	overdue, positionBytes := false, 0
	for i := 1; i < len(newestFirst); i++ {
		snapshot, limit := newestFirst[i], retention.Milliseconds()
		positionBytes += len(snapshot.Summary[OffsetsKey])
		if i >= maxSnapshots || positionBytes > maxPositionBytes {
			limit = min(limit, minRetention.Milliseconds())
		}
		age := nowMs - newestFirst[i-1].TimestampMs
		excessive := i >= heldFactor*maxSnapshots || positionBytes > heldFactor*maxPositionBytes
		if held.keeps(snapshot, time.Duration(age-limit)*time.Millisecond, excessive) {
			continue
		}
		if age >= limit && !keep[snapshot.ID] {
			due = append(due, snapshot)
			overdue = overdue || age >= retention.Milliseconds()*11/10
		}
	}
	if !overdue && len(due) < expiryBatch {
		return nil
	}
	return due[max(0, len(due)-expiryBatch):]
}

// protected returns the snapshots of tags and branches, with the history that their settings ask for.
func protected(m *iceberg.Metadata, nowMs int64) map[int64]bool {
	keep := map[int64]bool{}
	tableMin, _ := strconv.Atoi(m.Properties["history.expire.min-snapshots-to-keep"])
	tableAge, _ := strconv.ParseInt(m.Properties["history.expire.max-snapshot-age-ms"], 10, 64)
	for _, name := range slices.Sorted(maps.Keys(m.Refs)) {
		ref := m.Refs[name]
		ref.MaxSnapshotAgeMs = cmp.Or(ref.MaxSnapshotAgeMs, tableAge)
		keep[ref.SnapshotID] = true
		count := cmp.Or(ref.MinSnapshotsToKeep, tableMin)
		if ref.Type == iceberg.Tag || (count <= 1 && ref.MaxSnapshotAgeMs == 0) {
			continue
		}
		for i, s := range m.Ancestors(ref.SnapshotID) {
			if i < count || nowMs-s.TimestampMs < ref.MaxSnapshotAgeMs {
				keep[s.ID] = true
			}
		}
	}
	return keep
}
