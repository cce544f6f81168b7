package avro

import (
	"errors"
	"math"
	"unicode/utf8"

	"millrace/internal/format/document"
	"millrace/internal/table/tabledata"
)

var errNotUTF8 = errors.New("the string is not valid UTF-8")

// jsonColumn holds a record that occurs within itself, as plain JSON.
func jsonColumn(n *node) column {
	return column{tabledata.JSONText(), func(r *rowReader, v *tabledata.Value) error {
		m := measurer{rest: r.rest, budget: r.arena.Remaining()}
		if err := m.value(n, 0); err != nil {
			return err
		}
		if err := r.arena.Charge(r.arena.Remaining() - m.budget); err != nil {
			return err
		}
		text, err := r.appendJSON(nil, n)
		if errors.Is(err, errNotUTF8) {
			r.rest = m.rest
			r.arena.Reject(v, err)
			return nil
		} else if err != nil {
			return err
		}
		*v = tabledata.BytesValue(text)
		return r.arena.Charge(len(text))
	}}
}

// appendJSON converts a value whose size and depth have been measured.
func (r *rowReader) appendJSON(b []byte, n *node) (_ []byte, err error) {
	switch n.kind {
	case kindUnion:
		i, err := r.index(n, len(n.branches))
		if err != nil {
			return nil, err
		}
		// The text does not name the branch.
		nullable := len(n.branches) == 2 && (n.branches[0].kind == kindNull || n.branches[1].kind == kindNull)
		r.arena.Inexact = r.arena.Inexact || !nullable
		return r.appendJSON(b, n.branches[i])
	case kindEnum:
		i, err := r.index(n, len(n.symbols))
		if err != nil {
			return nil, err
		}
		return appendString(b, n.symbols[i]), nil
	case kindRecord:
		b = append(b, '{')
		for _, f := range n.fields {
			if b, err = r.appendJSON(appendKey(b, f.name), f.typ); err != nil {
				return nil, err
			}
		}
		return append(b, '}'), nil
	case kindArray:
		b = append(b, '[')
		err = r.eachItem(func() (err error) {
			b, err = r.appendJSON(comma(b), n.element)
			return err
		})
		return append(b, ']'), err
	case kindMap:
		b = append(b, '{')
		err = r.eachItem(func() error {
			key, err := r.text(n)
			if err == nil {
				b, err = r.appendJSON(appendKey(b, key), n.element)
			}
			return err
		})
		return append(b, '}'), err
	}
	if n.kind == kindString {
		text, err := r.text(n)
		return appendString(b, text), err
	}
	d := decoder{rest: r.rest, budget: math.MaxInt, out: &document.Document{Text: b}}
	err = d.decode(n, 0)
	r.rest = d.rest
	return d.out.Text, err
}

func (r *rowReader) text(n *node) (string, error) {
	data, err := r.content(n)
	if !utf8.Valid(data) {
		return "", errNotUTF8
	}
	return string(data), err
}
