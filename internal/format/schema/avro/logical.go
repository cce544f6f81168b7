package avro

import (
	"strings"
	"time"
)

// logicalType describes how a value is shown in plain JSON. It has no name for an unknown or invalid logical type,
// which the specification says to ignore.
type logicalType struct {
	name string
	// Dates and times count units since 1970 or midnight.
	unit   time.Duration
	layout string
	// Decimals have a precision above zero.
	precision, scale int
	// constraint is set instead of the other fields.
	constraint constraint
}

const (
	day         = 24 * time.Hour
	timeLayout  = "15:04:05.999999999"
	localLayout = time.DateOnly + "T" + timeLayout
	uuidBytes   = 16
)

func logicalTypeOf(n *node) logicalType {
	if n.props == nil {
		return logicalType{}
	}
	text, _ := n.props.getString("logicalType")
	l := logicalType{name: text}
	base, unit := text, ""
	if dash := strings.LastIndexByte(text, '-'); dash >= 0 {
		base, unit = text[:dash], text[dash+1:]
	}
	l.unit = map[string]time.Duration{"millis": time.Millisecond, "micros": time.Microsecond, "nanos": time.Nanosecond}[unit]
	switch k := n.kind; {
	case text == "decimal" && (k == kindBytes || k == kindFixed):
		return decimalTypeOf(n)
	case text == "uuid" && k == kindFixed && n.size == uuidBytes:
	case text == "date" && k == kindInt:
		l.unit, l.layout = day, time.DateOnly
	case text == "time-millis" && k == kindInt, text == "time-micros" && k == kindLong:
		l.layout = timeLayout
	case base == "timestamp" && l.unit != 0 && k == kindLong:
		l.layout = time.RFC3339Nano
	case base == "local-timestamp" && l.unit != 0 && k == kindLong:
		l.layout = localLayout
	default:
		return logicalType{constraint: constraintOf(n, text)}
	}
	return l
}
