package schema

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

func TestInvalidJSONNamesTheRejectedCharacter(t *testing.T) {
	for text, want := range map[string]string{
		`{"a":x}`:           "line 1, column 6:",
		`{"é":“b”}`:         "line 1, column 6:",
		"{\n  \"a\": 1,\n}": "line 3, column 1:",
		"":                  "line 1, column 1:",
	} {
		syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), new(any)))
		if !ok {
			t.Fatalf("%q: got no syntax error, want one", text)
		}
		if got := InvalidJSON([]byte(text), syntax).Error(); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
