package protobuf

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// occurrence is a field's value in a payload, without its tag and its length.
type occurrence struct {
	field *fieldView
	data  []byte
	// packed means that data has several values of a list.
	packed bool
}

const (
	occurrenceBytes = 40
	// keptOccurrences limits the stack that a decoder keeps for the next payload.
	keptOccurrences = 1 << 14
)

// decoder writes a payload's JSON without building a message. Fields may come in any order, repeat and override each
// other, so it lists those of one message on a stack before it writes them.
type decoder struct {
	*parsed
	out       *document.Document
	jsonNames bool
	memory    schema.Allowance
	stack     []occurrence
	// cost is limited by maxDecodeCost.
	cost            int
	depth, anyDepth int
	// skipped means that a value was overridden or merged, and so has not been checked by itself.
	skipped bool
}

var decoders = sync.Pool{New: func() any { return new(decoder) }}

func (s *parsed) Decode(payload []byte, o schema.Options) (_ []byte, err error) {
	defer recoverAsError(&err)
	r, err := s.messageOf(payload)
	if err != nil {
		return nil, err
	}
	text, err := s.toJSON(r.message, r.data, o)
	if err != nil {
		return nil, err
	}
	if err := r.checkAmbiguity(o.MixedIndexes); err != nil {
		return nil, err
	}
	return text, nil
}

func (s *parsed) toJSON(m protoreflect.MessageDescriptor, data []byte, o schema.Options) ([]byte, error) {
	d := decoders.Get().(*decoder)
	*d = decoder{parsed: s, out: o.Document(data), jsonNames: o.JSONNames, stack: d.stack[:0]}
	defer d.release()
	if err := d.memory.Begin(data); err != nil {
		return nil, err
	}
	d.stack = append(d.stack, occurrence{data: data})
	if e := d.message(s.viewOf(m), d.stack, nil); e != nil {
		return nil, e.within(m)
	}
	if d.skipped {
		w := walker{extensions: s.types}
		if err := w.check(m, data); err != nil {
			return nil, err
		}
	}
	return d.out.Text, nil
}

func (d *decoder) release() {
	d.memory.Release()
	if cap(d.stack) <= keptOccurrences {
		*d = decoder{stack: d.stack}
		decoders.Put(d)
	}
}

func failure(format string, args ...any) *fieldError {
	return &fieldError{err: fmt.Errorf(format, args...)}
}

// locate adds a field to the path of an error, which may be nil.
func locate(e *fieldError, f *fieldView) *fieldError {
	if e != nil {
		e.path = append(e.path, string(f.descriptor.Name()))
	}
	return e
}

func (d *decoder) charge(cost int) *fieldError {
	if d.cost += cost; d.cost > maxDecodeCost {
		return failure("converting the payload to JSON would take more than %d MiB", maxDecodeCost>>20)
	}
	if err := d.memory.Cover(d.out.Size() + occurrenceBytes*len(d.stack)); err != nil {
		return &fieldError{err: err}
	}
	return nil
}

// message writes the message that results from merging the parts. With a typeURL it is the content of an Any.
func (d *decoder) message(m *messageView, parts []occurrence, typeURL []byte) *fieldError {
	base := len(d.stack)
	d.depth++
	all, e := d.split(m, parts)
	switch {
	case e != nil:
	case m.wellKnown != "":
		e = d.wellKnown(m, all)
	default:
		e = d.object(m, all, typeURL, len(parts) > 0)
	}
	d.depth--
	d.stack = d.stack[:base]
	return e
}

// split pushes the known fields of a message on the stack, and returns them in the order of the JSON.
func (d *decoder) split(m *messageView, parts []occurrence) ([]occurrence, *fieldError) {
	if d.depth > schema.MaxNesting {
		return nil, failure("messages are nested more than %d deep", schema.MaxNesting)
	}
	if e := d.charge(m.cost); e != nil {
		return nil, e
	}
	base, sorted, inOneofs := len(d.stack), true, 0
	for _, part := range parts {
		for data := part.data; len(data) > 0; {
			o, rest, e := d.next(m, data)
			if e != nil {
				return nil, e
			}
			data = rest
			if o.field == nil {
				continue
			}
			if n := len(d.stack); n > base && compareFields(d.stack[n-1].field, o.field) > 0 {
				sorted = false
			}
			if o.field.oneof >= 0 {
				inOneofs++
			}
			d.stack = append(d.stack, o)
			if err := d.memory.Cover(occurrenceBytes * len(d.stack)); err != nil {
				return nil, &fieldError{err: err}
			}
		}
	}
	all := d.stack[base:]
	if inOneofs > 1 {
		all = dropOverridden(m, all)
		d.skipped = d.skipped || len(all) < len(d.stack)-base
	}
	if !sorted {
		slices.SortStableFunc(all, func(a, b occurrence) int { return compareFields(a.field, b.field) })
	}
	return all, nil
}

