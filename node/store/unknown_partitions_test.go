package store_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
)

// TestStartDeletesOnlyItsOwnLeftovers restores the directory of a purged topic, as a power failure can, beside that of
// a topic which the broker has never had.
func TestStartDeletesOnlyItsOwnLeftovers(t *testing.T) {
	dir := t.TempDir()
	h := newMachine(t, dir)
	s, err := store.Open(h, storetest.SmallOptions())
	if err != nil {
		t.Fatal(err)
	}
	topic, err := storetest.MakeTopic(h, s, "purged", 1)
	if err != nil {
		t.Fatal(err)
	}
	at, _ := s.Lookup(topic.ID, 0)
	if r := s.Change(catalog.DeleteTopic{Name: "purged"}, storetest.Deadline(h)); r.Error != wire.ErrNone {
		t.Fatalf("delete the topic: got %+v, want success", r)
	}
	for _, held := at.Shard.Held(at.ID); held; _, held = at.Shard.Held(at.ID) {
		h.Clock.Sleep(time.Millisecond)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	foreign := partition.ID{Topic: [16]byte{9}}.String()
	for _, name := range []string{at.ID.String(), foreign} {
		path := filepath.Join(dir, shard.PartitionsDir, name)
		if err := os.MkdirAll(path, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(path, "00000000000000000000.log"), []byte("records"), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	h = newMachine(t, dir)
	if s, err = store.Open(h, storetest.SmallOptions()); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if got, err := h.Disk.List(shard.PartitionsDir); err != nil || !slices.Equal(got, []string{foreign + "/"}) {
		t.Errorf("got the directories %q, %v; want only %s", got, err, foreign)
	}
	if got := s.Keeper.UnknownDirectories(); !slices.Equal(got, []string{foreign}) {
		t.Errorf("got the unknown directories %q, want %s", got, foreign)
	}
}
