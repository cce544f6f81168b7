package document

import "math"

// Note is what a schema says about a value beyond its kind.
type Note struct {
	// Branch is the full name of the branch of an Avro union that has the value, or "".
	Branch string
	// Number is that of a Symbol.
	Number int32
}

// keptNotes limits the notes that Reset keeps for the next record, which mostly has the same ones.
const keptNotes = 1024

// notes has each note of a document once, so that a node needs only two bytes for it.
type notes struct {
	list    []Note
	numbers map[Note]uint16
}

func (n *notes) trim() {
	if len(n.list) > keptNotes {
		*n = notes{}
	}
}

// Annotate gives a note to the value that begins at a position. It does nothing once the document has 65,535 notes.
func (d *Document) Annotate(at Position, note Note) {
	if !d.Indexed {
		return
	}
	n := &d.notes
	number, known := n.numbers[note]
	if !known && len(n.list) < math.MaxUint16 {
		if n.numbers == nil {
			n.numbers = map[Note]uint16{}
		}
		n.list = append(n.list, note)
		number = uint16(len(n.list))
		n.numbers[note] = number
	}
	d.nodes[at.node].note = number
}

// Note returns the note of a value, if it has one. The zero Value has none.
func (v Value) Note() (_ Note, ok bool) {
	if v.d == nil || v.d.nodes[v.at].note == 0 {
		return Note{}, false
	}
	return v.d.notes.list[v.d.nodes[v.at].note-1], true
}