// next reads one field. An unknown one is valid, since a newer writer may have added it, but a wrong wire type is not.
func (d *decoder) next(m *messageView, data []byte) (o occurrence, rest []byte, _ *fieldError) {
	number, got, n := protowire.ConsumeTag(data)
	if n < 0 || number > protowire.MaxValidNumber {
		return o, nil, failure("a field's tag is malformed")
	}
	data, o.field = data[n:], d.fieldNumbered(m, number)
	switch got {
	case protowire.BytesType:
		o.data, n = protowire.ConsumeBytes(data)
	case protowire.StartGroupType:
		o.data, n = protowire.ConsumeGroup(number, data)
	default:
		n = protowire.ConsumeFieldValue(number, got, data)
		o.data = data[:max(n, 0)]
	}
	f := o.field
	switch {
	case n < 0 && f == nil:
		return o, nil, &fieldError{[]string{fmt.Sprintf("(unknown field %d)", number)}, errTruncatedValue}
	case n < 0:
		return o, nil, locate(&fieldError{err: errTruncatedValue}, f)
	case f == nil || got == f.wireType:
	case got == protowire.BytesType && f.list && f.message == nil:
		o.packed = true
	default:
		const format = "the value has wire type %d, and a field of type %s has wire type %d"
		return o, nil, locate(failure(format, got, f.kind, f.wireType), f)
	}
	return o, data[n:], nil
}

var errTruncatedValue = errors.New("the value is truncated or malformed")

// dropOverridden keeps of each oneof what follows the last value of another field than the final one.
func dropOverridden(m *messageView, all []occurrence) []occurrence {
	type state struct {
		final  *fieldView
		closed bool
	}
	var few [16]state
	oneofs := append(few[:0], make([]state, m.descriptor.Oneofs().Len())...)
	kept := len(all)
	for _, o := range slices.Backward(all) {
		if o.field.oneof >= 0 {
			s := &oneofs[o.field.oneof]
			if s.final == nil {
				s.final = o.field
			}
			if s.closed = s.closed || s.final != o.field; s.closed {
				continue
			}
		}
		kept--
		all[kept] = o
	}
	return all[kept:]
}

// cut separates the leading occurrences of a field from the others.
func cut(all []occurrence, f *fieldView) (values, others []occurrence) {
	n := 0
	for n < len(all) && all[n].field == f {
		n++
	}
	return all[:n], all[n:]
}

// object writes an ordinary message. Fields without presence are written even if they have their default.
func (d *decoder) object(m *messageView, all []occurrence, typeURL []byte, present bool) *fieldError {
	opened := d.out.Open(document.Object)
	if m.decimal {
		d.out.MarkDecimal(opened)
	}
	if typeURL != nil {
		d.addType(typeURL)
	}
	for i := 0; i < len(m.fields) || len(all) > 0; i++ {
		var f *fieldView
		if i < len(m.fields) {
			f = m.fields[i]
		} else { // an extension
			f = all[0].field
			d.cost += len(f.protoName)
		}
		var values []occurrence
		values, all = cut(all, f)
		switch {
		case len(values) == 0 && f.required && present:
			return locate(failure("the required field is missing"), f)
		case f.optional && !slices.ContainsFunc(values, occurrence.hasValue):
			continue
		case d.jsonNames:
			d.out.AddName(f.jsonName)
		default:
			d.out.AddName(f.protoName)
		}
		if e := d.field(f, values); e != nil {
			return locate(e, f)
		}
	}
	d.out.Close(document.Object, opened)
	return nil
}

func (o occurrence) hasValue() bool { return !o.packed || len(o.data) > 0 }

// field writes the value of a field, which has its default if there is no occurrence.
func (d *decoder) field(f *fieldView, values []occurrence) *fieldError {
	switch {
	case f.isMap:
		return d.entries(f.message(), values)
	case f.list:
		return d.list(f, values)
	}
	d.skipped = d.skipped || len(values) > 1
	if f.message != nil {
		return d.message(f.message(), values, nil)
	}
	return d.scalar(f, lastData(values))
}

// lastData returns the value that counts of a scalar field, or nil.
func lastData(values []occurrence) []byte {
	if len(values) == 0 {
		return nil
	}
	return values[len(values)-1].data
}

func (d *decoder) list(f *fieldView, values []occurrence) *fieldError {
	opened := d.out.Open(document.Array)
	for i, o := range values {
		var e *fieldError
		switch {
		case o.packed:
			e = d.packed(f, o.data)
		case f.message != nil:
			d.out.Separate()
			e = d.message(f.message(), values[i:i+1], nil)
		default:
			d.out.Separate()
			e = d.scalar(f, o.data)
		}
		if e != nil {
			return e
		}
	}
	d.out.Close(document.Array, opened)
	return nil
}

func (d *decoder) packed(f *fieldView, data []byte) *fieldError {
	for len(data) > 0 {
		n := protowire.ConsumeFieldValue(0, f.wireType, data)
		if n < 0 {
			return failure("a packed value is truncated or malformed")
		}
		d.out.Separate()
		if e := d.scalar(f, data[:n]); e != nil {
			return e
		}
		data = data[n:]
	}
	return nil
}
