package wiring

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPartitionsVolume(t *testing.T) {
	mounted := true
	v := partitionsVolume{t.TempDir(), func(path string) (mount, error) {
		if mounted && filepath.Base(path) == partitionsDir {
			return mount{id: "2"}, nil
		}
		return mount{id: "1"}, nil
	}}
	record, partitions, id := v.paths()
	starts := func(when string, prepared error, wantRecord bool) {
		t.Helper()
		if err := errors.Join(prepared, v.check(), v.record()); err != nil || exists(record) != wantRecord {
			t.Fatalf("%s: got %v, and a record: %t; want success and %t", when, err, exists(record), wantRecord)
		}
	}
	refused := func(when string, prepared error) {
		t.Helper()
		if err := v.check(); prepared != nil || err == nil || !strings.Contains(err.Error(), "is not mounted") {
			t.Fatalf("%s: got %v and %v, want only a refusal", when, prepared, err)
		}
	}
	starts("the first start with the volume", os.Mkdir(partitions, 0o755), true)
	starts("the next start", nil, true)
	mounted = false
	refused("a copy below the mount point", nil)
	mounted = true
	refused("an empty volume", os.Remove(id))
	refused("another broker's volume", os.WriteFile(id, []byte("other\n"), 0o644))
	starts("the operator accepts it", os.Remove(record), true)
	mounted = false
	starts("the operator gives the volume up", os.Remove(record), false)
}
