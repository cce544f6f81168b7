package avro

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

const (
	// defaultsBudget lets an empty object expand to the defaults of the largest schema.
	defaultsBudget = 4 * schema.MaxBytes
	// likelyDefaults suffices for the defaults of a thousand fields.
	likelyDefaults = 256 << 10
	// keptSlots limits the stacks of an encoder that is used again.
	keptSlots = 16 << 10
)

// notation is a way to write values in JSON.
type notation uint8

const (
	plainNotation   notation = iota
	avroNotation             // unions are tagged, and logical types are not converted
	defaultNotation          // as avroNotation, but unions are not tagged
)

var (
	// errPlain means that a value is not in Avro's notation, but may be in the plain one.
	errPlain = errors.New("the value is not in Avro's JSON encoding")
	// errManyDefaults means that the defaults exceed likelyDefaults.
	errManyDefaults = errors.New("the value has many defaults")
)

// expanding lets one value at a time grow far beyond its JSON, which bounds the memory.
var expanding sync.Mutex

var encoders = sync.Pool{New: func() any { return new(encoder) }}

// encoder writes JSON as a payload. Its budget bounds the expansion of defaults and the search for union branches.
type encoder struct {
	out           []byte
	notation      notation
	budget, depth int
	// maxOut is the length of out at which no further default is written.
	maxOut      int
	firstBranch bool
	noted       noted

	// slots is a stack of the values of the open records' fields, and entries one of the open maps' entries.
	slots   []document.Value
	entries []entry
	text    []byte
}

// noted is what the encoder has seen in the values that it has written. An objection ends no search for a branch,
// because the enclosing value may yet turn out to be of another branch or notation.
type noted struct {
	// refusal stands whatever the other values of the input are.
	refusal *objection
	// asBytes is a decimal that was read as bytes, but could be digits. asDigits is one that can only be digits.
	asBytes, asDigits *objection
	showsAvro         bool
}

// objection is a reason to refuse a part of the value.
type objection struct {
	at    document.Value
	cause error
}

// in returns the objection as an error of the whole value, or nil for nil.
func (o *objection) in(root document.Value) error {
	if o == nil {
		return nil
	}
	err := o.cause
	for _, name := range slices.Backward(root.PathTo(o.at)) {
		err = within(name, err)
	}
	return errors.New(err.Error()) // it refers to the document
}

type entry struct {
	key   []byte
	value document.Value
}

func (s *parsed) Encode(json []byte, o schema.Options) ([]byte, error) {
	return schema.EncodeText(s, json, o)
}

func (s *parsed) AppendValue(b []byte, v document.Value, o schema.Options) ([]byte, error) {
	if schema.ExceedsValues(v.Raw(), maxJSONValues) {
		return nil, fmt.Errorf("the JSON has more than %d values", maxJSONValues)
	}
	e := encoders.Get().(*encoder)
	defer e.release()
	e.firstBranch, e.maxOut = o.FirstBranch, len(b)+likelyOutput(v.Raw())
	remarks, err := e.root(b, s.root, v, o.AvroJSON)
	if err != nil && errors.Is(err, errManyDefaults) {
		expanding.Lock()
		defer expanding.Unlock()
		e.maxOut += min(schema.MaxConverted(), math.MaxInt-e.maxOut)
		remarks, err = e.root(b, s.root, v, o.AvroJSON)
	}
	if err == nil && o.Remarks == nil {
		err = remarks.Judge(&remarks)
	} else if err == nil {
		*o.Remarks = remarks
	}
	switch {
	case err == nil:
		return e.out, nil
	case errors.Is(err, errManyDefaults):
		return nil, schema.ConversionTooLarge()
	case isFinal(err):
		return nil, err
	}
	return nil, errors.New(err.Error()) // it refers to the document
}

// likelyOutput returns the size that the payload for a JSON text has at most, unless it has many defaults.
func likelyOutput(text []byte) int {
	const bytesPerByte = 8 // of a double, whose JSON may have one digit
	return likelyDefaults + bytesPerByte*len(text)
}

