package serde

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"millrace/internal/format/decimal"
	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// Shows reports whether a text is the decoded JSON, unedited. A tool may have rewritten it as for SameJSON, and may
// print the floats and doubles of a schema or a format with other digits. The options are those of the decoding.
func (d Decoded) Shows(text []byte, o schema.Options) bool {
	if SameJSON(d.JSON, text) || (!o.AvroJSON && d.showsUnnamed(text)) {
		return true
	}
	if !sameJSON(d.JSON, text, sameDouble) {
		return false
	}
	if d.Format != "" {
		return d.Format == Float32 || d.Format == Float64
	}
	// Only the schema knows which numbers are floats. Those get the same bytes, unlike decimals and integers.
	o.Message = d.Message
	shown, err := d.Schema.Encode(d.JSON, o)
	if err != nil {
		return false
	}
	given, err := d.Schema.Encode(text, o)
	return err == nil && bytes.Equal(shown, given)
}

// showsUnnamed is Shows for Avro's plain JSON without the names of branches, as releases before 0.9.0 have exported it.
// That is what the index of the decoded JSON has.
func (d Decoded) showsUnnamed(text []byte) (same bool) {
	if d.Schema.Schema == nil || d.Schema.Type() != schema.Avro {
		return false
	}
	indexed := &document.Document{Indexed: true}
	if _, err := d.Schema.Decode(d.Frame.Payload(), schema.Options{Into: indexed}); err != nil {
		return false
	}
	defer schema.Reserve(indexCopies * (indexed.Size()/2 + document.IndexSize(text)/2))()
	err := schema.ParseJSON(text, func(given document.Value) error {
		same = comparison(sameNumber).sameValue(indexed.Root(), given)
		return nil
	})
	return err == nil && same
}

// SameJSON reports whether two texts differ only as a JSON tool may rewrite them: in layout, escapes, the order of keys
// and the notation of numbers. Numbers are compared exactly.
func SameJSON(a, b []byte) bool { return sameJSON(a, b, sameNumber) }

func sameNumber(a, b []byte) bool {
	x, okA := decimal.Parse(a, new(decimal.Buffer))
	y, okB := decimal.Parse(b, new(decimal.Buffer))
	return okA && okB && x.Compare(y) == 0 && (a[0] == '-') == (b[0] == '-') // a double's zero has a sign
}

func sameDouble(a, b []byte) bool {
	x, errA := strconv.ParseFloat(string(a), 64)
	y, errB := strconv.ParseFloat(string(b), 64)
	return errA == nil && errB == nil && math.Float64bits(x) == math.Float64bits(y)
}

// indexCopies covers the index of a text that is compared, and its sorted names.
const indexCopies = 3

// comparison compares JSON values, given the comparison of numbers.
type comparison func(a, b []byte) bool

func sameJSON(a, b []byte, c comparison) (same bool) {
	if bytes.Equal(a, b) {
		return true
	}
	defer schema.Reserve(indexCopies * (document.IndexSize(a)/2 + document.IndexSize(b)/2))()
	err := schema.ParseJSON(a, func(x document.Value) error {
		return schema.ParseJSON(b, func(y document.Value) error {
			same = c.sameValue(x, y)
			return nil
		})
	})
	return err == nil && same
}

// sameValue compares a value, which may have the kinds of a schema, with one that was parsed.
func (c comparison) sameValue(a, b document.Value) bool {
	switch {
	case a.Kind().InJSON() != b.Kind():
		return false
	case a.Kind() == document.Object:
		return slices.EqualFunc(sortedNames(a), sortedNames(b), func(x, y document.Value) bool {
			return c.sameValue(x, y) && c.sameValue(x.Next(), y.Next())
		})
	case a.Kind() == document.Array:
		x, y := a.First(), b.First()
		for x != a.Next() && y != b.Next() && c.sameValue(x, y) {
			x, y = x.Next(), y.Next()
		}
		return x == a.Next() && y == b.Next()
	case bytes.Equal(a.Raw(), b.Raw()):
		return true
	case a.Kind() == document.Double:
		return sameDouble(a.Raw(), b.Raw())
	case b.Kind() == document.Number:
		return c(a.Raw(), b.Raw())
	}
	x, errA := schema.Unquote(a.Raw(), nil)
	y, errB := schema.Unquote(b.Raw(), nil)
	return errA == nil && errB == nil && bytes.Equal(x, y)
}

// sortedNames keeps the order of the occurrences of a repeated name.
func sortedNames(object document.Value) (names []document.Value) {
	for name := object.First(); name != object.Next(); name = name.Next().Next() {
		names = append(names, name)
	}
	slices.SortStableFunc(names, func(a, b document.Value) int { return bytes.Compare(a.Unquoted(), b.Unquoted()) })
	return names
}
