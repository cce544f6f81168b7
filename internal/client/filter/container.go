package filter

import (
	"errors"
	"fmt"
	"strconv"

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

// lookUp returns nil if a map lacks the key.
func (e *Evaluator) lookUp(m, key value) (value, error) {
	if m, ok := m.(pairs); ok {
		for i := len(m) - 2; i >= 0; i -= 2 {
			if same, err := e.equal(m[i], key); same || err != nil {
				return m[i+1], err
			}
		}
		return nil, nil
	}
	text, isText := asShown(key).(types.String)
	switch n := key.(type) {
	case types.Int:
		text = types.String(strconv.FormatInt(int64(n), 10))
	case types.Uint:
		text = types.String(strconv.FormatUint(uint64(n), 10))
	}
	name, found := e.findName(m.(document.Value), string(text))
	if !found || (!isText && name.Kind() != document.Integer) {
		return nil, nil
	}
	return e.load(name.Next())
}

// field returns a member of a map. Other values have none, but data that could not be read may.
func (e *Evaluator) field(of, name value, absent error) (value, error) {
	of = asShown(of)
	if typeOf(of) != types.MapType {
		return nil, e.notContainer(of, absent)
	}
	v, err := e.lookUp(of, name)
	if v == nil && err == nil {
		return nil, absent
	}
	return v, err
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
func index(e *Evaluator, of, key value) (value, error) {
	if typeOf(of) != types.ListType {
		v, err := e.field(of, key, errNoKey)
		if text, ok := key.(types.String); ok && err == error(errNoKey) {
			e.charge(parseSteps)
			err = &AbsentError{"no such key: " + string(text[:min(len(text), 100)])}
		}
		return v, err
	}
	i, ok := wholeNumber(asTyped(key))
	if !ok {
		return nil, fmt.Errorf("the index of a list must be a whole number, not %s", typeOf(key).TypeName())
	}
	if built, ok := of.(list); ok {
		if i < 0 || i >= int64(len(built)) {
			return nil, errOutOfRange
		}
		return built[i], nil
	}
	array := of.(document.Value)
	if i < 0 || i >= int64(e.size(array)) {
		return nil, errOutOfRange
	}
	if i >= maxScanned {
		return e.load(e.tableOf(array).parts[i])
	}
	element := array.First()
	for range i {
		element = element.Next()
	}
	return e.load(element)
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

func (c *cursor) take(e *Evaluator) (value, error) {
	e.charge(1)
	if len(c.built) > 0 {
		v := c.built[0]
		c.built = c.built[c.stride:]
		return v, nil
	}
	v := c.next
	if len(c.names) > 0 {
		v, c.names = c.names[0], c.names[1:]
	} else {
		c.next = v.Next()
	}
	return e.load(v)
}

// every reports whether test is true for each element of a list, or each key of a map.
func (e *Evaluator) every(container value, test func(value) (bool, error)) (bool, error) {
	c, err := e.iterate(container)
	ok := err == nil
	for built := e.built; ok && !c.done(); e.built = built {
		var v value
		if v, err = c.take(e); err == nil {
			ok, err = test(v)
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
		return e.equal(v, other)
	})
	return same && others.done(), err
}

func (e *Evaluator) equalMaps(a, b value) (bool, error) {
	if e.size(a) != e.size(b) {
		return false, nil
	}
	return e.every(a, func(key value) (bool, error) {
		v, err := e.lookUp(a, key)
		if v == nil || err != nil {
			return false, err
		}
		other, err := e.lookUp(b, key)
		if other == nil || err != nil {
			return false, err
		}
		return e.equal(v, other)
	})
}

// contains evaluates a in b.
func contains(e *Evaluator, wanted, container value) (value, error) {
	container = asShown(container)
	if typeOf(container) == types.MapType {
		v, err := e.lookUp(container, wanted)
		return types.Bool(v != nil), err
	}
	lacks, err := e.every(container, func(v value) (bool, error) {
		same, err := e.equal(wanted, v)
		return !same, err
	})
	return types.Bool(!lacks), err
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
			sum = append(sum, v)
		}
	}
	return sum, nil
}
