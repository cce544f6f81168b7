package browse

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/filter"
	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
)

// matcher tests records against the Key, Phrase and Filter of a query. It is not safe for concurrent use.
type matcher struct {
	ctx   context.Context
	query *Query
	tally Tally
	// refuse, if not nil, may turn a record that is unjudged because it could not be decoded into an error.
	refuse func(*kgo.Record, error) error

	// reader decodes to plain JSON, and shown for the output. They may be the same.
	reader    serde.Reader
	shown     *serde.Reader
	evaluator *filter.Evaluator
	// formatted are the key and the value, if a format was chosen for them.
	formatted [2]document.Document
	// asBytes gives the filter the bytes of what cannot be decoded, instead of an error.
	asBytes bool
	// wantedKey is the query's key if that is JSON, and scratch a buffer for the key and the phrase.
	wantedKey *document.Document
	scratch   [2][]byte
	// hexKey has the bytes of the query's key if that can be their hex.
	hexKey []byte
	// encodedKeys has the results of encodeKey, and encodedKeyBytes their size.
	encodedKeys     map[keySchema][]byte
	encodedKeyBytes int
}

// newMatcher returns a matcher that works until ctx ends.
func newMatcher(ctx context.Context, d *serde.Decoder, q *Query) *matcher {
	m := &matcher{ctx: ctx, query: q, evaluator: filter.NewEvaluator(ctx)}
	m.reader = serde.Reader{Decoder: d, Indexed: q.Filter != nil || q.Key != nil}
	m.shown = &m.reader
	if wanted := (&document.Document{Indexed: true}); q.Key != nil && wanted.Parse(q.Key) == nil {
		m.wantedKey = wanted
	}
	if data, err := ParseHex(string(q.Key)); err == nil && len(data) > 0 && !q.ExactKey {
		m.hexKey = data
	}
	return m
}

// verdict is the result of a condition for a record. With a doubt it is not true, and may be neither.
type verdict struct {
	matched bool
	doubt   error
}

var conditions = []func(*matcher, *kgo.Record) (verdict, error){
	(*matcher).testKey, (*matcher).testPhrase, (*matcher).testFilter,
}

// matches reports whether a record meets all conditions, and counts it. After an error that is unknown.
func (m *matcher) matches(r *kgo.Record) (bool, error) {
	if inRange := m.query.inRange(r); !inRange || !m.query.Selective() {
		m.tally.Scanned++
		return inRange, nil
	}
	if err := m.ctx.Err(); err != nil {
		return false, err
	}
	var doubt error
	for _, test := range conditions {
		v, err := test(m, r)
		if v.doubt != nil && m.ctx.Err() != nil { // a schema's lookup may have been interrupted
			err = m.ctx.Err()
		}
		switch {
		case err != nil:
			return false, explainStop(err, r)
		case v.matched:
		case v.doubt == nil:
			m.tally.Scanned++
			return false, nil
		case doubt == nil || filter.IsAbsent(v.doubt): // the record does not match, whatever the other conditions are
			doubt = v.doubt
		}
	}
	return doubt == nil, m.count(r, doubt)
}

func (m *matcher) count(r *kgo.Record, doubt error) error {
	t := &m.tally
	undecoded, isUndecoded := doubt.(*undecodable)
	if isUndecoded && m.refuse != nil {
		if err := m.refuse(r, undecoded); err != nil {
			return err
		}
	}
	t.Scanned++
	switch {
	case doubt == nil:
	case filter.IsAbsent(doubt):
		t.Absent++
		if t.WhyAbsent == "" {
			t.WhyAbsent = doubt.Error()
		}
	default:
		t.Unjudged++
		if t.WhyUnjudged != "" {
			break
		}
		format := "at offset %d of %s-%d, %v"
		if isUndecoded {
			format = "offset %d of %s-%d was searched as bytes, without %v"
		}
		t.WhyUnjudged = fmt.Sprintf(format, r.Offset, r.Topic, r.Partition, doubt)
	}
	return nil
}

