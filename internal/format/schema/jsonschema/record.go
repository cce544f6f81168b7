package jsonschema

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	lib "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

const (
	maxRecordNesting = 200
	// A validation may take baseSteps, and stepsPerByte for each byte of the record, up to maxSteps. A step applies one
	// subschema to one value.
	baseSteps    = 500_000
	stepsPerByte = 2
	maxSteps     = 2_500_000
	// maxTreeBytes limits a record by what it takes a reader that builds a tree.
	maxTreeBytes = 128 << 20
	// timeLimit covers what steps do not measure, such as patterns. It is long, so that load does not decide a result.
	timeLimit = 5 * time.Second
)

var errNoCause = errors.New("$: the record does not match the schema, and is too complex to locate the cause")

var errCostlyRequest = errors.New("the request is too expensive to validate: the schema applies too many subschemas " +
	"to its records; simplify the schema, or use smaller requests")

func (s *parsed) Validate(payload []byte) error { return s.ValidateWithin(payload, nil) }

func (s *parsed) ValidateWithin(payload []byte, spend schema.Spend) error {
	return schema.ReadJSON(payload, func(record document.Value) error { return s.validateWithin(record, spend) })
}

func (s *parsed) Encode(text []byte, o schema.Options) ([]byte, error) {
	return schema.EncodeText(s, text, o)
}

// AppendValue appends a valid record without its white space.
func (s *parsed) AppendValue(b []byte, v document.Value, _ schema.Options) ([]byte, error) {
	if schema.HasHalfSurrogate(v.Raw()) {
		return nil, fmt.Errorf("%s: %w", jsonPath(pathOfHalfSurrogate(v)), schema.ErrHalfSurrogate)
	}
	if err := s.validate(v); err != nil {
		return nil, err
	}
	return v.AppendCompact(b), nil
}

// pathOfHalfSurrogate locates the first such string in a value that has one.
func pathOfHalfSurrogate(v document.Value) []string {
	i, end := 0, v.Next()
	for child := v.First(); child != end; i, child = i+1, child.Next() {
		token, inName := strconv.Itoa(i), false
		if v.Kind() == document.Object {
			token, inName = string(child.Unquoted()), schema.HasHalfSurrogate(child.Raw())
			child = child.Next()
		}
		if inName {
			return []string{token}
		}
		if schema.HasHalfSurrogate(child.Raw()) {
			return append([]string{token}, pathOfHalfSurrogate(child)...)
		}
	}
	return nil
}

func (s *parsed) validate(record document.Value) error { return s.validateWithin(record, nil) }

// validateWithin first only decides, which allocates nothing. It looks for the reasons in a second run.
func (s *parsed) validateWithin(record document.Value, spend schema.Spend) error {
	if err := checkLimits(record); err != nil {
		return err
	}
	v := newValidator()
	defer v.release()
	v.spend = spend
	if valid, err := s.apply(v, record); err != nil || valid {
		return err
	}
	v.explains = true
	if _, err := s.apply(v, record); err != nil || len(v.reasons) == 0 {
		return errNoCause
	}
	text := describe(&lib.ValidationError{ErrorKind: &kind.Group{}, Causes: v.reasons}, jsonPath)
	if v.kept >= maxReasons {
		text += ", at least"
	}
	return errors.New(text)
}

// apply runs the validator once, within the steps of the record and of the request.
func (s *parsed) apply(v *validator, record document.Value) (valid bool, _ error) {
	bytes := len(record.Raw())
	own := min(baseSteps+stepsPerByte*bytes, maxSteps)
	steps := own
	if s.budget != nil {
		steps = min(own, s.budget.Available(bytes))
	}
	err := v.run(steps, timeLimit, func() { valid = v.check(s.rule, record, nil) })
	if s.budget != nil {
		s.budget.Settle(bytes, steps-v.steps)
	}
	if errors.Is(err, errTooComplex) && steps < own {
		return false, errCostlyRequest
	}
	return valid, err
}

// checkLimits applies the limits on a record's depth, numbers and size.
func checkLimits(record document.Value) error {
	switch size := treeBytes(record, 1); {
	case size < 0:
		return checkJSON(record.Raw(), maxRecordNesting) // it names the position
	case size > maxTreeBytes:
		return fmt.Errorf("the record has too many objects and values: reading it would take more than %d MiB",
			maxTreeBytes>>20)
	}
	return nil
}

// treeBytes estimates the memory of a value as a tree of Go values, in which a map with any member has room for eight.
// It returns -1 for too much nesting, or too large a number.
func treeBytes(v document.Value, depth int) (size int64) {
	const valueBytes, mapBytes = 64, 320
	got := v.Kind()
	switch {
	case got == document.Number && numberTooLarge(v.Raw()):
		return -1
	case got != document.Array && got != document.Object:
		return 0
	case depth > maxRecordNesting:
		return -1
	case got == document.Object && v.First() != v.Next():
		size = mapBytes
	}
	for child, end := v.First(), v.Next(); child != end; child = child.Next() {
		if got == document.Object {
			child = child.Next()
		}
		inside := treeBytes(child, depth+1)
		if inside < 0 {
			return -1
		}
		size += valueBytes + inside
	}
	return size
}
