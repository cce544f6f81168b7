package store_test

import (
	"errors"
	"strings"
	"testing"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/internal/storetest"
	"millrace/node/store"
)

// TestOldDirectories migrates a data directory of format 1, which supported only single-node clusters.
func TestOldDirectories(t *testing.T) {
	dir := t.TempDir()
	h := newMachine(t, dir)
	formatOne := `{"format": 1, "cluster.id": "AAAAAAAAAAAAAAAAAAAAAA", "node.id": 1,
		"directory.id": "AQAAAAAAAAAAAAAAAAAAAA", "used": false}`
	if err := datadir.ReplaceMeta(h.Disk, []byte(formatOne)); err != nil {
		t.Fatal(err)
	}
	o := storetest.SmallOptions()
	if _, err := store.Open(h, o); !errors.Is(err, datadir.ErrOldLevel) {
		t.Fatalf("without Migrate: got %v, want %v", err, datadir.ErrOldLevel)
	}
	o.Migrate = true
	s, err := store.Open(h, o)
	if err != nil {
		t.Fatal(err)
	}
	id := s.Identity()
	if id.Boots != 1 || len(id.Controllers) != 1 ||
		id.Controllers[0] != (catalog.Member{Node: 1, Directory: catalog.ID{1}, Replica: 1, Generation: 1}) {
		t.Errorf("got identity %+v, want boot count 1 and node 1 as the only controller", id)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	several := storetest.SmallOptions()
	several.Peers = []peer.Address{{Node: 1, Addr: "127.0.0.1:1"}, {Node: 2, Addr: "127.0.0.1:2"},
		{Node: 3, Addr: "127.0.0.1:3"}}
	if _, err := store.Open(newMachine(t, dir), several); err == nil ||
		!strings.Contains(err.Error(), "a single-node cluster") {
		t.Errorf("with peers: got %v, want an error about a single-node cluster", err)
	}
	several.Peers = several.Peers[:2]
	if _, err := store.Open(newMachine(t, t.TempDir()), several); err == nil ||
		!strings.Contains(err.Error(), "1, 3, 5 or 7") {
		t.Errorf("two peers: got %v, want an error about the number of nodes", err)
	}
}
