package document

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
	"strconv"
)

// Kind is the type of a value.
type Kind uint8

// The kinds of JSON, and then those that only a schema gives.
const (
	Null Kind = iota
	False
	True
	Number
	Array
	Object
	// Double is a floating-point number even if it is whole, and Decimal one whose digits are exact.
	Double
	Decimal
	// String and all later kinds are in quotes.
	String
	Integer
	// NonFinite is NaN, Infinity or -Infinity.
	NonFinite
	// Timestamp is in RFC 3339, and LocalTimestamp the same without a zone.
	Timestamp
	LocalTimestamp
	Date
	TimeOfDay
	// Duration is a number of seconds, followed by s.
	Duration
	// Symbol is the name of a Protobuf enum's value, whose Note has its number.
	Symbol
	// Base64 and Latin1 are bytes. Latin1 has a character for each.
	Base64
	Latin1
)

// InJSON returns the kind that a value has in JSON without a schema.
func (k Kind) InJSON() Kind {
	switch {
	case k == Double || k == Decimal:
		return Number
	case k > String:
		return String
	}
	return k
}

// node is a value, or the name of the member whose value follows it.
type node struct {
	start, end uint32
	// inside counts the nodes that follow and belong to this one.
	inside uint32
	kind   Kind
	// decimal marks an object that stands for a number.
	decimal bool
	// note counts the document's notes from 1, or is 0.
	note uint16
}

const (
	nodeBytes = 16
	// keptBytes limits the memory that Reset keeps for the next record.
	keptBytes = 1 << 20
)

// Document is one JSON value. A decoder appends to Text, and reports each value with Add, or with Open and Close.
type Document struct {
	Text []byte
	// Indexed must be set for a document whose values are read. Without it only the text is written.
	Indexed bool

	nodes []node
	notes notes
	// own is the document's buffer while Text belongs to the caller of Parse.
	own      []byte
	borrowed bool
	// compact means that Index has found no white space outside the strings.
	compact bool
}

// Reset empties the document. Its text and values become invalid.
func (d *Document) Reset() {
	if d.borrowed {
		d.Text, d.own, d.borrowed = d.own, nil, false
	}
	if cap(d.Text)+nodeBytes*cap(d.nodes) > keptBytes {
		d.Text, d.nodes = nil, nil
	}
	d.Text, d.nodes = d.Text[:0], d.nodes[:0]
	d.compact = false
	d.notes.trim()
}

// Size returns the bytes that the text and the index take.
func (d *Document) Size() int { return len(d.Text) + nodeBytes*len(d.nodes) }

// Add appends to the document a scalar or a member's name. The text is Text with that appended.
func (d *Document) Add(k Kind, text []byte) {
	if d.Indexed {
		d.nodes = append(d.nodes, node{start: uint32(len(d.Text)), end: uint32(len(text)), kind: k})
	}
	d.Text = text
}

// Retype changes the kind of the scalar that was added last.
func (d *Document) Retype(k Kind) {
	if d.Indexed {
		d.nodes[len(d.nodes)-1].kind = k
	}
}

// AddBool appends true or false.
func (d *Document) AddBool(b bool) {
	if b {
		d.Add(True, append(d.Text, "true"...))
	} else {
		d.Add(False, append(d.Text, "false"...))
	}
}

// AddNull appends null.
func (d *Document) AddNull() { d.Add(Null, append(d.Text, "null"...)) }

// AddName appends the name of a member, which has its quotes and escapes, between a comma if needed and a colon.
func (d *Document) AddName(quoted string) {
	d.Separate()
	d.Add(String, append(d.Text, quoted...))
	d.Text = append(d.Text, ':')
}

// Separate appends a comma, unless an array or object has just been opened.
func (d *Document) Separate() {
	if last := d.Text[len(d.Text)-1]; last != '[' && last != '{' {
		d.Text = append(d.Text, ',')
	}
}

// Open begins an Array or an Object, and returns the argument for Close.
func (d *Document) Open(k Kind) (opened int) {
	bracket := byte('{')
	if k == Array {
		bracket = '['
	}
	d.Add(k, append(d.Text, bracket))
	return len(d.nodes) - 1
}

// Close ends an Array or an Object.
func (d *Document) Close(k Kind, opened int) {
	bracket := byte('}')
	if k == Array {
		bracket = ']'
	}
	d.Text = append(d.Text, bracket)
	if d.Indexed {
		d.nodes[opened].end = uint32(len(d.Text))
		d.nodes[opened].inside = uint32(len(d.nodes) - opened - 1)
	}
}

// MarkDecimal notes that an open object is a decimal of Protobuf. Its member "value" has the digits, or if there is a
// member "scale", the unscaled bytes in base64.
func (d *Document) MarkDecimal(opened int) {
	if d.Indexed {
		d.nodes[opened].decimal = true
	}
}

