package avro

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// appendString escapes as Jackson, Java's JSON library, does. Invalid UTF-8 becomes U+FFFD.
func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r >= ' ':
			b = append(b, string(r)...)
		default:
			if i := strings.IndexRune("\b\t\n\f\r", r); i >= 0 {
				b = append(b, '\\', "btnfr"[i])
			} else {
				b = fmt.Appendf(b, `\u%04X`, r)
			}
		}
	}
	return append(b, '"')
}

// appendValue writes v as Jackson does, optionally with sorted keys.
func appendValue(b []byte, v *value, sorted bool) []byte {
	switch {
	case v.kind == jsonString:
		return appendString(b, v.text)
	case v.kind == jsonArray:
		b = append(b, '[')
		for _, item := range v.items {
			b = appendValue(comma(b), item, sorted)
		}
		return append(b, ']')
	case v.kind == jsonObject:
		return append(appendMembers(append(b, '{'), v, sorted), '}')
	case v.kind == jsonNumber && !v.isInteger():
		f, _ := strconv.ParseFloat(v.text, 64) // infinite if out of range, as in Java
		return append(b, javaDouble(f)...)
	case v.text == "-0":
		return append(b, '0')
	}
	return append(b, v.text...)
}

// appendMembers writes the members of v, which may be nil, into an open object.
func appendMembers(b []byte, v *value, sorted bool) []byte {
	if v == nil {
		return b
	}
	keys := v.keys
	if sorted {
		keys = slices.Sorted(slices.Values(keys))
	}
	for _, key := range keys {
		b = appendValue(appendKey(b, key), v.get(key), sorted)
	}
	return b
}

// comma separates the next element of an open array or object from the previous one, if there is one.
func comma(b []byte) []byte {
	if last := b[len(b)-1]; last == '[' || last == '{' {
		return b
	}
	return append(b, ',')
}

func appendKey(b []byte, key string) []byte { return append(appendString(comma(b), key), ':') }

// nonFinite returns Java's name of NaN or an infinity, and "" for other numbers.
func nonFinite(f float64) string {
	switch {
	case math.IsNaN(f):
		return "NaN"
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	}
	return ""
}

func isNonFinite(s string) bool { return s == "NaN" || s == "Infinity" || s == "-Infinity" }

// javaDouble is the JSON for Java's Double.toString.
func javaDouble(f float64) string {
	if name := nonFinite(f); name != "" {
		return `"` + name + `"`
	}
	digits, exponent := strconv.FormatFloat(f, 'f', -1, 64), ""
	if size := math.Abs(f); size != 0 && (size < 1e-3 || size >= 1e7) {
		digits, exponent, _ = strings.Cut(strconv.FormatFloat(f, 'e', -1, 64), "e")
		e, _ := strconv.Atoi(exponent)
		exponent = "E" + strconv.Itoa(e)
	}
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	return digits + exponent
}

// excerpt shows a value in an error.
func excerpt(v *value) string {
	switch v.kind {
	case jsonArray:
		return "an array"
	case jsonObject:
		return "an object"
	case jsonString:
		return quote(v.text)
	}
	return shorten(v.text)
}

func quote(s string) string { return strconv.Quote(shorten(s)) }

func shorten(s string) string {
	const most = 120
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "..."
}

// list shows the first few of n names in an error.
func list(n int, name func(i int) string) string {
	const most = 10
	var names []string
	for i := range min(n, most) {
		names = append(names, shorten(name(i)))
	}
	if n > most {
		names = append(names, fmt.Sprintf("and %d more", n-most))
	}
	return strings.Join(names, ", ")
}
