package commit

import (
	"strconv"

	"millrace/internal/table/iceberg"
)

// Totals counts data files.
type Totals struct{ Files, Rows, Bytes int64 }

func (t *Totals) add(f iceberg.DataFile) {
	t.Files++
	t.Rows += f.Rows
	t.Bytes += f.Bytes
}

// Totals returns what the head's summary records, with -1 for what another engine has left out. Rows includes those
// that delete files remove, except in an upsert table.
func (s *State) Totals() Totals {
	t := Totals{Files: s.total("total-data-files"), Rows: s.total("total-records"), Bytes: s.total("total-files-size")}
	if deleted := s.total("total-position-deletes"); s.Position.Mode != Appends && deleted > 0 {
		t.Rows = max(t.Rows-deleted, -1)
	}
	return t
}

func (s *State) total(key string) int64 {
	head, exists := s.Metadata.Head()
	if !exists {
		return 0
	}
	n, err := strconv.ParseInt(head.Summary[key], 10, 64)
	if err != nil {
		return -1
	}
	return n
}

func (d *draft) liveTotals(content iceberg.Content) (live Totals) {
	for _, m := range d.manifests {
		if m.Content == content {
			live.Files += int64(liveFiles(m))
			live.Rows += m.AddedRows + m.ExistingRows
		}
	}
	return live
}

// summary returns the standard counters, from which engines estimate a table's size.
func (d *draft) summary(operation string) map[string]string {
	summary := map[string]string{"operation": operation}
	set := func(key string, n int64) { summary[key] = strconv.FormatInt(n, 10) }
	if d.added.Files > 0 {
		set("added-data-files", d.added.Files)
		set("added-records", d.added.Rows)
	}
	if d.deleted.Files > 0 {
		set("deleted-data-files", d.deleted.Files)
		set("deleted-records", d.deleted.Rows)
	}
	for _, deletes := range []struct {
		verb string
		Totals
	}{{"added", d.addedDeletes}, {"removed", d.removedDeletes}} {
		if deletes.Files > 0 {
			set(deletes.verb+"-delete-files", deletes.Files)
			set(deletes.verb+"-position-delete-files", deletes.Files)
			set(deletes.verb+"-position-deletes", deletes.Rows)
		}
	}
	addedBytes, removedBytes := d.added.Bytes+d.addedDeletes.Bytes, d.deleted.Bytes+d.removedDeletes.Bytes
	if addedBytes > 0 {
		set("added-files-size", addedBytes)
	}
	if removedBytes > 0 {
		set("removed-files-size", removedBytes)
	}
	carry := func(key string, change int64) {
		if len(d.manifests) == 0 {
			set(key, 0)
		} else if before := d.state.total(key); before >= 0 {
			set(key, before+change)
		}
	}
	carry("total-files-size", addedBytes-removedBytes)
	carry("total-delete-files", d.addedDeletes.Files-d.removedDeletes.Files)
	carry("total-position-deletes", d.addedDeletes.Rows-d.removedDeletes.Rows)
	carry("total-equality-deletes", 0)
	live := d.liveTotals(iceberg.Data)
	if d.position.Mode != Appends { // it has no equality deletes, so its manifests give what another engine has left out
		deletes := d.liveTotals(iceberg.Deletes)
		set("total-delete-files", deletes.Files)
		set("total-position-deletes", deletes.Rows)
	}
	set("total-data-files", live.Files)
	set("total-records", live.Rows)
	return summary
}