// Position is a place in a document that is being written.
type Position struct{ text, node int }

// Position returns the place at which the next value begins.
func (d *Document) Position() Position { return Position{len(d.Text), len(d.nodes)} }

// TextFrom returns the text that was written since a position.
func (d *Document) TextFrom(p Position) []byte { return d.Text[p.text:] }

// Wrap makes the last value, which begins at a position, the only member of an object. The name has its quotes and
// escapes. The object is only in the text, so the value keeps its path in the index.
func (d *Document) Wrap(from Position, quoted []byte) {
	opening := slices.Concat([]byte("{"), quoted, []byte(":"))
	d.Text = append(slices.Insert(d.Text, from.text, opening...), '}')
	for i := from.node; i < len(d.nodes); i++ {
		d.nodes[i].start += uint32(len(opening))
		d.nodes[i].end += uint32(len(opening))
	}
}

// Member is where a member of the open object was written, without a comma. Key is its name before escaping.
type Member struct {
	Key      []byte
	From, To Position
}

// SortMembers sorts all members of the open object by their keys, and keeps the last of those with one key. It
// returns the bytes that it has moved.
func (d *Document) SortMembers(members []Member) (moved int) {
	sorted := true
	for i := 1; i < len(members) && sorted; i++ {
		sorted = bytes.Compare(members[i-1].Key, members[i].Key) < 0
	}
	if sorted {
		return 0
	}
	first := members[0].From
	text, nodes := slices.Clone(d.Text[first.text:]), slices.Clone(d.nodes[first.node:])
	d.Text, d.nodes = d.Text[:first.text], d.nodes[:first.node]
	slices.SortStableFunc(members, func(a, b Member) int { return bytes.Compare(a.Key, b.Key) })
	for i, m := range members {
		if i+1 < len(members) && bytes.Equal(m.Key, members[i+1].Key) {
			continue
		}
		d.Separate()
		shift := uint32(len(d.Text) - m.From.text) // wraps around for a member that moves to the front
		d.Text = append(d.Text, text[m.From.text-first.text:m.To.text-first.text]...)
		for _, n := range nodes[m.From.node-first.node : m.To.node-first.node] {
			n.start, n.end = n.start+shift, n.end+shift
			d.nodes = append(d.nodes, n)
		}
	}
	return len(text)
}

// Value is a value or a member's name in an indexed document.
type Value struct {
	d  *Document
	at int
}

// Root returns the outermost value.
func (d *Document) Root() Value { return Value{d, 0} }

// Kind returns the value's type.
func (v Value) Kind() Kind { return v.d.nodes[v.at].kind }

// IsDecimal reports whether the value is an object of MarkDecimal.
func (v Value) IsDecimal() bool { return v.d.nodes[v.at].decimal }

// Retype changes the kind of a scalar.
func (v Value) Retype(k Kind) { v.d.nodes[v.at].kind = k }

// Raw returns the value's JSON.
func (v Value) Raw() []byte {
	n := &v.d.nodes[v.at]
	return v.d.Text[n.start:n.end]
}

// AppendCompact appends the value's JSON without the white space outside its strings.
func (v Value) AppendCompact(b []byte) []byte {
	if v.d.compact {
		return append(b, v.Raw()...)
	}
	return AppendCompact(b, v.Raw())
}

// Unquoted returns the text of a value in quotes. It allocates only if there are escapes.
func (v Value) Unquoted() []byte {
	raw := v.Raw()
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1]
	}
	text, _ := jsontext.AppendUnquote(make([]byte, 0, len(raw)), raw) // invalid Unicode becomes U+FFFD
	return text
}

// First returns an array's first element, or an object's first name. If there is none, it is equal to Next.
func (v Value) First() Value { return Value{v.d, v.at + 1} }

// Next returns what follows the value: the next element or name, or a name's value. After the last one it is equal to
// the Next of the array or object, and must only be compared.
func (v Value) Next() Value { return Value{v.d, v.at + 1 + int(v.d.nodes[v.at].inside)} }

// PathTo returns the names and indexes that lead from a value to one inside it.
func (v Value) PathTo(inner Value) (path []string) {
	for v.at < inner.at {
		i, child := 0, v.First()
		for ; child.Next().at <= inner.at; i++ {
			child = child.Next()
		}
		path, v = append(path, v.childName(i)), child
	}
	return path
}

// childName names the child at an index of an array, or of an object's names and values.
func (v Value) childName(index int) string {
	if v.Kind() == Array {
		return strconv.Itoa(index)
	}
	name := v.First()
	for range index - 1 {
		name = name.Next()
	}
	return string(name.Unquoted())
}
