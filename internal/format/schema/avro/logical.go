package avro

import (
	"encoding/hex"
	"fmt"
	"math"
	"strings"
	"time"
)

// logicalType describes how a value is shown in plain JSON. It is zero for an unknown or invalid logical type, which the
// specification says to ignore.
type logicalType struct {
	name string
	// Dates and times count units since 1970 or midnight.
	unit   time.Duration
	layout string
	// Decimals have a precision above zero.
	precision, scale int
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
		return logicalType{}
	}
	return l
}

// parse reads the plain JSON of a logical type. It returns false if v is to be read as the underlying type.
func (l logicalType) parse(n *node, v *value, how notation) (converted any, ok bool, err error) {
	plainString := v.is(jsonString) && how == plainNotation
	switch {
	case l.precision > 0 && (v.is(jsonNumber) || plainString):
		converted, err = l.parseDecimal(n, v)
		return converted, true, err
	case l.layout != "" && v.is(jsonString):
		converted, err = l.parseTime(v)
		return converted, true, err
	case l.name == "uuid" && plainString:
		data, err := hex.DecodeString(strings.ReplaceAll(v.text, "-", ""))
		if err != nil || len(data) != uuidBytes {
			return nil, true, fmt.Errorf("%s is not a UUID", excerpt(v))
		}
		return data, true, nil
	}
	return nil, false, nil
}

// parseTime drops the digits that are finer than the unit.
func (l logicalType) parseTime(v *value) (int64, error) {
	t, err := time.Parse(l.layout, v.text)
	if err != nil {
		example := time.Date(2024, 2, 29, 13, 45, 0, 0, time.UTC).Format(l.layout)
		return 0, fmt.Errorf("%s is not a %s: write a number, or a string such as %q", excerpt(v), l.name, example)
	}
	if l.layout == timeLayout {
		t = t.AddDate(1970, 0, 0) // a time without a date is in the year 0
	}
	if l.unit == day {
		return t.Unix() / int64(day/time.Second), nil
	}
	if l.unit == time.Nanosecond && (t.Before(time.Unix(0, math.MinInt64)) || t.After(time.Unix(0, math.MaxInt64))) {
		return 0, fmt.Errorf("%s is out of range for a %s", excerpt(v), l.name)
	}
	return t.Unix()*int64(time.Second/l.unit) + int64(t.Nanosecond())/int64(l.unit), nil
}
