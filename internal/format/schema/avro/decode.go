package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// decoder writes a payload's JSON while it reads the payload, with fields in the schema's order and map keys sorted.
type decoder struct {
	measurer
	out      *document.Document
	memory   schema.Allowance
	avroJSON bool
	// notesMaps is that of the options.
	notesMaps bool
	// trials is the budget for finding out whether a union's plain JSON returns to its branch.
	trials int
	// tried is the buffer for the payloads of those trials.
	tried []byte
	// members is a stack of the entries of the maps that are open.
	members []document.Member
}

const (
	// memberBytes is the memory of a document.Member.
	memberBytes = 56
	// movesPerUnit is how many bytes of text may be moved for a unit of the budget.
	movesPerUnit = 4
)

func (s *parsed) Decode(payload []byte, o schema.Options) ([]byte, error) {
	d := decoder{rest: payload, budget: budgetFor(payload), out: o.Document(payload), avroJSON: o.AvroJSON}
	d.notesMaps, d.trials = o.NotesMaps, d.budget+defaultsBudget/2
	defer d.memory.Release()
	if err := d.memory.Begin(payload); err != nil {
		return nil, err
	}
	if err := d.decode(s.root, 0); err != nil {
		return nil, err
	}
	if err := d.end(); err != nil {
		return nil, err
	}
	return d.out.Text, nil
}

// decode charges what the measurer does, so that a payload that passes validation is also shown, memory permitting.
func (d *decoder) decode(n *node, depth int) error {
	if d.budget -= valueCost + n.logical.scale; d.budget < 0 {
		return errExpansion
	}
	if depth >= maxValueDepth {
		return errDepth
	}
	if err := d.memory.Cover(d.out.Size() + memberBytes*len(d.members)); err != nil {
		return err
	}
	switch n.kind {
	case kindNull:
		d.out.AddNull()
		return nil
	case kindInt, kindLong:
		return d.integer(n)
	case kindString, kindBytes, kindFixed:
		return d.text(n)
	case kindBoolean, kindFloat, kindDouble:
		return d.fixedWidth(n.kind)
	case kindEnum:
		i, err := d.index(n, len(n.symbols))
		if err == nil {
			d.budget -= len(n.symbols[i])
			addString(d.out, n.symbols[i])
		}
		return err
	case kindUnion:
		return d.union(n, depth)
	case kindArray:
		return d.array(n, depth)
	case kindMap:
		return d.entries(n, depth)
	}
	d.budget -= containerCost
	opened := d.out.Open(document.Object)
	for _, f := range n.fields {
		d.budget -= valueCost + len(f.name)
		d.out.Separate()
		addName(d.out, f.name)
		if err := d.decode(f.typ, depth+1); err != nil {
			return within(f.name, err)
		}
	}
	d.out.Close(document.Object, opened)
	return nil
}

func addString[T string | []byte](out *document.Document, s T) {
	text, _ := document.AppendQuoted(out.Text, s, document.Jackson) // as in Java, invalid UTF-8 becomes U+FFFD
	out.Add(document.String, text)
}

func addName[T string | []byte](out *document.Document, name T) {
	addString(out, name)
	out.Text = append(out.Text, ':')
}

func (d *decoder) integer(n *node) error {
	i, err := d.long()
	switch {
	case err != nil:
		return err
	case n.kind == kindInt && i != int64(int32(i)):
		return fmt.Errorf("%d is out of range for an int", i)
	case d.avroJSON || n.logical.layout == "" || !n.logical.addTime(d.out, i):
		d.out.Add(document.Number, strconv.AppendInt(d.out.Text, i, 10))
	}
	return nil
}

// take returns the next bytes.
func (d *decoder) take(length int64) ([]byte, error) {
	data := d.rest
	if err := d.skip(length); err != nil {
		return nil, err
	}
	return data[:length], nil
}

// prefixed returns the bytes after a length.
func (d *decoder) prefixed() ([]byte, error) {
	length, err := d.long()
	if err != nil {
		return nil, err
	}
	return d.take(length)
}

