package jsonschema

import (
	"encoding/json"
	"slices"
	"testing"
)

// Every change of up to two bytes in short texts, which are far from the limit of nesting.
func TestQuickSyntaxCheckAgreesWithTheLibrary(t *testing.T) {
	edits := func(text []byte) (all [][]byte) {
		for i := range text {
			all = append(all, text[:i], slices.Concat(text[:i], text[i+1:]))
			for _, c := range []byte("{}[]\",:\\u01-+.eE \n\x1fxa") {
				all = append(all, slices.Concat(text[:i], []byte{c}, text[i+1:]), slices.Concat(text[:i], []byte{c}, text[i:]))
			}
		}
		return all
	}
	for _, text := range []string{`{"a":[],"":{}}`, `[-0.5e+1,10]`, `"\u00aF\n\\"`, `[true, null]`, ` false `} {
		for _, once := range edits([]byte(text)) {
			for _, twice := range append(edits(once), once) {
				if got, want := isPlainlyValid(twice), json.Valid(twice); got != want {
					t.Fatalf("%q: got %t, want %t", twice, got, want)
				}
			}
		}
	}
}
