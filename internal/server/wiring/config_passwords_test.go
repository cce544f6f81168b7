package wiring_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestPrivateKeyIsNotOnDisk sets a private key as a dynamic config, and searches the data directory for it.
func TestPrivateKeyIsNotOnDisk(t *testing.T) {
	first, second, alice := newIdentity(t, "broker", "a"), newIdentity(t, "broker", "a"), newIdentity(t, "alice")
	for _, secret := range []string{"", "a secret that is long enough"} {
		o := rotatingOptions(t, first, alice)
		o.Properties["password.encoder.secret"] = secret
		r := startRotating(t, o)
		r.mustAlter(outPrefix+"ssl.keystore.location=", outPrefix+"ssl.keystore.key="+second.key, outPrefix+"ssl.keystore.certificate.chain="+second.chain)
		r.expect("with inline PEM", second, alice)
		r.b.Close()
		if got, want := directoryContains(t, o.Dir, strings.Split(second.key, "\n")[2]), secret == ""; got != want {
			t.Errorf("with the secret %q, the key is in the data directory: got %t, want %t", secret, got, want)
		}
		startRotating(t, o).expect("after a restart", second, alice)
	}
}

func directoryContains(t *testing.T, dir, text string) (found bool) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == "reserve" {
			return err
		}
		content, err := os.ReadFile(path)
		found = found || bytes.Contains(content, []byte(text))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}
