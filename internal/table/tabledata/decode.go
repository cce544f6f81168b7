package tabledata

import (
	"errors"
	"fmt"

	"millrace/node/schemas"
)

// A partDecoder's cache is emptied at maxCachedColumns. Each schema and message also counts as entryColumns.
const (
	maxCachedColumns = 32 << 10
	entryColumns     = 64
)

// partDecoder sets the typed columns for the keys or the values of records.
type partDecoder struct {
	Part
	layout             Layout
	key, ignoreRenames bool

	schemas       map[schemas.Ref]*cachedSchema
	last          *cachedSchema
	embedded      embeddedSchemas
	cachedColumns int
	arena         Arena
}

type cachedSchema struct {
	Registered
	ref schemas.Ref
	// text is set instead of ref for a schema that its records carry.
	text     string
	missing  bool
	bindings map[string]*binding // by message
	last     *binding
}

func (s *cachedSchema) String() string {
	if s.text != "" {
		return "in the record"
	}
	return fmt.Sprint(s.ref)
}

// binding is how the values of one message become rows.
type binding struct {
	message  string
	decoder  Decoder
	root     projection
	metadata *[metadataColumns]int
	// names has the type's name, or that of each branch of a union.
	names    []Value
	outdated bool // the layout must evolve first
	err      error
	// rivals caches Converter.rivalsOf.
	rivals map[int][]rival
}

// decoded is the outcome for one key or value. Without a binding, the row is unchanged.
type decoded struct {
	binding *binding
	// removal takes its place for a change event without a row.
	removal  *binding
	typeName Value
	need     *Need
	err      error
	// malformed is set if err says that the payload is not of the schema.
	malformed bool
}

func (d *partDecoder) lookup(ref schemas.Ref) (*cachedSchema, error) {
	if d.last != nil && d.last.ref == ref && d.cachedColumns <= maxCachedColumns {
		return d.last, nil
	}
	d.limitCache()
	s := d.schemas[ref]
	if s == nil {
		registered, err := d.Lookup(ref)
		if errors.Is(err, ErrNotRegistered) {
			// This is not cached: a later record may have been produced after the schema was registered.
			return &cachedSchema{ref: ref, missing: true}, nil
		} else if err != nil {
			return nil, err
		}
		s = &cachedSchema{Registered: registered, ref: ref, bindings: map[string]*binding{}}
		d.schemas[ref] = s
		d.cachedColumns += entryColumns
	}
	d.last = s
	return s, nil
}

func (d *partDecoder) limitCache() {
	if d.schemas == nil || d.cachedColumns > maxCachedColumns {
		d.schemas, d.last, d.cachedColumns = map[schemas.Ref]*cachedSchema{}, nil, 0
		d.embedded = embeddedSchemas{byText: map[string]*cachedSchema{}}
	}
}

var (
	errPrivate = errors.New("cannot decode the record; the cause is omitted, since the schema is not the topic's")
	errStray   = errors.New("the schema is not the topic's, and gets no columns since readers may lack the permission " +
		"for it; register it under a subject of the topic, or set the topic's subject name strategy")
)

// decode leaves in the arena what the columns lack of the payload. An error quotes a private schema only once the table
// has adopted it, because only then do the table's readers need the permission to read it.
func (d *partDecoder) decode(row Row, s *cachedSchema, payload []byte) decoded {
	result := d.decodePayload(row, s, payload)
	adopted := s.last != nil && s.last.err == nil && !s.last.outdated
	if result.err != nil && result.err != errStray && s.Private && !adopted {
		result.err = errPrivate
	}
	return result
}

func (d *partDecoder) decodePayload(row Row, s *cachedSchema, payload []byte) decoded {
	if s.missing {
		return decoded{err: ErrNotRegistered, malformed: true}
	} else if s.Source == nil {
		return decoded{err: s.parseError()}
	}
	message, data, err := s.Source.RowMessage(payload, s.MixedIndexes)
	if err != nil {
		return decoded{err: err, malformed: true}
	}
	b := d.bindingOf(s, message)
	if b.err != nil {
		return decoded{err: b.err}
	}
	d.arena.Reset(len(data))
	v, err := b.decoder.Decode(data, &d.arena)
	if err != nil {
		return decoded{err: err, malformed: !errors.Is(err, errExpansion)}
	}
	if d.arena.change.removes() {
		return decoded{removal: b}
	}
	if d.arena.rejected != nil && d.layout.legacy() {
		return decoded{err: d.arena.rejected}
	}
	// Each reader of a table needs the permission for all its schemas, so one stray record would lock them out.
	if b.outdated && s.Guessed && s.Private {
		return decoded{err: errStray}
	}
	// Bytes that merely begin like a schema id must not add columns, so this follows decoding.
	if b.outdated {
		return decoded{need: &Need{Ref: s.ref, Message: message, Key: d.key, Embedded: s.text}}
	}
	if !v.Valid && b.flattens() && !d.layout.legacy() {
		d.arena.Inexact = true // its columns are those of a record whose fields are all null
	}
	name := b.typeName(v)
	err = b.root.applyRoot(row, v, &d.arena)
	if err == nil && d.layout.legacy() {
		err = d.arena.rejected
	}
	if err != nil {
		b.root.clearRoot(row)
		return decoded{err: err}
	}
	return decoded{binding: b, typeName: name}
}

func (d *partDecoder) bindingOf(s *cachedSchema, message string) *binding {
	if s.last != nil && s.last.message == message {
		return s.last
	}
	b := s.bindings[message]
	if b == nil {
		b = d.bind(s.Registered, message)
		s.bindings[message] = b
		d.cachedColumns += entryColumns + columnsFor(b.decoder.Type)
	}
	s.last = b
	return b
}

func (d *partDecoder) bind(s Registered, message string) *binding {
	decoder, err := d.layout.rowDecoder(s.Source, message, d.key)
	if err != nil {
		return &binding{message: message, err: err}
	}
	// The order of versions matters only for a type that the layout lacks, and Evolve places that.
	p, err := d.layout.plan(s.ID, versionOrder{}, decoder.Type, d.key)
	if err != nil {
		return &binding{message: message, err: err}
	}
	b := &binding{message: message, decoder: decoder, root: p.root, metadata: p.metadata}
	b.outdated = p.extended || (p.renamed && !d.ignoreRenames)
	if !decoder.Type.Union {
		b.names = []Value{nameValue(decoder.Type)}
		return b
	}
	for _, branch := range decoder.Type.Fields {
		b.names = append(b.names, nameValue(branch.Type))
	}
	return b
}

func nameValue(t SourceType) Value {
	if t.Name == "" {
		return Value{}
	}
	return BytesValue([]byte(truncate(t.Name, maxErrorBytes)))
}

func (b *binding) typeName(v Value) Value {
	if !b.decoder.Type.Union {
		return b.names[0]
	}
	for i := range v.Items {
		if v.Items[i].Valid {
			return b.names[i]
		}
	}
	return Value{}
}

// columnOf returns the position of a field's top-level column, if it has one of its own.
func (b *binding) columnOf(field int) (position int, found bool) {
	if b.outdated || b.root.wraps {
		return 0, false
	}
	part := &b.root.parts[field]
	return part.position, part.step != stepNoColumn && !part.wraps
}

// flattens reports whether the fields of a record are top-level columns, so that no column stands for the record itself.
func (b *binding) flattens() bool {
	if b.decoder.Type.Union {
		return len(b.root.diverted) > 0
	}
	return !b.root.wraps
}
