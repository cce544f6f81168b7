package jsonschema

import (
	"bytes"
	"slices"
	"sync"

	lib "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"millrace/internal/format/document"
)

// nestedMember is a member whose value is an object or an array, and a rule for it.
type nestedMember struct {
	rule *rule
	name document.Value
}

// object descends into objects and arrays last. Alternatives mostly differ in a required name or a constant, and
// descending into each of them first would take exponential time in a tree.
func (v *validator) object(r *rule, x document.Value, seen evaluated) bool {
	o, present, nested := r.object, len(v.present), len(v.nested)
	v.charge(o.tracked/8, 0)
	v.present = append(v.present, make([]bool, o.tracked+1)...)
	valid := v.ownMembers(o, x, seen, present)
	if valid || v.explains {
		valid = v.requirements(r, x, present) && valid
	}
	for i := nested; i < len(v.nested) && (valid || v.explains); i++ {
		valid = v.member(v.nested[i].rule, v.nested[i].name, x.Next()) && valid
	}
	for _, d := range o.dependencies {
		if valid && d.rule != nil && v.present[present+d.track] {
			valid = v.inPlace(d.rule, x, seen)
		}
	}
	v.present, v.nested = v.present[:present], v.nested[:nested]
	return valid
}

// ownMembers checks the names and the scalar values, notes the tracked names from a position of present on, and adds
// the other values to nested.
func (v *validator) ownMembers(o *objectRule, x document.Value, seen evaluated, present int) bool {
	valid, end := true, x.Next()
	var forbidden []string
	for i, name := 0, x.First(); name != end && (valid || v.explains); i, name = i+1, name.Next().Next() {
		text := name.Unquoted()
		v.charge(1, len(text))
		m := o.members[string(text)]
		v.present[present+m.track] = true
		known := m.rule != nil
		if known {
			valid = v.applyOrDefer(m.rule, name, end) && valid
		}
		for _, p := range o.patterns {
			if p.pattern.matches(&v.meter, text) {
				known, valid = true, v.applyOrDefer(p.rule, name, end) && valid
			}
		}
		if !known && o.additional != nil {
			known, valid = true, v.applyOrDefer(o.additional, name, end) && valid
		}
		if known {
			seen.mark(i)
		} else if o.closed {
			valid = false
		}
		if !known && o.closed && v.explains {
			forbidden = append(forbidden, string(text))
		}
		if o.names != nil && !v.quietly(func() bool { return v.child(o.names, name, name, i) }) {
			valid = v.fail(func() lib.ErrorKind { return &kind.PropertyNames{Property: string(text)} })
		}
	}
	if forbidden != nil {
		v.fail(func() lib.ErrorKind { return &kind.AdditionalProperties{Properties: forbidden} })
	}
	return valid
}

func (v *validator) applyOrDefer(r *rule, name, end document.Value) bool {
	if got := name.Next().Kind(); got != document.Object && got != document.Array {
		return v.member(r, name, end)
	}
	v.charge(1, 0)
	v.nested = append(v.nested, nestedMember{r, name})
	return true
}

// member applies a rule to the value of a name. Of a repeated name only the last value counts, as for the parsers of
// Java and Python. The names are compared only after a failure.
func (v *validator) member(r *rule, name, end document.Value) bool {
	reasons, kept := len(v.reasons), v.kept
	if v.child(r, name.Next(), name, 0) {
		return true
	}
	if v.kept >= maxReasons && v.explains { // the record is known to be invalid
		return false
	}
	text := name.Unquoted()
	for later := name.Next().Next(); later != end; later = later.Next().Next() {
		v.charge(0, len(later.Raw()))
		if bytes.Equal(later.Unquoted(), text) {
			v.reasons, v.kept = v.reasons[:reasons], kept
			return true
		}
	}
	return false
}

