package rest

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

const everyToken = `{"a": [1,-0.5e+10, 2E3,true,false,null,{},[]],"é\n\u00Ef\"":{"b":"c"}}`

func checkValidJSON(t *testing.T, data []byte) {
	if got, want := ValidJSON(data), json.Valid(data) && utf8.Valid(data); got != want {
		t.Fatalf("%q: got %v, want %v", data, got, want)
	}
}

func TestValidJSONAfterEveryEdit(t *testing.T) {
	checkValidJSON(t, []byte(everyToken))
	for i := range len(everyToken) {
		head, tail := everyToken[:i], everyToken[i+1:]
		checkValidJSON(t, []byte(head))
		checkValidJSON(t, []byte(head+tail))
		for c := range 256 {
			checkValidJSON(t, append(append([]byte(head), byte(c)), tail...))
			checkValidJSON(t, append(append([]byte(head), byte(c)), everyToken[i:]...))
		}
	}
}

func FuzzValidJSON(f *testing.F) {
	for _, seed := range []string{everyToken, " 1 ", "-", strings.Repeat("[", 100) + strings.Repeat("]", 100)} {
		f.Add([]byte(seed))
	}
	f.Fuzz(checkValidJSON)
}
