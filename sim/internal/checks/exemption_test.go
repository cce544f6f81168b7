package checks

import (
	"os"
	"strings"
	"testing"
)

const manual = "../../../docs/"

func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(manual + page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestExemptionsRestOnTheManual fails when the manual no longer states what a check forgives.
func TestExemptionsRestOnTheManual(t *testing.T) {
	seen := make(map[string]bool)
	for _, e := range Exemptions() {
		if seen[e.Name] {
			t.Errorf("got two exemptions named %s, want one", e.Name)
		}
		seen[e.Name] = true
		if e.Basis.Simulator != "" {
			continue
		}
		page, _, _ := strings.Cut(e.Basis.Page, "#")
		if strings.HasPrefix(page, "internals/") || strings.HasPrefix(page, "decisions/") {
			t.Errorf("%s: got the page %s, want one that users read", e.Name, page)
		}
		text := strings.Join(strings.Fields(readPage(t, page)), " ")
		if e.Basis.Quote == "" || !strings.Contains(text, e.Basis.Quote) {
			t.Errorf("%s: docs/%s does not state %q", e.Name, page, e.Basis.Quote)
		}
	}
}