func (e *encoder) release() {
	if cap(e.slots)+cap(e.entries)+cap(e.text) <= keptSlots {
		clear(e.entries[:cap(e.entries)])
		*e = encoder{slots: e.slots[:0], entries: e.entries[:0], text: e.text}
		encoders.Put(e)
	}
}

// root writes a whole value in one notation. Reading a part of it in each would take "19.99" for bytes beside an
// untagged union.
func (e *encoder) root(b []byte, n *node, v document.Value, avroJSON bool) (r schema.Remarks, _ error) {
	attempt := func(how notation) error {
		e.out, e.notation, e.budget, e.noted = b, how, defaultsBudget+budgetFor(v.Raw()), noted{}
		return e.value(n, v)
	}
	if !avroJSON {
		if err := attempt(plainNotation); err != nil {
			return r, err
		}
		return r, e.noted.refusal.in(v)
	}
	strictErr := attempt(avroNotation)
	if strictErr == nil {
		r.ShowsAvro = e.noted.showsAvro
		if e.noted.asDigits == nil {
			r.UnlessAvro = e.noted.asBytes.in(v)
			return r, e.noted.refusal.in(v)
		}
		r.IfAvro, strictErr = e.noted.asDigits.in(v), errPlain
	}
	if isFinal(strictErr) {
		return r, strictErr
	}
	r.ShowsPlain = true
	switch plainErr := attempt(plainNotation); {
	case plainErr == nil:
		return r, e.noted.refusal.in(v)
	case r.ShowsAvro:
		return r, r.IfAvro
	case isFinal(plainErr) || errors.Is(strictErr, errPlain):
		return r, plainErr
	}
	return r, strictErr
}

func (e *encoder) value(n *node, v document.Value) error {
	if e.budget -= 4*valueCost + n.logical.precision; e.budget < 0 {
		return errExpansion
	}
	if e.depth >= maxValueDepth {
		return errDepth
	}
	var err error
	e.depth++
	switch got := v.Kind(); {
	case n.kind == kindUnion:
		_, err = e.union(n, v)
	case got == document.Object && n.kind == kindRecord:
		err = e.record(n, v)
	case got == document.Object && n.kind == kindMap:
		err = e.sortedMap(n, v)
	case got == document.Array && n.kind == kindArray:
		err = e.array(n, v)
	case got == document.Object || got == document.Array:
		err = mismatch{n, v}
	default:
		e.budget -= len(v.Raw())
		err = e.scalar(n, v)
	}
	e.depth--
	return err
}

func (e *encoder) long(i int64) { e.out = binary.AppendVarint(e.out, i) }

func (e *encoder) bytes(data []byte) {
	e.long(int64(len(data)))
	e.out = append(e.out, data...)
}

func (e *encoder) array(n *node, v document.Value) error {
	count, end := 0, v.Next()
	for item := v.First(); item != end; item = item.Next() {
		count++
	}
	e.budget -= count
	if count > 0 {
		e.long(int64(count))
	}
	for i, item := 0, v.First(); item != end; i, item = i+1, item.Next() {
		if err := e.value(n.element, item); err != nil {
			return within(strconv.Itoa(i), err)
		}
	}
	e.long(0)
	return nil
}

// sortedMap writes the entries in the order of their keys, so that equal maps get the same bytes, and so the same
// partition. A repeated key has its last value.
func (e *encoder) sortedMap(n *node, v document.Value) error {
	base := len(e.entries)
	defer func() { e.entries = e.entries[:base] }()
	for name, end := v.First(), v.Next(); name != end; name = name.Next().Next() {
		key, err := schema.Unquote(name.Raw(), nil)
		if err != nil {
			return within(string(name.Unquoted()), err)
		}
		e.budget -= valueCost + len(key)
		e.entries = append(e.entries, entry{key, name.Next()})
	}
	entries := e.entries[base:]
	slices.Reverse(entries)
	slices.SortStableFunc(entries, func(a, b entry) int { return bytes.Compare(a.key, b.key) })
	entries = slices.CompactFunc(entries, func(a, b entry) bool { return bytes.Equal(a.key, b.key) })
	if len(entries) > 0 {
		e.long(int64(len(entries)))
	}
	for _, entry := range entries {
		e.bytes(entry.key)
		if err := e.value(n.element, entry.value); err != nil {
			return within(string(entry.key), err)
		}
	}
	e.long(0)
	return nil
}

