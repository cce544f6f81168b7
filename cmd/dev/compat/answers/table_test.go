package answers

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"millrace/internal/testkit/faultrule"
	"millrace/net/wire"
)

var mentioned = regexp.MustCompile(`wire\.Err([A-Z]\w*)`)

// TestTableIsWhole fails when a file that answers an API names an error that is not tried on the clients.
func TestTableIsWhole(t *testing.T) {
	names := map[string]wire.ErrorCode{}
	for code := wire.ErrorCode(-1); code < 200; code++ {
		names[identifier(code)] = code
	}
	tried := map[int16][]wire.ErrorCode{}
	for _, e := range Table {
		tried[e.API] = append(tried[e.API], e.Codes...)
	}
	for _, e := range Table {
		for _, source := range e.Sources {
			text, err := os.ReadFile(filepath.Join("..", "..", "..", "..", "node", source))
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range mentioned.FindAllStringSubmatch(string(text), -1) {
				code, ok := names[m[1]]
				if ok && code != wire.ErrNone && !slices.Contains(tried[e.API], code) && !slices.Contains(elsewhere[e.API], code) {
					t.Errorf("%s: node/%s names %v, which is not in the table", wire.Name(e.API), source, code)
				}
			}
		}
	}
}

// identifier is how a code is called in Go, without Err.
func identifier(code wire.ErrorCode) string {
	var name strings.Builder
	for word := range strings.SplitSeq(code.String(), "_") {
		name.WriteString(word[:1] + strings.ToLower(word[1:]))
	}
	return name.String()
}

// TestRulesAllowTheTable fails when Millrace returns an error that a fault rule would refuse to inject.
func TestRulesAllowTheTable(t *testing.T) {
	for _, row := range Rows("") {
		if allowed, err := faultrule.Errors(wire.Name(row.API)); !slices.Contains(allowed, row.Code.String()) {
			t.Errorf("internal/testkit/faultrule lacks %s for %s (%v)", row.Code.String(), wire.Name(row.API), err)
		}
	}
}
