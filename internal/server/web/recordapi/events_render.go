package recordapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/serde"
	"millrace/internal/system/parallel"
)

const (
	// A stream uses up to streamCores, each for a chunk of about streamChunkBytes. A chunk ends at maxChunkText.
	streamCores      = 4
	streamChunkBytes = 64 << 10
	maxChunkText     = 512 << 10
	// eventBytes estimates what an event has besides its key and value, and cursorBytes what each partition adds to
	// that.
	eventBytes  = 90
	cursorBytes = 10
)

// polledRecord is a record with the offset at which its partition continues.
type polledRecord struct {
	record *kgo.Record
	next   int64
}

// errIncompleteChunk ends the concurrent rendering of a poll at a record that needs much memory, or a client that has
// left.
var errIncompleteChunk = errors.New("a chunk was not sent whole")

// sendNext polls once, and renders the records as events.
func (e *events) sendNext(ctx context.Context) error {
	e.decoder.Reset()
	_, err := e.reader.poll(ctx, longPoll, e.collect)
	e.addDeleted()
	rest := e.polled
	e.polled = nil
	if chunkLength(rest, e.rendered) < len(rest) {
		if e.left != 0 && e.reader.retrying == nil { // the stream is behind, so it fetches while it renders
			e.reader.startFetches(ctx, longPoll)
		}
		rest, err = e.sendConcurrently(rest)
	}
	id := eventID{at: e.rendered}
	for _, d := range rest {
		if err != nil || e.render.err != nil || e.broken {
			break
		}
		e.buffer = e.appendEvent(e.buffer, e.render, &id, d)
		if len(e.buffer) >= streamWriteBytes {
			e.flush()
		}
	}
	e.render.reader = serde.Reader{Decoder: e.decoder} // an idle stream holds no record
	return cmp.Or(e.render.err, err)
}

// collect takes a record of a poll, which has already passed whatever has no records.
func (e *events) collect(record *kgo.Record) bool {
	if e.polled == nil {
		e.rendered = append(e.rendered[:0], e.reader.position...)
	}
	e.polled = append(e.polled, polledRecord{record, e.reader.position.find(record.Partition).offset})
	if e.left > 0 {
		e.left--
	}
	return e.left != 0
}

// eventID is a position with its text, of which each record changes only one offset.
type eventID struct {
	at   position
	text []byte
	// ends has the index after each offset in text.
	ends []int
}

func (id *eventID) advance(d polledRecord) {
	i := id.at.index(d.record.Partition)
	id.at[i].offset = d.next
	if id.text != nil {
		var buffer [20]byte
		digits := strconv.AppendInt(buffer[:0], d.next, 10)
		// Offsets only grow, so the length is the same unless the new digits reach the colon.
		if start := id.ends[i] - len(digits); start > 0 && bytes.IndexByte(id.text[start:id.ends[i]], ':') < 0 {
			copy(id.text[start:], digits)
			return
		}
	}
	id.text, id.ends = id.at.appendTo(id.text[:0]), id.ends[:0]
	for end, c := range id.text {
		if c == ',' {
			id.ends = append(id.ends, end)
		}
	}
	id.ends = append(id.ends, len(id.text))
}

// appendEvent advances the id. If the renderer fails, it appends nothing.
func (e *events) appendEvent(b []byte, r *renderer, id *eventID, d polledRecord) []byte {
	id.advance(d)
	event := append(append(append(b, "id: "...), id.text...), e.idSuffix...)
	event = r.appendRecord(append(event, "\ndata: "...), d.record)
	if r.err != nil {
		return b
	}
	return append(event, "\n\n"...)
}

// chunkLength returns how many records the next chunk has.
func chunkLength(records []polledRecord, at position) (n int) {
	for size := 0; n < len(records) && size < streamChunkBytes; n++ {
		size += eventBytes + cursorBytes*len(at) + len(records[n].record.Key) + len(records[n].record.Value)
	}
	return n
}

// chunkTexts has the buffers of chunks, which a stream needs only while it is behind.
var chunkTexts = sync.Pool{New: func() any { return new([]byte) }}

// sendConcurrently returns the records that it has left. It never waits for memory, which its own chunks may hold.
func (e *events) sendConcurrently(records []polledRecord) (rest []polledRecord, _ error) {
	e.flush()
	steps, planned, sent := parallel.NewLimited(streamCores), slices.Clone(e.rendered), 0
	var err error
	for rest = records; len(rest) > 0 && err == nil; {
		chunk, id, r := rest[:chunkLength(rest, planned)], &eventID{at: slices.Clone(planned)}, e.render.fork()
		defer r.covering.Release()
		rest = rest[len(chunk):]
		planned.pass(chunk)
		err = steps.Go(func() func() error {
			buffer := chunkTexts.Get().(*[]byte)
			text, n := (*buffer)[:0], 0
			for ; n < len(chunk) && len(text) < maxChunkText; n++ {
				text = e.appendEvent(text, r, id, chunk[n])
				if r.err != nil {
					break
				}
			}
			r.reader = serde.Reader{}
			return func() error {
				e.write(text)
				r.covering.Release()
				*buffer = text
				if cap(text) <= maxChunkText {
					chunkTexts.Put(buffer)
				}
				sent += n
				if n < len(chunk) || e.broken {
					return errIncompleteChunk
				}
				return nil
			}
		})
	}
	if err = steps.Wait(); err == errIncompleteChunk {
		err = nil
	}
	e.rendered.pass(records[:sent])
	return records[sent:], err
}

// pass advances the position beyond records.
func (p position) pass(records []polledRecord) {
	for _, d := range records {
		p.find(d.record.Partition).offset = d.next
	}
}
