package commit

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/host"
)

const (
	// rowsExpiredKey is the latest kafka_timestamp of an expired row, in microseconds.
	rowsExpiredKey = "millrace.rows-expired"
	// noTimestamp is the kafka_timestamp of a record without one, which says nothing about its age.
	noTimestamp = -1000
	// maxExpiryManifests limits the manifests that one commit rewrites.
	maxExpiryManifests = 16
	// The search for old files runs ten times in a retention period, within these limits.
	minRowSearch, maxRowSearch = time.Second, time.Hour
)

// rowSearch is the last search that found nothing to expire.
type rowSearch struct {
	retention time.Duration
	next      host.Instant
	// problem is why it left old files in the table.
	problem error
}

// RowsExpiredUpTo returns the timestamp, in microseconds, up to which a record may lack its row because that has expired.
func (s *State) RowsExpiredUpTo() int64 {
	micros, err := strconv.ParseInt(s.Metadata.Properties[rowsExpiredKey], 10, 64)
	if err != nil {
		return math.MinInt64
	}
	return micros
}

// oldFiles are data files of one spec that have only expired rows.
type oldFiles struct {
	manifests []iceberg.ManifestFile
	paths     map[string]bool
	newest    int64
	problem   error
}

// expireRows removes data files by their age. They are deleted once the snapshots that have them expire.
func (t *Table) expireRows(s *State, m Maintenance, work *Work) error {
	if s.Position.Mode != Appends {
		return nil
	}
	clock, retention := t.env.Host.Clock, *m.RowRetention
	if t.rowSearch.retention == retention && clock.Now() < t.rowSearch.next {
		return t.rowSearch.problem
	}
	old, err := t.findOldFiles(s, clock.Wall().UnixMicro()-retention.Microseconds())
	if err != nil {
		return err
	}
	if len(old.paths) == 0 {
		t.rowSearch = rowSearch{retention, clock.Now().Add(min(max(retention/10, minRowSearch), maxRowSearch)), old.problem}
		return old.problem
	}
	if !m.confirmed() {
		return nil
	}
	err = t.addSnapshot(s, "delete", func(d *draft) error {
		d.properties[rowsExpiredKey] = strconv.FormatInt(old.newest, 10)
		if err := d.inherit(); err != nil {
			return err
		}
		return d.rewriteManifests(old.manifests, old.paths)
	})
	if err == nil {
		work.Aged = len(old.paths)
	}
	return err
}

func (t *Table) findOldFiles(s *State, before int64) (oldFiles, error) {
	old := oldFiles{paths: map[string]bool{}, newest: s.RowsExpiredUpTo()}
	timestamp, _ := s.Metadata.CurrentSchema().Column(tabledata.TimestampColumn)
	manifests, err := t.headManifests(s)
	if err != nil {
		return old, err
	}
	for _, m := range slices.Backward(manifests) {
		otherSpec := len(old.manifests) > 0 && m.SpecID != old.manifests[0].SpecID
		if m.Content != iceberg.Data || liveFiles(m) == 0 || otherSpec || s.beginsAfter(m, timestamp, before) {
			continue
		}
		entries, err := t.liveEntries(s, m)
		if err != nil {
			return old, err
		}
		rewritable := s.canRewrite(m) && !slices.ContainsFunc(entries, func(e iceberg.ManifestEntry) bool { return e.Opaque })
		found := len(old.paths)
		for _, e := range entries {
			newest, known := upperBound(e.File, timestamp)
			switch {
			case known && newest >= before:
			case known && newest == noTimestamp:
				old.problem = fmt.Errorf("the rows of %q cannot expire: their records have no timestamp", e.File.Path)
			case known && rewritable:
				old.paths[e.File.Path], old.newest = true, max(old.newest, newest)
			default:
				old.problem = fmt.Errorf("the rows of %q cannot expire: its manifest has no bounds of %s, or an unsupported format or partitioning",
					e.File.Path, timestamp.Name)
			}
		}
		if len(old.paths) > found {
			old.manifests = append(old.manifests, m)
		}
		if len(old.manifests) == maxExpiryManifests {
			break
		}
	}
	return old, nil
}

// beginsAfter reports whether the manifest list shows that a manifest has only later days or hours than that of a time.
func (s *State) beginsAfter(m iceberg.ManifestFile, timestamp iceberg.Field, micros int64) bool {
	spec, _ := s.Metadata.Spec(m.SpecID)
	if len(spec.Fields) == 0 || m.Partitions == nil || len(*m.Partitions) == 0 {
		return false
	}
	first, lower := spec.Fields[0], (*m.Partitions)[0].Lower
	byTime := first.SourceID == timestamp.ID && (first.Transform == iceberg.Day || first.Transform == iceberg.Hour)
	if !byTime || lower == nil || len(*lower) != 4 {
		return false
	}
	return int32(binary.LittleEndian.Uint32(*lower)) > iceberg.PartitionOf(first.Transform, micros)
}

func upperBound(f iceberg.DataFile, timestamp iceberg.Field) (micros int64, known bool) {
	for _, c := range f.Columns {
		if c.FieldID == timestamp.ID && len(c.Upper) == 8 {
			return int64(binary.LittleEndian.Uint64(c.Upper)), true
		}
	}
	return 0, false
}
