package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf8"

	"millrace/internal/format/schema"
)

// The memory that a conversion may take is proportional to its input, up to a limit. The costs are estimates in bytes.
const (
	baseBudget    = 256 << 10
	budgetPerByte = 1024
	maxBudget     = 256 << 20
	valueCost     = 32
	containerCost = 256 // a Go map
	maxValueDepth = 1000
)

var (
	errTruncated = errors.New("the payload ends too early")
	errExpansion = errors.New("the value is too large to convert: it expands far beyond its encoded size")
	errDepth     = fmt.Errorf("the value is nested more than %d levels deep", maxValueDepth)
)

func budgetFor(input []byte) int {
	return int(min(baseBudget+budgetPerByte*int64(len(input)), maxBudget))
}

// valueError names the field of a payload or a JSON value that is wrong.
type valueError struct {
	fields []string // from the innermost
	cause  error
}

func (e *valueError) Error() string { return "field " + fieldPath(e.fields) + ": " + e.cause.Error() }
func (e *valueError) Unwrap() error { return e.cause }

func within(field string, err error) error {
	located, ok := err.(*valueError)
	if !ok {
		located = &valueError{cause: err}
	}
	located.fields = append(located.fields, field)
	return located
}

// measurer skips through a payload without allocating, and charges each value to a budget. Records of empty records
// double with each level, and take no bytes at all.
type measurer struct {
	rest   []byte
	budget int
	// validates also checks UTF-8 and logical types.
	validates bool
}

// Validate also refuses what the specification forbids, but the decoder can still show: invalid UTF-8, and values
// outside their logical types.
func (s *parsed) Validate(payload []byte) error { return s.ValidateWithin(payload, nil) }

// ValidateWithin charges a payload when it is done, since its own budget ends it within a tenth of a second.
func (s *parsed) ValidateWithin(payload []byte, spend schema.Spend) error {
	const costPerStep = 4 * valueCost
	budget := budgetFor(payload)
	m := measurer{rest: payload, budget: budget, validates: true}
	err := m.value(s.root, 0)
	switch {
	case spend != nil && !spend((budget-m.budget)/costPerStep, 0):
		return schema.ErrInterrupted
	case err != nil:
		return err
	}
	return m.end()
}

func (m *measurer) end() error {
	if len(m.rest) > 0 {
		return fmt.Errorf("%d bytes remain after the end of the value: it was written with another schema", len(m.rest))
	}
	return nil
}

func (m *measurer) value(n *node, depth int) error {
	if m.budget -= valueCost + n.logical.scale; m.budget < 0 {
		return errExpansion
	}
	if depth >= maxValueDepth {
		return errDepth
	}
	switch n.kind {
	case kindBoolean:
		if len(m.rest) > 0 && m.rest[0] > 1 {
			return fmt.Errorf("%d is not a boolean", m.rest[0])
		}
		return m.skip(1)
	case kindInt, kindLong:
		i, err := m.long()
		if n.kind == kindInt && i != int64(int32(i)) {
			return fmt.Errorf("%d is out of range for an int", i)
		}
		if err != nil || !m.validates {
			return err
		}
		return n.logical.checkTimeOfDay(i)
	case kindFloat, kindDouble:
		return m.skip(int64(n.kind.bits() / 8))
	case kindBytes, kindString, kindFixed:
		return m.content(n)
	case kindEnum:
		i, err := m.index(n, len(n.symbols))
		if err == nil {
			m.budget -= len(n.symbols[i])
		}
		return err
	case kindUnion:
		i, err := m.index(n, len(n.branches))
		if err != nil {
			return err
		}
		branch := n.branches[i]
		if branch.kind != kindNull {
			m.budget -= containerCost + len(branch.fullName)
		}
		return m.value(branch, depth+1)
	case kindArray, kindMap:
		return m.blocks(n, depth)
	case kindRecord:
		m.budget -= containerCost
		for _, f := range n.fields {
			m.budget -= valueCost + len(f.name)
			if err := m.value(f.typ, depth+1); err != nil {
				return within(f.name, err)
			}
		}
	}
	return nil
}

// mapKey is the type of a map's keys.
var mapKey = &node{kind: kindString}

// content checks a string, bytes or a fixed.
func (m *measurer) content(n *node) (err error) {
	length := int64(n.size)
	if n.kind != kindFixed {
		if length, err = m.long(); err != nil {
			return err
		}
	}
	data := m.rest
	if err := m.skip(length); err != nil || !m.validates {
		return err
	}
	if n.kind == kindString && !utf8.Valid(data[:length]) {
		return errors.New("the string is not valid UTF-8")
	}
	return n.logical.checkContent(data[:length])
}

func (m *measurer) blocks(n *node, depth int) error {
	if n.kind == kindMap {
		m.budget -= containerCost
	}
	return m.eachItem(func() error {
		if n.kind == kindMap {
			if err := m.content(mapKey); err != nil {
				return err
			}
		}
		return m.value(n.element, depth+1)
	})
}

// eachItem reads the blocks of an array or a map. Items can be empty, so read must charge a budget.
func (m *measurer) eachItem(read func() error) error {
	for {
		count, err := m.long()
		if err != nil || count == 0 {
			return err
		}
		items := uint64(count)
		if count < 0 { // the block's size in bytes follows
			items = -items
			if _, err := m.long(); err != nil {
				return err
			}
		}
		for range items {
			if err := read(); err != nil {
				return err
			}
		}
	}
}

func (m *measurer) long() (int64, error) {
	i, length := binary.Varint(m.rest)
	if length == 0 {
		return 0, errTruncated
	} else if length < 0 {
		return 0, errors.New("an integer has more than 64 bits")
	}
	m.rest = m.rest[length:]
	return i, nil
}

// index reads the position of a union's branch or an enum's symbol.
func (m *measurer) index(n *node, count int) (int, error) {
	i, err := m.long()
	if err == nil && (i < 0 || i >= int64(count)) {
		return 0, fmt.Errorf("index %d is out of range for %s", i, n)
	}
	return int(i), err
}

func (m *measurer) skip(length int64) error {
	if length < 0 {
		return fmt.Errorf("the length %d is negative", length)
	} else if length > int64(len(m.rest)) {
		return errTruncated
	}
	m.rest = m.rest[length:]
	return nil
}
