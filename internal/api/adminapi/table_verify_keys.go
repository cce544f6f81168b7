package adminapi

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// TableKeyKind is what a page knows about an offset of a key.
type TableKeyKind byte

// A page lists its records first, and then what only later records can decide.
const (
	// TableKeyRecord is a record.
	TableKeyRecord TableKeyKind = iota
	// TableKeyRow is a row, which no later record may have replaced.
	TableKeyRow
	// TableKeyCompactedRow is a row whose record compaction has removed. That takes a later record.
	TableKeyCompactedRow
	// TableKeyRowless is a record without a row. That takes a later record too.
	TableKeyRowless
)

const (
	tableKeyHashBytes  = 12
	tableKeyEntryBytes = tableKeyHashBytes + 8 + 1
)

// TableKeys has the keys of consecutive records in one partition of an upsert table.
type TableKeys struct {
	Partition int32 `json:"partition"`
	// LogStart is the first offset that can need a row, and TableEnd the first that the table lacks.
	LogStart int64 `json:"logStart"`
	TableEnd int64 `json:"tableEnd"`
	// Entries each have the hash of a key, an offset in little endian, and a TableKeyKind.
	Entries []byte `json:"entries,omitempty"`
}

// Add appends an entry.
func (k *TableKeys) Add(key [tableKeyHashBytes]byte, offset int64, kind TableKeyKind) {
	k.Entries = append(k.Entries, key[:]...)
	k.Entries = binary.LittleEndian.AppendUint64(k.Entries, uint64(offset))
	k.Entries = append(k.Entries, byte(kind))
}

// TableKeyCheck joins the pages of one partition. It runs in the client, because its memory grows with the number of
// keys. A broker's must not, so a broker alone has to read the rest of the log for each page.
type TableKeyCheck struct {
	// Planned is the partition's range in the plan. Every page's snapshot has the records below its End.
	Planned TableRange
	// Result has the differences that no single page shows.
	Result TableComparison

	open map[[tableKeyHashBytes]byte]openKey
	// first and last are the outer pages, without their entries.
	first, last TableKeys
}

// openKey is the latest that is known about a key.
type openKey struct {
	offset int64
	kind   TableKeyKind
}

// Add takes the pages in the order of their offsets.
func (c *TableKeyCheck) Add(page TableKeys) {
	entries := page.Entries
	page.Entries = nil
	if c.open == nil {
		c.open, c.first = map[[tableKeyHashBytes]byte]openKey{}, page
	}
	c.last = page
	for ; len(entries) >= tableKeyEntryBytes; entries = entries[tableKeyEntryBytes:] {
		key := [tableKeyHashBytes]byte(entries)
		next := openKey{int64(binary.LittleEndian.Uint64(entries[tableKeyHashBytes:])), TableKeyKind(entries[tableKeyEntryBytes-1])}
		if earlier, found := c.open[key]; found {
			if earlier.kind != TableKeyRowless && next.offset < c.Planned.End {
				c.report(&c.Result.Unexpected, "unexpected", earlier)
			}
			delete(c.open, key)
		}
		if next.kind != TableKeyRecord {
			c.open[key] = next
		}
	}
}

// undecided returns what is wrong unless its key has a later record, by offset.
func (c *TableKeyCheck) undecided() []openKey {
	var list []openKey
	for _, k := range c.open { //host:ordered sorted below, and no offset has two keys
		if k.kind != TableKeyRow && k.offset >= c.last.LogStart {
			list = append(list, k)
		}
	}
	slices.SortFunc(list, func(a, b openKey) int { return cmp.Compare(a.offset, b.offset) })
	return list
}

// Finish completes Result after the last page. If records after the planned range can change it, Finish gets their keys
// from list, which is CallTableVerifyKeys for one range.
func (c *TableKeyCheck) Finish(list func(TableRange) (*TableVerifyResponse, error)) error {
	if len(c.undecided()) == 0 {
		return nil
	}
	for rest := []TableRange{c.Planned}; len(rest) > 0; {
		r, err := list(rest[0])
		if err != nil {
			return err
		}
		for _, page := range r.Keys {
			c.Add(page)
		}
		rest = r.Ranges
	}
	for _, k := range c.undecided() {
		if k.kind == TableKeyRowless {
			c.report(&c.Result.Missing, "missing", k)
		} else if c.first.TableEnd == c.last.TableEnd { // otherwise the table may have got a tombstone that is gone already
			c.report(&c.Result.Unexpected, "unexpected", k)
		}
	}
	return nil
}

func (c *TableKeyCheck) report(counter *int64, kind string, k openKey) {
	c.Result.Report(counter, kind, TableDifference{Partition: int64(c.Planned.Partition), Offset: k.offset})
}
