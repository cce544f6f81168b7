package trial

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/avromanifest"
	"millrace/internal/table/tabledata"
	"millrace/sim/internal/checks"
)

const offsetsProperty = "millrace.offsets"

// tablePosition is the value of offsetsProperty.
type tablePosition struct {
	Snapshot int64 `json:"snapshot-id"`
	Next     []int64
}

func (p tablePosition) next(partition int64) int64 {
	if partition >= int64(len(p.Next)) {
		return 0
	}
	return p.Next[partition]
}

type tableGap struct{ Partition, From, To int64 }

// tableSnapshot is what a query of a table returned at some time.
type tableSnapshot struct {
	iceberg.Snapshot
	position tablePosition
	gaps     []tableGap
	// lacksColumns is set if a rollback has brought back rows whose columns a rebuild had dropped. The table must pause.
	lacksColumns bool
	// rows are sorted by partition and offset.
	rows []*tableRow
}

func compareRows(a, b *tableRow) int {
	return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.offset, b.offset))
}

// between returns a partition's rows with from <= offset < to.
func (s *tableSnapshot) between(partition, from, to int64) []*tableRow {
	first, _ := slices.BinarySearchFunc(s.rows, &tableRow{partition: partition, offset: from}, compareRows)
	end, _ := slices.BinarySearchFunc(s.rows, &tableRow{partition: partition, offset: to}, compareRows)
	return s.rows[first:max(first, end)]
}

// inGap reports whether an offset is in the range of a recorded gap.
func (s *tableSnapshot) inGap(partition, offset int64) bool {
	covers := func(g tableGap) bool { return g.Partition == partition && g.From <= offset && offset < g.To }
	return slices.ContainsFunc(s.gaps, covers)
}

// observe checks the tables that have changed. It does not yield, and runs before every change of the bucket or the
// external catalog.
func (w *icebergTables) observe() {
	if w.finished {
		return
	}
	for _, table := range w.tables {
		current, err := w.load(table)
		if err == nil && current.MetadataLocation != table.current.MetadataLocation {
			table.current = current
			err = w.checkVersion(table)
		}
		if err != nil {
			w.t.violate(checks.I1, "table %s: %w", table.id.Name, err)
		}
	}
}

// load returns the current version of a table, which is zero until the table is created.
func (w *icebergTables) load(table *icebergTable) (iceberg.Table, error) {
	if w.plan.External {
		current, _ := w.storage.catalog.Load(table.id, 0)
		return current, nil
	}
	var pointer struct{ Location string }
	if image := w.t.oracle.shards.newest(); image != nil {
		image.Document("tables/pointer/"+table.id.Name, &pointer)
	}
	// A rebuild can remove the pointer before it creates another table.
	if pointer.Location == "" || pointer.Location == table.current.MetadataLocation {
		return table.current, nil
	}
	data, err := w.storage.get(pointer.Location)
	if err != nil {
		return iceberg.Table{}, err
	}
	m, err := iceberg.ParseMetadata(data)
	return iceberg.Table{MetadataLocation: pointer.Location, Metadata: m}, err
}

// checkVersion checks that the files of all snapshots exist (I3), and reads the head.
func (w *icebergTables) checkVersion(table *icebergTable) error {
	s, m := w.storage, table.current.Metadata
	table.reachable = map[string]bool{table.current.MetadataLocation: true}
	for _, snapshot := range m.Snapshots {
		if err := s.addReachable(snapshot, table.reachable); err != nil {
			return err
		}
	}
	snapshot, exists := m.Head()
	if !exists {
		return nil
	}
	rows, err := s.liveRows(m, snapshot)
	if err != nil {
		return err
	}
	head := &tableSnapshot{Snapshot: snapshot, rows: rows}
	slices.SortFunc(head.rows, compareRows)
	if table == w.upserts {
		if err := head.checkKeys(); err != nil {
			return err
		}
	}
	if err := table.readPosition(head); err != nil {
		return checks.I2.Errorf("its recorded offsets are unreadable: %w", err)
	}
	if head.position.Snapshot == head.ID && table.observed(head.ID) == nil {
		w.t.world.Reach("(iceberg) snapshot: " + head.Summary["operation"])
	}
	head.gaps = append(head.gaps, table.gapsBeforeRebuild...)
	head.lacksColumns = table.lacksColumns(head)
	w.noteColumns(m.CurrentSchema(), head)
	table.heads = append(table.heads, head)
	if table.id.Name == backfillTopic {
		if err := w.backfill.checkHeld(head); err != nil {
			return err
		}
	}
	return head.checkOffsets(table.dense)
}