// requirements checks which names an object has, and how many.
func (v *validator) requirements(r *rule, x document.Value, from int) bool {
	s, present := r.source, v.present[from:]
	isMissing := func(track int) bool { return !present[track] }
	missing := func(names []string, tracks []int) (list []string) {
		for i, track := range tracks {
			if isMissing(track) {
				list = append(list, names[i])
			}
		}
		return list
	}
	if slices.ContainsFunc(r.object.required, isMissing) {
		return v.fail(func() lib.ErrorKind { return &kind.Required{Missing: missing(s.Required, r.object.required)} })
	}
	for _, d := range r.object.dependencies {
		v.charge(0, 1+len(d.needs))
		if present[d.track] && slices.ContainsFunc(d.needs, isMissing) {
			return v.fail(func() lib.ErrorKind {
				return &kind.DependentRequired{Prop: d.name, Missing: missing(d.names, d.needs)}
			})
		}
	}
	if s.MinProperties == nil && s.MaxProperties == nil {
		return true
	}
	v.charge(0, len(x.Raw()))
	switch count := len(distinctNames(x)); {
	case s.MinProperties != nil && count < *s.MinProperties:
		return v.fail(func() lib.ErrorKind { return &kind.MinProperties{Got: count, Want: *s.MinProperties} })
	case s.MaxProperties != nil && count > *s.MaxProperties:
		return v.fail(func() lib.ErrorKind { return &kind.MaxProperties{Got: count, Want: *s.MaxProperties} })
	}
	return true
}

// distinctNames returns the names of an object in order, and of a repeated one the last.
func distinctNames(x document.Value) []document.Value {
	names := make([]document.Value, 0, countChildren(x))
	for name, end := x.First(), x.Next(); name != end; name = name.Next().Next() {
		names = append(names, name)
	}
	compare := func(a, b document.Value) int { return bytes.Compare(a.Unquoted(), b.Unquoted()) }
	slices.Reverse(names)
	slices.SortStableFunc(names, compare)
	return slices.CompactFunc(names, func(a, b document.Value) bool { return compare(a, b) == 0 })
}

func (v *validator) array(r *rule, x document.Value, seen evaluated) bool {
	s, a, count := r.source, r.array, countChildren(x)
	v.charge(0, count)
	switch {
	case s.MinItems != nil && count < *s.MinItems:
		return v.fail(func() lib.ErrorKind { return &kind.MinItems{Got: count, Want: *s.MinItems} })
	case s.MaxItems != nil && count > *s.MaxItems:
		return v.fail(func() lib.ErrorKind { return &kind.MaxItems{Got: count, Want: *s.MaxItems} })
	case a.closed && count > len(a.tuple):
		return v.fail(func() lib.ErrorKind { return &kind.AdditionalItems{Count: count - len(a.tuple)} })
	case s.UniqueItems && count > 1 && !v.unique(x):
		return false
	}
	valid, end := true, x.Next()
	for i, item := 0, x.First(); item != end && (valid || v.explains); i, item = i+1, item.Next() {
		itemRule := a.rest
		if i < len(a.tuple) {
			itemRule = a.tuple[i]
		}
		if itemRule == nil {
			break
		}
		valid = v.child(itemRule, item, document.Value{}, i) && valid
		seen.mark(i)
	}
	return valid && (a.contains == nil || v.contains(r, x, seen))
}

func (v *validator) contains(r *rule, x document.Value, seen evaluated) bool {
	s, end := r.source, x.Next()
	var matched []int
	for i, item := 0, x.First(); item != end; i, item = i+1, item.Next() {
		if !v.quietly(func() bool { return v.child(r.array.contains, item, document.Value{}, i) }) {
			continue
		}
		matched = append(matched, i)
		if s.DraftVersion >= 2020 {
			seen.mark(i)
		}
	}
	switch {
	case s.MinContains == nil && len(matched) == 0:
		return v.fail(func() lib.ErrorKind { return &kind.Contains{} })
	case s.MinContains != nil && len(matched) < *s.MinContains:
		return v.fail(func() lib.ErrorKind { return &kind.MinContains{Got: matched, Want: *s.MinContains} })
	case s.MaxContains != nil && len(matched) > *s.MaxContains:
		return v.fail(func() lib.ErrorKind { return &kind.MaxContains{Got: matched, Want: *s.MaxContains} })
	}
	return true
}

// comparing lets one validation at a time hold the keys of a large array.
var comparing sync.Mutex

func (v *validator) unique(x document.Value) bool {
	const large = 64 << 10
	if len(x.Raw()) > large {
		comparing.Lock()
		defer comparing.Unlock()
	}
	first, end := map[string]int{}, x.Next()
	for i, item := 0, x.First(); item != end; i, item = i+1, item.Next() {
		v.charge(1, len(item.Raw()))
		v.key = appendKey(v.key[:0], item)
		if earlier, repeated := first[string(v.key)]; repeated {
			return v.fail(func() lib.ErrorKind { return &kind.UniqueItems{Duplicates: [2]int{earlier, i}} })
		}
		first[string(v.key)] = i
	}
	return true
}
