package commit

import (
	"strconv"

	"millrace/internal/iceberg"
)

// Totals counts data files.
type Totals struct{ Files, Rows, Bytes int64 }

func (t *Totals) add(f iceberg.DataFile) {
	t.Files++
	t.Rows += f.Rows
	t.Bytes += f.Bytes
}

// Totals returns what the head's summary records, with -1 for what another engine has left out. Rows includes those
// that delete files remove.
func (s *State) Totals() Totals {
	return Totals{Files: s.total("total-data-files"), Rows: s.total("total-records"), Bytes: s.total("total-files-size")}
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

// summary returns the standard counters, from which engines estimate a table's size.
func (d *draft) summary(operation string) map[string]string {
	summary := map[string]string{"operation": operation}
	set := func(key string, n int64) { summary[key] = strconv.FormatInt(n, 10) }
	if d.added.Files > 0 {
		set("added-data-files", d.added.Files)
		set("added-records", d.added.Rows)
		set("added-files-size", d.added.Bytes)
	}
	if d.deleted.Files > 0 {
		set("deleted-data-files", d.deleted.Files)
		set("deleted-records", d.deleted.Rows)
		set("removed-files-size", d.deleted.Bytes)
	}
	carry := func(key string, change int64) {
		if len(d.manifests) == 0 {
			set(key, 0)
		} else if before := d.state.total(key); before >= 0 {
			set(key, before+change)
		}
	}
	carry("total-files-size", d.added.Bytes-d.deleted.Bytes)
	carry("total-delete-files", 0)
	carry("total-position-deletes", 0)
	carry("total-equality-deletes", 0)
	var live Totals
	for _, m := range d.manifests {
		if m.Content == iceberg.Data {
			live.Files += int64(liveFiles(m))
			live.Rows += m.AddedRows + m.ExistingRows
		}
	}
	set("total-data-files", live.Files)
	set("total-records", live.Rows)
	return summary
}
