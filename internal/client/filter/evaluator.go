package filter

import (
	"context"
	"fmt"

	"cel.dev/cel-go/common/types"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/serde"
)

// Source decodes the keys and values for an Evaluator.
type Source interface {
	// Decoded returns a part's indexed document, and with asShown the text that the user sees. The document is nil if
	// neither a schema nor a format applies.
	Decoded(r *kgo.Record, p serde.Part, asShown bool) (_ *document.Document, text []byte, _ error)
}

// Evaluator tests one record at a time, and reuses its memory. It is not safe for concurrent use.
type Evaluator struct {
	meter
	record *kgo.Record
	source Source
	locals []placed
	// parts are the key and the value, and plain their documents if they are JSON without a schema.
	parts   [2]part
	plain   [2]document.Document
	headers value
	// tables and lengths are those of the record's large objects and arrays.
	tables  map[document.Value]*table
	lengths map[document.Value]int
}

// part has the variables of a key or value, once they are used.
type part struct {
	placed
	text value
	// malformed is set for text that begins like JSON, but cannot be read as that.
	malformed error
}

var partNames = [2]serde.Part{serde.Key, serde.Value}

// NewEvaluator returns an Evaluator that works until ctx ends.
func NewEvaluator(ctx context.Context) *Evaluator { return &Evaluator{ctx: ctx} }

// Test evaluates a filter for a record. The error fatal ends a search: it is ErrTooCostly, schema.ErrBusy or that of
// the context. The error undecided concerns only this record, and may be an AbsentError.
func (e *Evaluator) Test(f *Filter, r *kgo.Record, source Source) (matched bool, undecided, fatal error) {
	e.record, e.source = r, source
	if len(e.locals) < f.locals {
		e.locals = make([]placed, f.locals)
	}
	defer e.finish(&fatal)
	matched, undecided = e.test(f.run)
	return matched, undecided, nil
}

// Same reports whether two indexed documents are equal as a filter sees them.
func (e *Evaluator) Same(a, b *document.Document) (same bool, fatal error) {
	defer e.finish(&fatal)
	e.read = len(a.Text) + len(b.Text)
	x, errA := e.load(a.Root())
	y, errB := e.load(b.Root())
	if errA != nil || errB != nil {
		return false, nil
	}
	same, err := e.equal(x, y)
	return same && err == nil, nil
}

// finish releases what an evaluation has used, and reports why it was stopped.
func (e *Evaluator) finish(fatal *error) {
	e.lease.Release()
	e.meter = meter{ctx: e.ctx}
	e.parts, e.headers, e.tables, e.lengths = [2]part{}, nil, nil, nil
	e.plain[0].Reset()
	e.plain[1].Reset()
	clear(e.locals)
	switch cause := recover().(type) {
	case nil:
	case stop:
		*fatal = cause.cause
	default:
		panic(cause)
	}
}

var variables = map[string]term{
	"key":       placedTerm(func(e *Evaluator) (placed, error) { return e.part(0) }),
	"value":     placedTerm(func(e *Evaluator) (placed, error) { return e.part(1) }),
	"keyText":   {typ: types.StringType, run: func(e *Evaluator) (value, error) { return e.text(0) }},
	"valueText": {typ: types.StringType, run: func(e *Evaluator) (value, error) { return e.text(1) }},
	"headers":   {typ: types.MapType, run: (*Evaluator).headerMap},
	"partition": {typ: types.IntType, run: func(e *Evaluator) (value, error) {
		return types.Int(e.record.Partition), nil
	}},
	"offset": {typ: types.IntType, run: func(e *Evaluator) (value, error) { return types.Int(e.record.Offset), nil }},
	"timestamp": {typ: types.TimestampType, run: func(e *Evaluator) (value, error) {
		return types.Timestamp{Time: e.record.Timestamp.UTC()}, nil
	}},
}

// part returns the variable key or value.
func (e *Evaluator) part(i int) (placed, error) {
	p := &e.parts[i]
	if p.value != nil {
		return p.placed, nil
	}
	d, _, err := e.source.Decoded(e.record, partNames[i], false)
	data := partNames[i].Of(e.record)
	switch {
	case err != nil:
		return placed{}, err
	case d != nil:
		e.read += len(d.Text)
		e.indexes += d.Size()
		e.reserve()
		p.placed, err = e.place(d.Root())
		return p.placed, err
	}
	e.read += len(data)
	if serde.Structured(data) {
		e.indexes += document.IndexSize(data)
		e.reserve()
		d = &e.plain[i]
		d.Indexed = true
		if err = d.Parse(data); err == nil {
			p.value = d.Root()
			return p.placed, nil
		}
		p.malformed = fmt.Errorf("the %s cannot be read: %w", partNames[i], err)
	}
	e.keep(len(data))
	p.value = scalar(data)
	return p.placed, nil
}

// text returns the variable keyText or valueText.
func (e *Evaluator) text(i int) (value, error) {
	p := &e.parts[i]
	if p.text != nil {
		return p.text, nil
	}
	d, text, err := e.source.Decoded(e.record, partNames[i], true)
	if err != nil {
		return nil, err
	}
	if d == nil {
		text = partNames[i].Of(e.record)
	}
	e.read += len(text)
	e.keep(len(text))
	p.text = types.String(text)
	return p.text, nil
}

// headerMap has the last header of each name.
func (e *Evaluator) headerMap() (value, error) {
	if e.headers != nil {
		return e.headers, nil
	}
	all, places := pairs{}, map[string]int{}
	for _, h := range e.record.Headers {
		size := len(h.Key) + len(h.Value)
		e.read += elementBytes + size
		e.keep(2*elementBytes + size)
		if i, repeated := places[h.Key]; repeated {
			all[i+1] = scalar(h.Value)
			continue
		}
		places[h.Key] = len(all)
		all = append(all, types.String(h.Key), scalar(h.Value))
	}
	e.headers = all
	return all, nil
}
