package main

import (
	"crypto/sha256"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"millrace/cmd/internal/children"
	"millrace/internal/base/level"
)

// refusesOldData checks that the commands which need a migration refuse a release's data with their remedies, and leave
// it as it is.
func refusesOldData(t *testing.T, r release, binary string) {
	dir := t.TempDir()
	if err := unpack(filepath.Join("testdata", r.dataOf("one")+".tar.gz"), dir); err != nil {
		t.Fatal(err)
	}
	before := digests(t, dir)
	opens := "0.7.0"
	if r.level == level.Twelve {
		opens = "0.8.0"
	}
	for line, remedies := range map[string][]string{
		"start --listen 127.0.0.1:0 --http=": {"finish the upgrade on release " + opens, "--migrate"},
		"recover controllers":                {"run this command with release " + opens},
		"recover copies list":                {"run this command with release " + opens},
	} {
		c := exec.CommandContext(t.Context(), binary, append(strings.Fields(line), "--data", filepath.Join(dir, "1"))...)
		children.Of(t).Add(c)
		out, err := c.CombinedOutput()
		for _, remedy := range remedies {
			if err == nil || !strings.Contains(string(out), remedy) {
				t.Errorf("%s: got %v and %s, want a refusal with %q", line, err, out, remedy)
			}
		}
		if after := digests(t, dir); !maps.Equal(after, before) {
			t.Fatalf("%s: got the files %x, want %x", line, after, before)
		}
	}
}

// digests returns the hash of each file below a directory.
func digests(t *testing.T, dir string) map[string][sha256.Size]byte {
	t.Helper()
	all := map[string][sha256.Size]byte{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		b, err := os.ReadFile(filepath.Join(dir, path))
		all[path] = sha256.Sum256(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
