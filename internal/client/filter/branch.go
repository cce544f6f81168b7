package filter

import (
	"strings"

	"cel.dev/cel-go/common/types"

	"millrace/internal/format/document"
)

// placed is a value with its place in a record, or with the zero place. The place knows the branch of an Avro union.
type placed struct {
	value value
	at    document.Value
}

// placing is an evaluation whose result may be a part of a record.
type placing func(e *Evaluator) (placed, error)

// placedTerm returns the term of a variable, a field or an element.
func placedTerm(place placing) term {
	return term{typ: types.DynType, place: place, run: func(e *Evaluator) (value, error) {
		p, err := place(e)
		return p.value, err
	}}
}

// placed evaluates any term with its place.
func (t *term) placed(e *Evaluator) (placed, error) {
	if t.place != nil {
		return t.place(e)
	}
	v, err := t.run(e)
	return placed{value: v}, err
}

// place is load with the place.
func (e *Evaluator) place(at document.Value) (placed, error) {
	v, err := e.load(at)
	return placed{v, at}, err
}

// isInBranch reports whether a value is that of a union's branch with a full or a simple name. Such a value is also its
// own member of that name, as Avro's JSON encoding shows it.
func (p placed) isInBranch(name value) bool {
	note, _ := p.at.Note()
	text, isText := name.(types.String)
	if note.Branch == "" || !isText {
		return false
	}
	simple := note.Branch[strings.LastIndexByte(note.Branch, '.')+1:]
	return string(text) == note.Branch || string(text) == simple
}

// inUnion reports whether a value is that of a union's branch.
func (p placed) inUnion() bool {
	note, _ := p.at.Note()
	return note.Branch != ""
}