func (d *decoder) text(n *node) (err error) {
	var data []byte
	if n.kind == kindFixed {
		data, err = d.take(int64(n.size))
	} else {
		data, err = d.prefixed()
	}
	if err == nil {
		err = d.memory.CoverString(d.out.Size(), data, n.kind != kindString)
	}
	switch {
	case err != nil:
	case n.kind == kindString:
		addString(d.out, data)
	case !d.avroJSON && n.logical.addBinary(d.out, data):
	case n.logical.isDecimal() && looksLikeNumber(data): // the escape tells the encoder that these are bytes
		d.out.Add(document.Latin1, appendEscapingFirst(d.out.Text, data))
	default:
		d.out.Add(document.Latin1, appendBytes(d.out.Text, data))
	}
	return err
}

func (d *decoder) fixedWidth(k kind) error {
	size := k.bits() / 8
	if k == kindBoolean {
		size = 1
	}
	data, err := d.take(int64(size))
	switch {
	case err != nil:
	case k == kindDouble:
		addFloat(d.out, math.Float64frombits(binary.LittleEndian.Uint64(data)), 64)
	case k == kindFloat:
		addFloat(d.out, float64(math.Float32frombits(binary.LittleEndian.Uint32(data))), 32)
	case data[0] > 1:
		return fmt.Errorf("%d is not a boolean", data[0])
	default:
		d.out.AddBool(data[0] == 1)
	}
	return err
}

func (d *decoder) union(n *node, depth int) error {
	i, err := d.index(n, len(n.branches))
	if err != nil {
		return err
	}
	branch := n.branches[i]
	if branch.kind != kindNull {
		d.budget -= containerCost + len(branch.fullName)
	}
	switch {
	case branch.kind == kindNull:
		return d.decode(branch, depth+1)
	case !d.avroJSON:
		return d.plainBranch(n, i, depth)
	}
	opened := d.out.Open(document.Object)
	addName(d.out, branch.label())
	err = d.decode(branch, depth+1)
	d.out.Close(document.Object, opened)
	return err
}

func (d *decoder) array(n *node, depth int) error {
	opened := d.out.Open(document.Array)
	err := d.eachItem(func() error {
		d.out.Separate()
		return d.decode(n.element, depth+1)
	})
	d.out.Close(document.Array, opened)
	return err
}

func (d *decoder) entries(n *node, depth int) error {
	d.budget -= containerCost
	opened, first := d.out.Open(document.Object), len(d.members)
	err := d.eachItem(func() error {
		key, err := d.prefixed()
		if err == nil {
			err = d.memory.CoverString(d.out.Size(), key, false)
		}
		if err != nil {
			return err
		}
		d.out.Separate()
		from := d.out.Position()
		addName(d.out, key)
		err = d.decode(n.element, depth+1)
		d.members = append(d.members, document.Member{Key: key, From: from, To: d.out.Position()})
		return err
	})
	if err != nil {
		return err
	}
	// Each enclosing map may move the text again.
	d.budget -= d.out.SortMembers(d.members[first:]) / movesPerUnit
	d.members = d.members[:first]
	d.out.Close(document.Object, opened)
	return nil
}

func addFloat(out *document.Document, f float64, bits int) {
	if name := nonFinite(f); name != "" {
		out.Add(document.NonFinite, appendString(out.Text, name))
		return
	}
	if size := math.Abs(f); size != 0 && (size < 1e-6 || size >= 1e21) {
		out.Add(document.Double, strconv.AppendFloat(out.Text, f, 'e', -1, bits))
		return
	}
	b := strconv.AppendFloat(out.Text, f, 'f', -1, bits)
	if f == math.Trunc(f) {
		b = append(b, ".0"...) // so that a union of long and double reads it back as a double
	}
	out.Add(document.Double, b)
}

// appendBytes writes each byte as the character with its number, as the Avro specification says.
func appendBytes(b, data []byte) []byte {
	const digits = "0123456789abcdef"
	b = append(b, '"')
	for _, c := range data {
		switch {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c < ' ' || c > '~':
			b = append(b, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}
