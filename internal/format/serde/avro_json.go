package serde

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
)

// HidesLogicalType reports whether Avro's JSON encoding of a value omits a meaning that its plain JSON shows, such as
// the scale of a decimal or the unit of a timestamp.
func HidesLogicalType(avroJSON, plain []byte) bool {
	return !slices.Equal(scalars(avroJSON), scalars(plain))
}

// scalars returns the strings, numbers and literals of valid JSON, without the names in its objects.
func scalars(text []byte) (list []string) {
	d := jsontext.NewDecoder(bytes.NewReader(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for {
		token, err := d.ReadToken()
		if err != nil {
			return list
		}
		within, read := d.StackIndex(d.StackDepth())
		isName := within == '{' && read%2 == 1
		if !isName && !slices.Contains([]jsontext.Kind{'{', '}', '[', ']'}, token.Kind()) {
			list = append(list, token.String())
		}
	}
}