func (table *icebergTable) rememberGaps() {
	for _, head := range table.heads {
		for _, gap := range head.gaps {
			if !slices.Contains(table.gapsBeforeRebuild, gap) {
				table.gapsBeforeRebuild = append(table.gapsBeforeRebuild, gap)
			}
		}
	}
}

// lacksColumns reports whether the last commit of a broker that a head descends from had columns which are gone.
func (table *icebergTable) lacksColumns(head *tableSnapshot) bool {
	commit, m := head, table.current.Metadata
	if earlier := table.observed(head.position.Snapshot); earlier != nil {
		commit = earlier
	}
	written, _ := m.Schema(commit.SchemaID)
	return slices.ContainsFunc(written.Fields, func(f iceberg.Field) bool {
		return !slices.ContainsFunc(m.CurrentSchema().Fields, func(now iceberg.Field) bool { return now.ID == f.ID })
	})
}

func (w *icebergTables) noteColumns(schema iceberg.Schema, head *tableSnapshot) {
	for _, name := range []string{"n_2", tabledata.DecodedKeyColumn} {
		if _, exists := schema.Column(name); exists {
			w.t.world.Reach("(iceberg) column: " + name)
		}
	}
	if w.plain && slices.ContainsFunc(head.rows, func(r *tableRow) bool { return strings.Contains(r.origin, string(plainEventSchema)) }) {
		w.t.world.Reach("(iceberg) plain value")
	}
}

// addReachable adds the URLs that a snapshot refers to, and caches its manifest list and live manifest entries.
func (s *tableStorage) addReachable(snapshot iceberg.Snapshot, reachable map[string]bool) error {
	list := snapshot.ManifestList
	reachable[list] = true
	data, err := s.get(list)
	if _, cached := s.lists[list]; err == nil && !cached {
		s.lists[list], err = avromanifest.ReadManifestList(data)
	}
	if err != nil {
		return err
	}
	for _, m := range s.lists[list] {
		if reachable[m.Path] {
			continue
		}
		reachable[m.Path] = true
		data, err := s.get(m.Path)
		entries, cached := s.manifests[m.Path]
		if err == nil && !cached {
			entries, err = avromanifest.ReadManifest(data, m)
			entries = slices.DeleteFunc(entries, func(e iceberg.ManifestEntry) bool { return e.Status == iceberg.Deleted })
			s.manifests[m.Path] = entries
		}
		if err != nil {
			return err
		}
		for _, e := range entries {
			reachable[e.File.Path] = true
			if _, err := s.get(e.File.Path); err != nil {
				return err
			}
		}
	}
	return nil
}

// latestHead is empty until a head has been observed.
func (table *icebergTable) latestHead() *tableSnapshot {
	if len(table.heads) == 0 {
		return &tableSnapshot{}
	}
	return table.heads[len(table.heads)-1]
}

func (table *icebergTable) observed(id int64) *tableSnapshot {
	if i := slices.IndexFunc(table.heads, func(s *tableSnapshot) bool { return s.ID == id }); i >= 0 {
		return table.heads[i]
	}
	return nil
}

// readPosition sets the offsets and gaps of the head. A user's rewrite has the offsets of its parent.
func (table *icebergTable) readPosition(head *tableSnapshot) error {
	text := head.Summary[offsetsProperty]
	if parent := table.observed(head.ParentID); text == "" && parent != nil {
		head.position = parent.position
	} else if err := json.Unmarshal([]byte(text), &head.position); err != nil {
		return err
	}
	return json.Unmarshal([]byte(cmp.Or(table.current.Metadata.Properties["millrace.gaps"], "[]")), &head.gaps)
}

// checkOffsets makes the checks of I1 and I2 that need no log, and so also cover records that retention has deleted.
func (s *tableSnapshot) checkOffsets(dense bool) error {
	for i, row := range s.rows {
		end := s.position.next(row.partition)
		if row.offset >= end {
			return checks.I2.Errorf("partition %d has a row at %d, beyond its recorded offsets, which end at %d", row.partition, row.offset, end)
		}
		if i+1 < len(s.rows) && s.rows[i+1].partition == row.partition {
			end = s.rows[i+1].offset
		}
		if end == row.offset {
			return fmt.Errorf("partition %d has two rows for offset %d", row.partition, row.offset)
		}
		for offset := row.offset + 1; dense && offset < end; offset++ {
			if !s.inGap(row.partition, offset) {
				return checks.I2.Errorf("partition %d has neither a row nor a recorded gap at offset %d", row.partition, offset)
			}
		}
	}
	return nil
}
