package partition

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"millrace/internal/base/level"
	"millrace/partition/remote"
)

// The operations of an edit. The package comment describes the format.
const (
	editEnd = iota
	editKeep
	editRemove
	editInsert
	// editExpired is an operation on producers, since feature level 13. An edit of the expired ones follows it.
	editExpired
)

// editWriter collects the edits of one checkpoint.
type editWriter struct {
	b []byte
	// growth is the encoded size of the inserted elements minus that of the removed ones.
	growth int
}

func (w *editWriter) putCount(operation byte, n int) {
	if n > 0 {
		w.b = binary.AppendUvarint(append(w.b, operation), uint64(n))
	}
}

// listCodec edits one kind of list. An edit is correct for any two lists, and small if both ascend by key.
type listCodec[T comparable] struct {
	key    func(*T) int64
	encode func([]byte, []T) []byte
	decode func(*fields) []T
}

var (
	epochList = listCodec[EpochStart]{
		key: func(e *EpochStart) int64 { return int64(e.Epoch) }, encode: appendEpochs, decode: (*fields).epochs,
	}
	abortedList = listCodec[AbortedTransaction]{
		key: func(a *AbortedTransaction) int64 { return a.Marker }, encode: appendAborted, decode: (*fields).aborted,
	}
	segmentList = listCodec[SegmentInfo]{
		key:    func(s *SegmentInfo) int64 { return s.Base },
		encode: func(b []byte, list []SegmentInfo) []byte { return appendSegments(b, list, level.Eleven) },
		decode: func(f *fields) []SegmentInfo { return f.segments(checkpointVersion) },
	}
	extentList = listCodec[remote.Extent]{
		key:    func(e *remote.Extent) int64 { return e.End },
		encode: func(b []byte, list []remote.Extent) []byte { return remote.NewList(list, false).Encode(b) },
		decode: func(f *fields) []remote.Extent { return remote.DecodeList(&f.Fields).All() },
	}
)

// diff writes the edit that turns from into to.
func (c *listCodec[T]) diff(w *editWriter, from, to []T) {
	c.diffPart(w, from, to, 0)
	w.b = append(w.b, editEnd)
}

// diffPart writes the operations for a part of the lists, which follows kept elements that have no operation yet. It
// returns the number of such elements at its end.
func (c *listCodec[T]) diffPart(w *editWriter, from, to []T, kept int) int {
	for {
		same := commonPrefix(from, to)
		from, to = from[same:], to[same:]
		kept += same
		if len(from)+len(to) == 0 {
			return kept
		}
		removed, inserted := c.nextMatch(from, to)
		w.putCount(editKeep, kept)
		kept = 0
		w.putCount(editRemove, removed)
		if removed > 0 {
			w.growth -= len(c.encode(nil, from[:removed]))
		}
		if inserted > 0 {
			w.b = append(w.b, editInsert)
			before := len(w.b)
			w.b = c.encode(w.b, to[:inserted])
			w.growth += len(w.b) - before
		}
		from, to = from[removed:], to[inserted:]
	}
}

func commonPrefix[T comparable](a, b []T) (n int) {
	limit := min(len(a), len(b))
	if limit > 0 && &a[0] == &b[0] {
		return limit
	}
	for n < limit && a[n] == b[n] {
		n++
	}
	return n
}

// nextMatch returns the indexes of the first element that both lists have, or else their lengths.
func (c *listCodec[T]) nextMatch(from, to []T) (i, j int) {
	for i < len(from) && j < len(to) {
		switch {
		case from[i] == to[j]:
			return i, j
		case c.key(&from[i]) <= c.key(&to[j]):
			i++
		default:
			j++
		}
	}
	return len(from), len(to)
}

// apply reads one edit, and changes list in place.
func (c *listCodec[T]) apply(f *fields, list []T) []T {
	at := 0
	for operation := f.Byte(); operation != editEnd && !f.Bad; operation = f.Byte() {
		if operation == editInsert {
			inserted := c.decode(f)
			list = slices.Insert(list, at, inserted...)
			at += len(inserted)
			continue
		}
		switch n := f.Unsigned(); {
		case n > uint64(len(list)-at) || operation > editInsert:
			f.Fail()
		case operation == editKeep:
			at += int(n)
		case at == 0:
			list = list[n:] // retention does this often, so it must not move the other elements
		default:
			list = slices.Delete(list, at, at+int(n))
		}
	}
	return list
}