func explainStop(err error, r *kgo.Record) error {
	switch {
	case errors.Is(err, filter.ErrTooCostly):
		return &admin.Error{Kind: admin.Invalid, Hint: "use fewer nested loops and regular expressions",
			Message: fmt.Sprintf("the filter exceeds its cost limit at offset %d of partition %d",
				r.Offset, r.Partition)}
	case errors.Is(err, schema.ErrBusy):
		return &admin.Error{Kind: admin.Timeout, Message: err.Error(), Hint: "try again"}
	}
	return err
}

// undecodable is the doubt about a part that names a schema, but was not decoded with it.
type undecodable struct {
	schema string
	cause  error
}

func (u *undecodable) Error() string { return fmt.Sprintf("schema %s: %v", u.schema, u.cause) }
func (u *undecodable) Unwrap() error { return u.cause }

// read decodes a part with its schema. The result is nil for data without one, and with the doubt for data that may
// have had one.
func (m *matcher) read(r *kgo.Record, part serde.Part) (_ *serde.Reading, doubt error) {
	read := m.reader.Read(m.ctx, r, part)
	switch {
	case read.Err == nil:
		return read, nil
	case read.Err == serde.ErrNoSchema:
		return nil, nil
	}
	// Numbers look like schema ids, and any binary data may begin like a GUID.
	frame := &read.Frame
	resemblance := !frame.InHeader && (part == serde.Key || frame.Ref.ByGUID || serde.Guess(part.Of(r)).JSON != nil)
	unrelated := errors.Is(read.Err, serde.ErrUnknownSchema) || (read.Found != nil && read.Found.Guessed)
	if resemblance && unrelated {
		return nil, nil
	}
	return nil, &undecodable{fmt.Sprint(frame.Ref), read.Err}
}

// otherwiseShown returns the JSON of a decoded part if the output has another notation than the plain one, or nil.
func (m *matcher) otherwiseShown(r *kgo.Record, part serde.Part) []byte {
	if m.shown == &m.reader {
		return nil
	}
	return m.shown.Read(m.ctx, r, part).JSON
}

// Decoded implements filter.Source.
func (m *matcher) Decoded(r *kgo.Record, part serde.Part, asShown bool) (*document.Document, []byte, error) {
	if chosen := serde.Format(m.query.Formats.Of(part)); chosen != "" && chosen.Known() {
		return m.decodeChosen(r, part, chosen)
	}
	switch read, doubt := m.read(r, part); {
	case read != nil && asShown:
		return &read.Document, m.shown.Read(m.ctx, r, part).JSON, nil
	case read != nil:
		return &read.Document, nil, nil
	case m.asBytes:
		return nil, nil, nil
	default:
		return nil, nil, doubt
	}
}

func (m *matcher) decodeChosen(r *kgo.Record, part serde.Part, f serde.Format) (*document.Document, []byte, error) {
	decoded, err := f.Decode(r, part)
	if err != nil || decoded.JSON == nil {
		return nil, nil, err
	}
	d := &m.formatted[0]
	if part == serde.Value {
		d = &m.formatted[1]
	}
	d.Indexed = true
	if err := d.Parse(decoded.JSON); err != nil {
		return nil, nil, err
	}
	switch {
	case f != serde.Float32 && f != serde.Float64:
	case d.Root().Kind() == document.String:
		d.Retype(document.NonFinite)
	default:
		d.Retype(document.Double)
	}
	return d, decoded.Text(), nil
}

// testFilter gives a part that cannot be decoded a second chance as bytes, in which valueText may still find a word.
func (m *matcher) testFilter(r *kgo.Record) (verdict, error) {
	if m.query.Filter == nil {
		return verdict{matched: true}, nil
	}
	matched, doubt, err := m.evaluator.Test(m.query.Filter, r, m)
	if _, undecoded := doubt.(*undecodable); undecoded {
		m.asBytes = true
		matched, _, err = m.evaluator.Test(m.query.Filter, r, m)
		m.asBytes = false
	}
	if matched {
		doubt = nil
	}
	return verdict{matched, doubt}, err
}
