package filter

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"millrace/internal/format/document"
)

// maxScanned is the number of members or elements up to which an object or array is searched without a table.
const maxScanned = 32

// table finds the parts of a large array or object in constant time, so that a loop with a lookup stays linear.
type table struct {
	// parts are the elements, or the names without those that are repeated later.
	parts []document.Value
	// names has the index in parts.
	names map[string]int
}

func (e *Evaluator) tableOf(v document.Value) *table {
	if t := e.tables[v]; t != nil {
		return t
	}
	t := &table{}
	if v.Kind() == document.Object {
		t.names = map[string]int{}
	}
	e.keep(4 * elementBytes)
	for part, end := v.First(), v.Next(); part != end; part = part.Next() {
		if t.names == nil {
			e.keep(elementBytes / 2)
			t.parts = append(t.parts, part)
			continue
		}
		e.keep(elementBytes + len(part.Raw()))
		if i, repeated := t.names[string(part.Unquoted())]; repeated {
			t.parts[i] = part
		} else {
			t.names[string(part.Unquoted())] = len(t.parts)
			t.parts = append(t.parts, part)
		}
		part = part.Next()
	}
	if e.tables == nil {
		e.tables = map[document.Value]*table{}
	}
	e.tables[v] = t
	return t
}

// findName returns an object's last member with a name.
func (e *Evaluator) findName(object document.Value, name string) (last document.Value, found bool) {
	e.scan(len(name))
	scanned := 0
	for n, end := object.First(), object.Next(); n != end; n = n.Next().Next() {
		scanned++
		if scanned > maxScanned {
			t := e.tableOf(object)
			i, found := t.names[name]
			return t.parts[i], found
		}
		// An escape is longer than what it stands for, but by six times at most.
		if length := len(n.Raw()) - len(`""`); length >= len(name) && length <= 6*len(name) {
			e.charge(length / bytesPerStep)
			if string(n.Unquoted()) == name {
				last, found = n, true
			}
		}
	}
	e.charge(scanned / 2)
	return last, found
}

// lookUp returns no value if a map lacks the key.
func (e *Evaluator) lookUp(m, key value) (placed, error) {
	if m, ok := m.(pairs); ok {
		i, err := e.find(key, m, 2)
		if i < 0 {
			return placed{}, err
		}
		return placed{value: m[i+1]}, nil
	}
	text, isText := asShown(key).(types.String)
	switch n := key.(type) {
	case types.Int:
		text = types.String(strconv.FormatInt(int64(n), 10))
	case types.Uint:
		text = types.String(strconv.FormatUint(uint64(n), 10))
	}
	switch name, found := e.findName(m.(document.Value), string(text)); {
	case !found, !isText && text == "":
		return placed{}, nil
	case !isText && name.Kind() != document.Integer:
		return placed{}, incomparable{operators.Equals, typeOf(key), types.StringType}
	default:
		return e.place(name.Next())
	}
}

// find returns the last index of a value among the elements or keys that a filter has listed, or -1. They may have
// several types, so it fails only if it can compare the value with none of them.
func (e *Evaluator) find(wanted value, listed []value, stride int) (_ int, failure error) {
	compared := false
	for i := len(listed) - stride; i >= 0; i -= stride {
		same, err := e.equal(wanted, listed[i])
		if same {
			return i, nil
		}
		compared, failure = compared || (err == nil && !isNull(listed[i])), cmp.Or(failure, err)
	}
	if compared {
		return -1, nil
	}
	return -1, failure
}

// field returns a member of a map, or the value of a union's branch. Other values have no members, but data that could
// not be read may.
func (e *Evaluator) field(of placed, name value, absent error) (member placed, err error) {
	container := asShown(of.value)
	isMap := typeOf(container) == types.MapType
	if isMap {
		if member, err = e.lookUp(container, name); member.value != nil || err != nil {
			return member, err
		}
	}
	switch {
	case of.isInBranch(name):
		return placed{value: of.value}, nil
	case isMap:
		return placed{}, absent
	}
	return placed{}, e.notContainer(container, absent)
}

// notContainer returns the error for taking a part of a value that has none.
func (e *Evaluator) notContainer(v value, otherwise error) error {
	switch v := v.(type) {
	case types.Bytes:
		return errBinary
	case types.String:
		for i := range e.parts {
			p := &e.parts[i]
			if p.malformed == nil {
				continue
			}
			e.scan(len(v))
			if p.value == value(v) {
				return p.malformed
			}
		}
	}
	return otherwise
}

var (
	errBinary     = errors.New("binary data without a known schema has no fields")
	errNoKey      = &AbsentError{"no such key"}
	errOutOfRange = &AbsentError{"an index is out of range"}
)

// index evaluates a[b].
func (e *Evaluator) index(of placed, key value) (placed, error) {
	text, isText := key.(types.String)
	if typeOf(of.value) != types.ListType || (isText && of.inUnion()) {
		member, err := e.field(of, key, errNoKey)
		if isText && err == error(errNoKey) {
			e.charge(parseSteps)
			err = &AbsentError{"no such key: " + string(text[:min(len(text), 100)])}
		}
		return member, err
	}
	i, ok := wholeNumber(asTyped(key))
	if !ok {
		return placed{}, fmt.Errorf("the index of a list must be a whole number, not %s", typeOf(key).TypeName())
	}
	if i < 0 || i >= int64(e.size(of.value)) {
		return placed{}, errOutOfRange
	}
	if built, ok := of.value.(list); ok {
		return placed{value: built[i]}, nil
	}
	array := of.value.(document.Value)
	if i >= maxScanned {
		return e.place(e.tableOf(array).parts[i])
	}
	element := array.First()
	for range i {
		element = element.Next()
	}
	return e.place(element)
}

