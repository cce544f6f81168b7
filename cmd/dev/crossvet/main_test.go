package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFindsWhatTheBuildSelects(t *testing.T) {
	dir := t.TempDir()
	const selfAssignment = "package example\n\nfunc _(a int) { a = a }\n"
	overlay, err := json.Marshal(map[string]map[string]string{
		"Replace": {filepath.Join(dir, "common.go"): filepath.Join(dir, "replacement.txt")},
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"go.mod":          "module example\n\ngo 1.27\n",
		"common.go":       "package example\n",
		"only_windows.go": selfAssignment,
		"tagged.go":       "//go:build special\n\npackage example\n\nvar _ = missing\n",
		"replacement.txt": selfAssignment,
		"overlay.json":    string(overlay),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		build   build
		finding string
	}{
		{build{system: "linux"}, ""},
		{build{system: "windows"}, "only_windows.go:3:17: self-assignment"},
		{build{system: "linux", tags: "special"}, "undefined: missing"},
		{build{system: "linux", overlay: filepath.Join(dir, "overlay.json")}, "common.go:3:17: self-assignment"},
	} {
		c.build.dir = dir
		var out strings.Builder
		err := check(&out, c.build, []string{"./..."})
		if failed := err != nil; failed != (c.finding != "") {
			t.Errorf("%+v: got the error %v, want the finding %q", c.build, err, c.finding)
		}
		if !strings.Contains(out.String(), c.finding) {
			t.Errorf("%+v: got %q, want the finding %q", c.build, out.String(), c.finding)
		}
	}
}
