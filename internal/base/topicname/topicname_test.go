package topicname

import (
	"strings"
	"testing"
)

func TestNames(t *testing.T) {
	longest := strings.Repeat("a", MaxLength)
	for name, want := range map[string]struct{ valid, prefix bool }{
		"Orders.v2_eu-1": {true, true},
		longest:          {true, true},
		".":              {false, true},
		"..":             {false, true},
		"":               {},
		longest + "a":    {},
		"a b":            {},
		"caf\u00e9":      {},
	} {
		if Valid(name) != want.valid || ValidPrefix(name) != want.prefix || (Problem(name) == "") != want.valid {
			t.Errorf("%q: got valid=%v, prefix=%v and the problem %q, want %+v", name, Valid(name), ValidPrefix(name), Problem(name), want)
		}
	}
}
