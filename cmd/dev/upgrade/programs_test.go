package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"millrace/cmd/internal/children"
)

// TestOldProgram builds and runs the example program of the first release against this one: testdata/ledger takes the place of
// sim/examples/ledger. It uses the documented packages, and implements the door.
func TestOldProgram(t *testing.T) {
	t.Parallel()
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	replace := map[string]string{}
	const place = "sim/examples/ledger"
	today, _ := filepath.Glob(filepath.Join(root, place, "*.go"))
	for _, name := range today {
		replace[name] = "" // is not there
	}
	old, err := filepath.Glob(filepath.Join(root, "cmd/dev/upgrade/testdata/ledger/*.go"))
	if err != nil || len(old) == 0 {
		t.Fatal("the old program is missing", err)
	}
	for _, name := range old {
		replace[filepath.Join(root, place, filepath.Base(name))] = name
	}
	b, err := json.Marshal(map[string]any{"Replace": replace})
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	if err == nil {
		err = os.WriteFile(overlay, b, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-v", "-overlay", overlay, "./"+place)
	c.Dir = root
	children.Of(t).Add(c)
	if out, err := c.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS") {
		t.Errorf("%v\n%s", err, out)
	}
}
