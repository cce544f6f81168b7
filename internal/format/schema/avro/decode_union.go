package avro

import (
	"slices"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// plainBranch writes the plain JSON of a union's value. It names the branch only if the encoder would not take it for
// the value alone (decision 158).
func (d *decoder) plainBranch(union *node, at, depth int) error {
	branch, from := union.branches[at], d.out.Position()
	if err := d.decode(branch, depth+1); err != nil {
		return err
	}
	text := d.out.TextFrom(from)
	named := d.mayLeave(union, branch, text) && !d.returnsTo(union, at, text)
	if named {
		d.budget -= len(text) / movesPerUnit
		d.out.Wrap(from, appendString(nil, branch.label()))
	}
	// A filter could not tell the branch "map" from a key of that name.
	if named || branch.kind != kindMap || d.notesMaps {
		d.out.Annotate(from, document.Note{Branch: branch.label()})
	}
	return nil
}

// mayLeave reports whether the encoder might read the JSON of a branch in another way. It spares most values a trial.
func (d *decoder) mayLeave(union, branch *node, text []byte) bool {
	const fewBranches = 4
	if len(union.branches) > fewBranches && !d.spend(len(union.branches)) {
		return true
	}
	got := kindOfText(text)
	for _, other := range union.branches {
		if other != branch && mayAccept(other, got) && d.mayTakeFields(other, branch) {
			return true
		}
	}
	if got != document.Object || len(branch.fields) > 1 || text[1] != '"' {
		return false
	}
	name, _ := schema.Unquote(text[1:schema.EndOfString(text, 1)+1], nil) // the decoder writes whole characters
	return len(union.appendNamed(nil, name)) > 0
}

// spend charges the budget for trials, and reports whether some is left. Without it, branches are named untried.
func (d *decoder) spend(cost int) bool {
	d.trials -= cost
	return d.trials >= 0
}

// mayTakeFields is false if both types are records, and the first lacks a field of the second.
func (d *decoder) mayTakeFields(other, branch *node) bool {
	if other.kind != kindRecord {
		return true
	}
	for _, f := range slices.Backward(branch.fields) { // records mostly begin with the fields that they share
		if d.spend(valueCost) && other.fieldByName[f.name] == nil {
			return false
		}
	}
	return true
}

// kindOfText returns the kind of a JSON value that is not null. True stands for both Booleans.
func kindOfText(text []byte) document.Kind {
	switch text[0] {
	case '{':
		return document.Object
	case '[':
		return document.Array
	case '"':
		return document.String
	case 't', 'f':
		return document.True
	}
	return document.Number
}

// returnsTo asks the encoder whether it takes a text for a branch, so that the two cannot disagree.
func (d *decoder) returnsTo(union *node, at int, text []byte) (returns bool) {
	if !d.spend(len(text)) {
		return false
	}
	if d.memory.Cover(d.out.Size()+document.IndexSize(text)+len(text)) != nil {
		return false
	}
	e := encoders.Get().(*encoder)
	defer e.release()
	e.out, e.budget, e.maxOut = d.tried[:0], d.trials, likelyOutput(text)
	// After any error the branch is named, which is always read back.
	_ = schema.ParseJSON(text, func(v document.Value) error {
		chosen, err := e.union(union, v)
		returns = err == nil && chosen == at && e.noted.refusal == nil && !e.readAsTag(union, v)
		return nil
	})
	d.trials, d.tried = e.budget, e.out
	return returns
}

// readAsTag reports whether an object is read as its member. That is another value even in the same branch, as for a
// map whose only key is "map".
func (e *encoder) readAsTag(union *node, v document.Value) bool {
	at, err := e.tagged(union, v, nil)
	return at >= 0 || isFinal(err)
}

// hasOverlap reports whether a type has a union in which a string or an object can mean two branches.
func hasOverlap(n *node) bool {
	seen := map[*node]bool{}
	for todo := []*node{n}; len(todo) > 0; {
		n, todo = todo[len(todo)-1], todo[:len(todo)-1]
		if n == nil || seen[n] {
			continue
		}
		if n.kind == kindUnion && n.overlaps() {
			return true
		}
		seen[n] = true
		todo = append(append(todo, n.element), n.branches...)
		for _, f := range n.fields {
			todo = append(todo, f.typ)
		}
	}
	return false
}

// overlaps is hasOverlap for a union's own branches. A map can look like the name of any other branch.
func (n *node) overlaps() bool {
	count := func(k document.Kind) (branches int) {
		for _, b := range n.branches {
			if mayAccept(b, k) {
				branches++
			}
		}
		return branches
	}
	besideMap := n.branchByLabel[string(kindMap)] != nil && len(n.branches)-count(document.Null) > 1
	return besideMap || count(document.String) > 1 || count(document.Object) > 1
}
