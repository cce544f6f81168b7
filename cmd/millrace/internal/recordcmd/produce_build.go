package recordcmd

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/system/textfile"
)

// arenaBytes limits how much memory for keys and values is allocated at once.
const arenaBytes = 32 << 10

// arena holds the keys and values of neighbouring records in one allocation.
type arena struct {
	rest []byte
	// size is that of the last allocation. It starts small, since a chunk may have a single line.
	size int
}

// free returns an empty slice to append to, with room for at least so many bytes.
func (a *arena) free(size int) []byte {
	const slack = 16 // for a schema's id, and the JSON of a tiny value
	if cap(a.rest) < size+slack {
		a.size = max(size+slack, min(4*a.size, arenaBytes))
		a.rest = make([]byte, 0, a.size)
	}
	return a.rest
}

// keep takes the result of appending to the slice from free, which may have outgrown it.
func (a *arena) keep(data []byte) []byte {
	if len(data) <= cap(a.rest) {
		a.rest = a.rest[len(data):len(data)]
	}
	return slices.Clip(data)
}

// recordBuilder converts lines to records. Each goroutine needs its own.
type recordBuilder struct {
	*produceOptions
	arena arena
	// valueOptional lets a JSON line leave out its value.
	valueOptional bool
	// linesRead is the number of the line that compareLine gets.
	linesRead int
	// line is the one of --format json that is being read.
	line jsonLine
	// remarks are those on the last record, and partRemarks those on its last key or value.
	remarks, partRemarks schema.Remarks
	// violates means that the last line is marked as breaking its schema.
	violates bool
	// validated is set if the lines are known to pass their JSON Schema.
	validated *validatedChunk
	// shortened means that a value's payload was shorter than its text.
	shortened bool
}

// optionsOf returns the options with which to encode a key or value, after which addRemarks must be called.
func (b *recordBuilder) optionsOf(e *encoder) schema.Options {
	o := e.options
	b.partRemarks, o.Remarks = schema.Remarks{}, &b.partRemarks
	return o
}

// addRemarks takes those on the key or value that was encoded last.
func (b *recordBuilder) addRemarks(e *encoder) {
	if b.partRemarks.Reordered != "" && e.part == serde.Key {
		b.schemas.warnOfKeyOrder(b.partRemarks.Reordered)
	}
	b.partRemarks.Reordered = ""
	b.remarks.Add(&b.partRemarks, e.explain)
}

// build fills a record from one line, and applies the flags. It returns the line's own timestamp, since --timestamp
// does not make a copied value newer.
func (b *recordBuilder) build(r *kgo.Record, line []byte) (written time.Time, err error) {
	b.remarks, b.violates = schema.Remarks{}, false
	if b.format == "json" {
		err = b.fromJSON(r, line)
	} else {
		err = b.fromText(r, line)
	}
	if err != nil {
		return written, err
	}
	if err := b.place(r); err != nil {
		return written, err
	}
	written = r.Timestamp
	if b.timestamp != 0 {
		r.Timestamp = time.UnixMilli(b.timestamp)
	} else if b.delay > 0 {
		r.Timestamp = time.Now().Add(b.delay)
	}
	r.Headers = append(r.Headers, b.recordHeaders...)
	return written, nil
}

// fromText takes the key and the value from a line in any format but JSON.
func (b *recordBuilder) fromText(r *kgo.Record, line []byte) (err error) {
	if b.hasKey {
		r.Key = []byte(b.key)
	}
	if b.delimiter != "" {
		if r.Key, line, err = serde.CutKey(line, b.keyDelimiter(), b.schemas.key.parsed != nil); err != nil {
			return err
		}
	}
	if r.Key, err = b.decode("key", r.Key); err != nil {
		return err
	}
	if r.Value, err = b.decode("value", line); err != nil {
		return err
	}
	if err := b.encodeText(&b.schemas.key, r); err != nil {
		return err
	}
	return b.encodeText(&b.schemas.value, r)
}

// encodeText replaces the JSON of a key or value if there is a schema for it. Nulls stay null.
func (b *recordBuilder) encodeText(e *encoder, r *kgo.Record) (err error) {
	if b.emptyNull && e.part == serde.Value && len(r.Value) == 0 {
		r.Value = nil
	}
	if e.parsed == nil || e.part.Of(r) == nil {
		return nil
	}
	text := e.part.Of(r)
	if b.whole && e.part == serde.Value { // lines are decoded when they are read
		if text, err = textfile.Decode(text); err != nil {
			return e.explain(err)
		}
	}
	data := schema.AppendHeader(b.arena.free(len(text)), e.id)
	header, text := len(data), bytes.TrimSpace(text)
	if b.validated != nil && e.part == serde.Value {
		data = b.validated.appendValue(data, text)
	} else {
		data, err = schema.AppendText(data, e.parsed, text, b.optionsOf(e))
		b.addRemarks(e)
	}
	b.shortened = b.shortened || (e.part == serde.Value && len(data)-header != len(text))
	e.part.Set(r, b.arena.keep(data))
	e.part.DropSchemaHeader(r)
	return e.explain(err)
}
