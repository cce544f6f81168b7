package simcmd

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOutputsDestroyNoFile(t *testing.T) {
	dir := t.TempDir()
	plan, page := filepath.Join(dir, "plan.yaml"), filepath.Join(dir, "page.html")
	for _, path := range []string{plan, page} {
		if err := os.WriteFile(path, []byte("kept"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		html, log string
		refused   bool
	}{
		{plan, "", true}, {"", plan, true}, {page, page, true},
		{page, filepath.Join(dir, "missing", "log"), true}, {page, filepath.Join(dir, "log"), false},
	} {
		if err := checkOutputs(plan, c.html, c.log); (err != nil) != c.refused {
			t.Errorf("--html %q --log %q: got %v, want a refusal: %t", c.html, c.log, err, c.refused)
		}
	}
	for _, path := range []string{plan, page} {
		if got, err := os.ReadFile(path); string(got) != "kept" {
			t.Errorf("%s: got %q, %v; want its old contents", path, got, err)
		}
	}
}