// producerCursor iterates over the encoded producers of an image.
type producerCursor struct {
	// rest is the unread part of the current page, and pages are the later ones.
	rest  []byte
	pages []producerPage
}

// more reports whether a producer is left, which then is at the start of c.rest.
func (c *producerCursor) more() bool {
	for len(c.rest) == 0 && len(c.pages) > 0 {
		c.rest, c.pages = c.pages[0].data, c.pages[1:]
	}
	return len(c.rest) > 0
}

func (c *producerCursor) id() int64 {
	id, _ := binary.Varint(c.rest)
	return id
}

// take returns the encoding of the next producer.
func (c *producerCursor) take() []byte {
	const fixedFields, batchFields = 5, 4
	after := skipVarints(c.rest, fixedFields)
	batches, n := binary.Uvarint(after)
	after = skipVarints(after[n:], batchFields*int(batches))
	taken := c.rest[:len(c.rest)-len(after)]
	c.rest = after
	return taken
}

// diffExpired begins an edit of producers with the changes of the expired ones, if there are any.
func diffExpired(w *editWriter, from, to []expiredProducer) {
	if len(from) != len(to) || commonPrefix(from, to) < len(to) {
		w.b = append(w.b, editExpired)
		expiredList.diff(w, from, to)
	}
}

// diffProducers writes the edit that turns from into to. It does not read the pages that the two share.
func diffProducers(w *editWriter, from, to ProducersImage) {
	a, b := producerCursor{pages: from.pages}, producerCursor{pages: to.pages}
	if len(from.pages) == 0 {
		w.b = slices.Grow(w.b, to.Size()+to.count)
	}
	for {
		hasOld, hasNew := a.more(), b.more()
		var old, current []byte
		switch both := hasOld && hasNew; {
		case !hasOld && !hasNew:
			w.b = append(w.b, editEnd)
			return
		case both && &a.rest[0] == &b.rest[0]:
			a.rest, b.rest = nil, nil
		case both && a.id() == b.id():
			old, current = a.take(), b.take()
		case !hasNew || (both && a.id() < b.id()):
			w.b = binary.AppendVarint(append(w.b, editRemove), a.id())
			old = a.take()
		default:
			current = b.take()
		}
		if current != nil && !bytes.Equal(old, current) {
			w.b = append(append(w.b, editInsert), current...)
		}
		w.growth += len(current) - len(old)
	}
}

// producerEdits indexes the operations on producers in a sequence of edits. The last one of each id counts.
type producerEdits struct {
	edits      []byte
	operations []producerOperation
	// expired is the result of the operations on expired producers.
	expired []expiredProducer
}

// producerOperation is the position of an operation in producerEdits.edits.
type producerOperation struct {
	id       int64
	position int
}

// read indexes one edit. f must read a suffix of p.edits.
func (p *producerEdits) read(f *fields) {
	var e producer
	for !f.Bad {
		position := len(p.edits) - len(f.Left)
		switch f.Byte() {
		case editEnd:
			return
		case editInsert:
			p.operations = append(p.operations, producerOperation{f.producer(&e), position})
		case editRemove:
			p.operations = append(p.operations, producerOperation{f.Signed(), position})
		case editExpired:
			p.expired = expiredList.apply(f, p.expired)
		default:
			f.Fail()
		}
	}
}

// appendTable appends the number of the resulting producers, and the producers in id order.
func (p *producerEdits) appendTable(b []byte) []byte {
	slices.SortFunc(p.operations, func(x, y producerOperation) int {
		if x.id != y.id {
			return cmp.Compare(x.id, y.id)
		}
		return cmp.Compare(y.position, x.position)
	})
	last := slices.CompactFunc(p.operations, func(x, y producerOperation) bool { return x.id == y.id })
	last = slices.DeleteFunc(last, func(o producerOperation) bool { return p.edits[o.position] == editRemove })
	b = binary.AppendUvarint(slices.Grow(b, len(last)*ProducerStateBytes), uint64(len(last)))
	for _, o := range last {
		c := producerCursor{rest: p.edits[o.position+1:]}
		b = append(b, c.take()...)
	}
	return b
}
