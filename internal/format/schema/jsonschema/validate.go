package jsonschema

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"time"
	"unicode/utf8"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"millrace/internal/format/schema"
)

const (
	maxRecordNesting = 200
	// A validation may take baseSteps, and stepsPerByte for each byte of the record. A step applies one subschema to one value.
	baseSteps    = 500_000
	stepsPerByte = 2
	// A step that fails keeps an error of stepCost bytes, so maxSteps bounds the memory.
	maxSteps = 2_500_000
	stepCost = 128
	// Most records need fewer than likelySteps, and likelyStepsPerValue for each value.
	likelySteps         = 1000
	likelyStepsPerValue = 8
	// maxTreeBytes limits a parsed record.
	maxTreeBytes = 128 << 20
	// timeLimit covers what steps do not measure, such as patterns. It is long, so that load does not decide a result.
	timeLimit = 5 * time.Second
)

var errTooComplex = errors.New("the record is too expensive to validate: the schema applies too many subschemas or patterns to its values")

var errNoCause = errors.New("$: the record does not match the schema, and is too complex to locate the cause")

// meter limits the work of the library, which has no way to cancel a validation. Callbacks charge it, and it unwinds the library's
// stack with a panic. The callbacks cannot tell validations apart, so a schema runs one at a time.
type meter struct {
	mu       sync.Mutex
	steps    int
	deadline time.Time
}

// exhausted is the panic that ends a metered run.
type exhausted struct{ err error }

// run calls f with a budget, and returns the steps that are left.
func (m *meter) run(steps int, limit time.Duration, f func()) (left int, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer func() {
		switch p := recover().(type) {
		case nil:
		case exhausted:
			err = p.err
		default:
			err = fmt.Errorf("the JSON Schema validator failed: %v", p)
		}
	}()
	m.steps, m.deadline = steps, time.Now().Add(limit)
	f()
	return m.steps, nil
}

func (m *meter) charge(steps int) {
	if m.steps -= steps; m.steps < 0 || time.Until(m.deadline) < 0 {
		panic(exhausted{errTooComplex})
	}
}

// instrument makes a subschema charge the meter. The format callback is the only one that the library calls before it descends, and it
// is free, because format is treated as an annotation. It also takes over enum and const, which the library would check earlier and
// by linear search.
func (m *meter) instrument(s *lib.Schema) {
	values, finite := allowedValues(s)
	allowed := make(map[string]bool, len(values))
	for _, v := range values {
		allowed[valueKey(v)] = true
	}
	// A subschema that fails on the type never reaches its callback, so its parent pays for it.
	branches := 1 + len(s.AllOf) + len(s.AnyOf) + len(s.OneOf)
	lookups := (len(s.Required) + len(s.Dependencies) + len(s.DependentRequired) + len(s.DependentSchemas)) / 8
	var notAllowed error
	if finite {
		notAllowed = &enumError{values}
	}
	s.Enum, s.Const = nil, nil
	s.Format = &lib.Format{Validate: func(value any) error {
		switch v := value.(type) {
		case map[string]any:
			m.charge(branches + lookups + len(v))
		case []any:
			m.charge(branches + len(v))
		default:
			m.charge(branches)
		}
		if finite && !allowed[valueKey(value)] {
			return notAllowed
		}
		return nil
	}}
}

// allowedValues combines enum and const.
func allowedValues(s *lib.Schema) (values []any, finite bool) {
	switch {
	case s.Const != nil && s.Enum != nil:
		key := valueKey(*s.Const)
		for _, v := range s.Enum.Values {
			if valueKey(v) == key {
				return []any{v}, true
			}
		}
		return nil, true
	case s.Const != nil:
		return []any{*s.Const}, true
	case s.Enum != nil:
		return s.Enum.Values, true
	}
	return nil, false
}

type enumError struct{ values []any }

func (e *enumError) Error() string { return "the allowed values are " + showAll(e.values) }

// accepts validates without collecting the reasons: below "not", the library stops at an object's first error and allocates little.
func (s *parsed) accepts(subschema *lib.Schema, value any) bool {
	negated := *s.empty
	negated.Bool, negated.Not = nil, subschema
	return negated.Validate(value) != nil
}

func (s *parsed) Validate(payload []byte) error {
	if !utf8.Valid(payload) {
		return errors.New("invalid JSON: it is not UTF-8")
	}
	depth, err := checkJSON(payload, maxRecordNesting)
	if err != nil {
		return err
	}
	values := schema.CountValues(payload)
	if treeBytes(payload, values) > maxTreeBytes {
		return fmt.Errorf("the record has too many objects and values: validating it would take more than %d MiB", maxTreeBytes>>20)
	}
	// Reserving the memory for all steps would let few validations run at once.
	limit := min(baseSteps+stepsPerByte*len(payload), maxSteps)
	likely := min(likelySteps+likelyStepsPerValue*values, limit)
	err = s.validate(payload, depth, likely)
	if likely < limit && (errors.Is(err, errTooComplex) || errors.Is(err, errNoCause)) {
		return s.validate(payload, depth, limit)
	}
	return err
}

// treeBytes estimates the memory of parsed JSON, which must be valid. A Go map with any member has room for eight.
func treeBytes(text []byte, values int) int64 {
	const valueBytes, mapBytes = 64, 320
	size := valueBytes * int64(values)
	for i := 0; i < len(text); i++ {
		if text[i] == '"' {
			i = schema.EndOfString(text, i)
		} else if text[i] == '{' && text[i+1] != '}' {
			size += mapBytes
		}
	}
	return size
}

func (s *parsed) validate(payload []byte, depth, steps int) error {
	defer schema.Reserve(max(schema.TreeCost(payload), stepCost*steps))()
	value, err := lib.UnmarshalJSON(bytes.NewReader(payload))
	if err != nil {
		return fmt.Errorf("invalid JSON: %w", err)
	}
	valid := false
	if _, err := s.meter.run(steps, timeLimit, func() { valid = s.accepts(s.root.compiled, value) }); err != nil || valid {
		return err
	}
	// Each error holds a copy of its path, so the search for the reasons gets fewer steps in a deep record.
	var reasons error
	_, err = s.meter.run(steps/(2+depth/4), timeLimit, func() { reasons = s.root.compiled.Validate(value) })
	if invalid, ok := reasons.(*lib.ValidationError); ok && err == nil {
		return errors.New(describe(invalid, jsonPath))
	}
	return errNoCause
}
