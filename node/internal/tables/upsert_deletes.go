package tables

import (
	"cmp"

	"millrace/internal/table/tabledata"
	"millrace/node/internal/tables/commit"
)

// watchedKeyBytes is about what a deleteWatch takes for a key.
const watchedKeyBytes = 256

// deleteWatch looks among the records of one upsertSet for a delete from PostgreSQL whose key does not identify its row.
//
// With a DEFERRABLE primary key, a transaction can insert a key that has a row, and then delete one of the two. Events that
// Debezium repeats after a restart look the same, except for their stamps.
type deleteWatch struct {
	// source keeps the Stream from before the set until finish.
	source *source
	stream commit.Stream
	// keys is nil until the set has an event from PostgreSQL.
	keys map[tabledata.KeyHash]watchedKey
	// open has the overlaps of the last transaction, and deleted those whose transaction has deleted their key.
	open, deleted []*overlap
	identity      tabledata.Identity
	wrong         commit.WrongDelete
}

// mismatch is what the table has for the key of a doubtful delete, instead of the row that the event describes.
type mismatch uint8

const (
	noMismatch mismatch = iota
	noRow
	otherRow
)

type watchedKey struct {
	hasRow   bool
	inserted tabledata.Stamp
	overlap  *overlap
}

// overlap is an insert whose key may have had a row.
type overlap struct {
	commit.Insert
	// certain is set if that row is in the same set. Otherwise the table's files decide.
	certain      bool
	deleteOffset int64
}

func (w *deleteWatch) memory() int64 {
	return watchedKeyBytes * int64(len(w.keys)+len(w.open)+len(w.deleted))
}

// isNew reports whether the table has the state that an event was made for: the event is no repetition, no snapshot
// includes it, and compaction cannot have removed the record before it.
func (w *deleteWatch) isNew(e tabledata.Event, offset int64, highest tabledata.Stamp) bool {
	return e.After(highest) && e.After(w.stream.Read) && offset >= w.source.Unread.Until
}

// observe takes a record with a key.
func (w *deleteWatch) observe(key tabledata.KeyHash, offset int64, e tabledata.Event, hasRow bool, found mismatch) {
	if w.keys == nil && e == (tabledata.Event{}) {
		return
	}
	if w.keys == nil {
		w.keys = map[tabledata.KeyHash]watchedKey{}
	}
	w.identity = cmp.Or(e.Identity, w.identity)
	k, seen := w.keys[key]
	switch {
	case e.Reads:
		w.stream.Read = laterStamp(e.Stamp, w.stream.Read)
	case e.Inserts && e.After(k.inserted):
		// The rows of a COPY share their stamps, so within a set only those of the same key count.
		if (k.hasRow || !seen) && w.isNew(e, offset, w.source.Stream.Inserted) {
			k.overlap = &overlap{Key: key, Transaction: e.Transaction, Stamp: e.Stamp, certain: seen}
			w.addOpen(k.overlap)
		}
		k.inserted, w.stream.Inserted = e.Stamp, laterStamp(e.Stamp, w.stream.Inserted)
	case e.Deletes:
		if found != noMismatch && w.isNew(e, offset, w.stream.Deleted) {
			w.observeMismatch(key, offset, found)
		}
		if w.stream.Shared.Key == key && w.stream.Shared.Precedes(e) {
			w.report(commit.SharedKey, offset)
		}
		if k.overlap != nil && k.overlap.Precedes(e) {
			k.overlap.deleteOffset = offset
			w.deleted = append(w.deleted, k.overlap)
		}
		k.overlap, w.stream.Deleted = nil, laterStamp(e.Stamp, w.stream.Deleted)
	}
	if hasRow && w.stream.Absent == key {
		w.stream.Absent = tabledata.KeyHash{}
	}
	k.hasRow = hasRow
	w.keys[key] = k
}

func (w *deleteWatch) observeMismatch(key tabledata.KeyHash, offset int64, found mismatch) {
	// After a gap the table may lack the row, but no source deletes a row twice.
	mayLackRow := w.source.Unread.Deleted > 0 && w.stream.Absent != key
	if found == noRow && mayLackRow {
		w.stream.Absent = key
		return
	}
	w.report(commit.MissingKey, offset)
}

func laterStamp(a, b tabledata.Stamp) tabledata.Stamp {
	if a.After(b) {
		return a
	}
	return b
}

func (w *deleteWatch) addOpen(o *overlap) {
	if len(w.open) > 0 && w.open[0].Transaction != o.Transaction {
		w.open = w.open[:0]
	}
	w.open = append(w.open, o)
}

func (w *deleteWatch) report(cause commit.DeleteCause, offset int64) {
	w.wrong = cmp.Or(w.wrong, commit.WrongDelete{Cause: cause, Partition: w.source.Partition, Offset: offset})
}

// resolve looks the overlaps up in the files from before the set.
func (w *deleteWatch) resolve(u *commit.Upserter) error {
	deleted, err := findOverlap(u, w.deleted)
	if err != nil {
		return err
	}
	if deleted != nil {
		w.report(commit.SharedKey, deleted.deleteOffset)
	}
	open, err := findOverlap(u, w.open)
	if open != nil {
		w.stream.Shared = open.Insert
	}
	return err
}

// findOverlap returns one whose key had a row, or nil. It reads only indexes and delete files.
func findOverlap(u *commit.Upserter, list []*overlap) (*overlap, error) {
	if len(list) == 0 {
		return nil, nil
	}
	keys := make([]tabledata.KeyHash, len(list))
	for i, o := range list {
		if o.certain {
			return o, nil
		}
		keys[i] = o.Key
	}
	_, fileBytes, err := u.Locate(keys)
	if err != nil || fileBytes == 0 {
		return nil, err
	}
	if len(list) == 1 {
		return list[0], nil
	}
	// Locate does not say which keys it has found.
	if o, err := findOverlap(u, list[:len(list)/2]); o != nil || err != nil {
		return o, err
	}
	return findOverlap(u, list[len(list)/2:])
}

// finish passes the results on to the set's range, and to the partition's next set.
func (w *deleteWatch) finish(r *commit.Range) {
	r.To.Stream, r.Identity, r.WrongDelete = w.stream, w.identity, w.wrong
	w.source.Stream = w.stream
}