func (e *encoder) record(n *node, v document.Value) error {
	base := len(e.slots)
	e.budget -= containerCost + len(n.fields)
	e.slots = append(e.slots, make([]document.Value, len(n.fields))...)
	err := e.fields(n, v, e.slots[base:])
	e.slots = e.slots[:base]
	return err
}

func (e *encoder) fields(n *node, v document.Value, slots []document.Value) error {
	next := 0 // members usually have the order of the fields
	for name, end := v.First(), v.Next(); name != end; name = name.Next().Next() {
		e.budget -= valueCost
		text := name.Unquoted()
		if next == len(n.fields) || n.fields[next].name != string(text) {
			f := n.fieldByName[string(text)]
			if f == nil {
				e.budget -= len(text)
				return within(string(text), unknownField{n})
			}
			next = f.position
		}
		slots[next] = name.Next()
		next++
	}
	for i, f := range n.fields {
		var err error
		if slots[i] != (document.Value{}) {
			err = e.value(f.typ, slots[i])
		} else {
			err = e.missing(f)
		}
		if err != nil {
			return within(f.name, err)
		}
	}
	return nil
}

var errMissing = errors.New("it is missing and has no default")

// isRequired reports whether a field has no default, and cannot be null.
func (f *field) isRequired() bool {
	return f.defaultValue == nil && f.typ.kind != kindNull && f.typ.branchByLabel[string(kindNull)] == nil
}

// missing writes a field's default, or else null.
func (e *encoder) missing(f *field) error {
	if f.defaultValue == nil {
		e.budget -= 4*valueCost + len(f.typ.branches)
		if f.isRequired() {
			return errMissing
		}
		if f.typ.kind == kindUnion {
			e.long(int64(slices.Index(f.typ.branches, f.typ.branchByLabel[string(kindNull)])))
		}
		return nil
	}
	if len(e.out) > e.maxOut {
		return errManyDefaults
	}
	outer := e.notation
	e.notation = defaultNotation
	err := e.value(f.typ, f.defaultDocument())
	e.notation = outer
	if err != nil && !isFinal(err) && outer != defaultNotation {
		err = fmt.Errorf("it is missing, and its default cannot be used: %w", err)
	}
	return err
}

// defaultDocument returns the default in the form that the encoder reads.
func (f *field) defaultDocument() document.Value {
	d := f.indexedDefault.Load()
	if d == nil {
		d = &document.Document{Indexed: true}
		_ = d.Parse(appendValue(nil, f.defaultValue, false)) // a schema's limits are below the parser's
		f.indexedDefault.Store(d)
	}
	return d.Root()
}

// mismatch is a JSON value of the wrong type. Like unknownField it is worded on demand, since most arise while a
// union's branches are tried.
type mismatch struct {
	want *node
	got  document.Value
}

func (e mismatch) Error() string {
	want := e.want.String()
	if e.want.kind == kindEnum {
		want += " (" + list(len(e.want.symbols), func(i int) string { return e.want.symbols[i] }) + ")"
	} else if e.want.logical.name != "" {
		want += " (" + e.want.logical.name + ")"
	}
	return fmt.Sprintf("expected %s, got %s", want, schema.Excerpt(e.got))
}

type unknownField struct{ record *node }

func (e unknownField) Error() string {
	names := list(len(e.record.fields), func(i int) string { return e.record.fields[i].name })
	return fmt.Sprintf("%s has no such field; it has %s", e.record, names)
}
