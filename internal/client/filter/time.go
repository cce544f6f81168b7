package filter

import (
	"fmt"
	"slices"
	"time"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"millrace/internal/base/human"
	"millrace/internal/format/document"
)

// spellingSteps is the cost of trying all spellings of a time or a duration.
const spellingSteps = 32 * parseSteps

// The forms in which times are shown, with 0 for any digit.
const (
	timestampShape = "0000-00-00T00:00:00"
	timeOfDayShape = "00:00:00"
)

func isTimeKind(kind document.Kind) bool {
	switch kind {
	case document.Timestamp, document.LocalTimestamp, document.Date, document.TimeOfDay, document.Duration:
		return true
	}
	return false
}

// alignTime is align for a time or a duration, and a string in another form than the field's. The beginning of a time,
// such as "2026-03", is compared as text. A string that means nothing has no order in common with the field.
func (e *Evaluator) alignTime(q *quoted, s types.String) (value, value) {
	text := string(s)
	if len(text) > maxQuotedLength {
		return q.typed, s
	}
	e.charge(spellingSteps)
	isPrefix := false
	switch q.kind {
	case document.Duration:
		if d, err := human.ParseDuration(text); err == nil {
			return q.typed, types.Duration{Duration: d}
		}
	case document.TimeOfDay:
		if t, err := time.Parse("15:04", text); err == nil {
			return q.typed, sinceMidnight(t)
		}
		isPrefix = beginsShape(text, timeOfDayShape)
	default:
		isPrefix = beginsShape(text, timestampShape)
		if isPrefix && len(text) <= len(time.DateOnly) {
			break
		}
		if t, ok := human.ParseAbsoluteTime(text); ok {
			return q.typed, types.Timestamp{Time: t}
		}
	}
	if isPrefix {
		return q.shown, s
	}
	return q.typed, s
}

// beginsShape reports whether text is the beginning of a time of that shape.
func beginsShape(text, shape string) bool {
	if len(text) > len(shape) {
		return false
	}
	for i, c := range []byte(text) {
		if '0' <= c && c <= '9' {
			c = '0'
		}
		if c != shape[i] {
			return false
		}
	}
	return true
}

// sinceMidnight converts a time that was parsed without a date.
func sinceMidnight(t time.Time) types.Duration {
	return types.Duration{Duration: t.Sub(time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC))}
}

// unreadableTime explains why a time or a duration has no order in common with a string. For other operands it is nil.
func (e *Evaluator) unreadableTime(field, other value) error {
	q, isQuoted := field.(*quoted)
	s, isString := other.(types.String)
	if !isQuoted || !isString || !isTimeKind(q.kind) {
		return nil
	}
	e.charge(4 * parseSteps)
	return fmt.Errorf("%.64q cannot be read as a time or duration like the field's %q", s, q.shown)
}

// partialTime explains why a time is never equal to the beginning of one. For other operands it is nil.
func (e *Evaluator) partialTime(field, other value) error {
	q, isQuoted := field.(*quoted)
	s, isString := other.(types.String)
	if !isQuoted || !isString || !isTimeKind(q.kind) {
		return nil
	}
	if _, aligned := e.align(q, s); aligned != other || s == "" {
		return nil
	}
	return fmt.Errorf("%q is only the beginning of a time like the field's %q: use startsWith", s, q.shown)
}

var comparisons = []string{
	operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals,
	operators.Equals, operators.NotEquals,
}

// readTimes replaces a literal string that is compared with a timestamp or a duration by what it spells, as alignTime
// does beside a field, whose type is known only for each record.
func (c *compiler) readTimes(operator string, operands []ast.Expr, args []term) {
	if len(args) != 2 || !slices.Contains(comparisons, operator) {
		return
	}
	for i := range args {
		text, isString := args[i].constant.(types.String)
		switch other := args[1-i].typ.Kind(); {
		case !isString:
		case other == types.TimestampKind:
			isEquality := operator == operators.Equals || operator == operators.NotEquals
			args[i] = c.timeLiteral(operands[i], string(text), isEquality)
		case other == types.DurationKind:
			if d, err := human.ParseDuration(string(text)); err == nil {
				args[i] = constant(types.Duration{Duration: d}, types.DurationType)
			}
		}
	}
}

// timeLiteral reads an absolute time. A year, a month or a day stands for its beginning, which is equal to too little.
func (c *compiler) timeLiteral(at ast.Expr, text string, isEquality bool) term {
	if len(text) <= len(time.DateOnly) {
		if t, err := time.Parse(time.DateOnly[:len(text)], text); err == nil && len(text) >= len("2006") {
			if isEquality {
				return c.fail(at, "%q is only the beginning of a time: compare with >= and <", text)
			}
			return constant(types.Timestamp{Time: t}, types.TimestampType)
		}
	}
	t, ok := human.ParseAbsoluteTime(text)
	if !ok {
		return c.fail(at, "%.64q is not a time such as \"2026-01-31 14:00\"", text)
	}
	return constant(types.Timestamp{Time: t}, types.TimestampType)
}