// size returns the length of a list or map.
func (e *Evaluator) size(v value) int {
	switch v := v.(type) {
	case list:
		return len(v)
	case pairs:
		return len(v) / 2
	}
	container := v.(document.Value)
	if container.Kind() == document.Object {
		return len(e.tableOf(container).parts)
	}
	n, known := e.lengths[container]
	if known {
		return n
	}
	for element, end := container.First(), container.Next(); element != end; element = element.Next() {
		n++
	}
	e.charge(n / 4)
	if n > maxScanned {
		e.keep(elementBytes)
		if e.lengths == nil {
			e.lengths = map[document.Value]int{}
		}
		e.lengths[container] = n
	}
	return n
}

// cursor passes over the elements of a list, or the keys of a map. Only one of its three sources is set.
type cursor struct {
	built  []value
	stride int
	names  []document.Value
	// next and end are in an array.
	next, end document.Value
}

func (e *Evaluator) iterate(v value) (cursor, error) {
	switch v := asShown(v).(type) {
	case list:
		return cursor{built: v, stride: 1}, nil
	case pairs:
		return cursor{built: v, stride: 2}, nil
	case document.Value:
		if v.Kind() == document.Object {
			return cursor{names: e.tableOf(v).parts}, nil
		}
		return cursor{next: v.First(), end: v.Next()}, nil
	case types.Null:
		return cursor{}, errNull
	}
	return cursor{}, e.notContainer(v, fmt.Errorf("a list or a map is needed, not %s", typeOf(v).TypeName()))
}

func (c *cursor) done() bool { return len(c.built) == 0 && len(c.names) == 0 && c.next == c.end }

func (c *cursor) take(e *Evaluator) (placed, error) {
	e.charge(1)
	if len(c.built) > 0 {
		v := c.built[0]
		c.built = c.built[c.stride:]
		return placed{value: v}, nil
	}
	v := c.next
	if len(c.names) > 0 {
		v, c.names = c.names[0], c.names[1:]
	} else {
		c.next = v.Next()
	}
	return e.place(v)
}

// every reports whether test is true for each element of a list, or each key of a map.
func (e *Evaluator) every(container value, test func(value) (bool, error)) (bool, error) {
	c, err := e.iterate(container)
	ok := err == nil
	for built := e.built; ok && !c.done(); e.built = built {
		var element placed
		if element, err = c.take(e); err == nil {
			ok, err = test(element.value)
		}
		ok = ok && err == nil
	}
	return ok, err
}

func (e *Evaluator) equalLists(a, b value) (bool, error) {
	others, _ := e.iterate(b) // it is a list
	same, err := e.every(a, func(v value) (bool, error) {
		if others.done() {
			return false, nil
		}
		other, err := others.take(e)
		if err != nil {
			return false, err
		}
		return e.equal(v, other.value)
	})
	return same && others.done(), err
}

func (e *Evaluator) equalMaps(a, b value) (bool, error) {
	if e.size(a) != e.size(b) {
		return false, nil
	}
	return e.every(a, func(key value) (bool, error) {
		v, err := e.lookUp(a, key)
		if v.value == nil || err != nil {
			return false, err
		}
		other, err := e.lookUp(b, key)
		if other.value == nil || err != nil {
			return false, err
		}
		return e.equal(v.value, other.value)
	})
}

// contains evaluates a in b. testsNull means that the filter itself has null for a.
func (e *Evaluator) contains(in placed, wanted value, testsNull bool) (found bool, err error) {
	container := asShown(in.value)
	switch t := typeOf(container); {
	case t != types.ListType && in.isInBranch(wanted):
		return true, nil
	case t == types.MapType:
		var member placed
		member, err = e.lookUp(container, wanted)
		found = member.value != nil
	case t != types.ListType && in.inUnion():
	default:
		found, err = e.hasElement(container, wanted)
	}
	if operands, ok := err.(incomparable); ok {
		operands.operator = operators.In
		err = operands
	}
	if !found && isNull(wanted) && !testsNull {
		return false, cmp.Or(err, error(errNull))
	}
	return found, err
}

// hasElement searches a list. An element of a record that cannot be compared may be the wanted one, so it is an error
// unless another is equal.
func (e *Evaluator) hasElement(container, wanted value) (found bool, failure error) {
	if listed, ok := container.(list); ok {
		i, err := e.find(wanted, listed, 1)
		return i >= 0, err
	}
	lacks, err := e.every(container, func(v value) (bool, error) {
		same, err := e.equal(wanted, v)
		failure = cmp.Or(failure, err)
		return !same, nil
	})
	if !lacks {
		return err == nil, err
	}
	return false, failure
}

// concatenate adds two lists.
func (e *Evaluator) concatenate(a, b value) (value, error) {
	length := e.size(a) + e.size(b)
	e.build(elementBytes * length)
	sum := make(list, 0, length)
	for _, part := range []value{a, b} {
		for c, _ := e.iterate(part); !c.done(); {
			v, err := c.take(e)
			if err != nil {
				return nil, err
			}
			sum = append(sum, v.value)
		}
	}
	return sum, nil
}
