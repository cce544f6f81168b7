package shard

import (
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/host/machine"
	"millrace/partition"
	"millrace/wal"
)

// startAlone starts a single-replica shard in a temporary directory and waits until it serves.
func startAlone(t testing.TB) (host.Host, *Shard) {
	t.Helper()
	h, _, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Disk.Mkdir(PartitionsDir); err != nil {
		t.Fatal(err)
	}
	w, _, err := wal.Open(h, wal.Options{FileSize: 256 << 10, FirstFileSize: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.Close() })
	shared := partition.NewShared(h, partition.Options{})
	t.Cleanup(shared.Close)
	o := Options{ID: 1, Replica: 1, Members: []Member{{Replica: 1, Node: 1}}, Partitions: shared}
	s, err := Start(h, w, o, wal.RecoveredShard{ID: 1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	waiter := h.Tasks.NewWaiter()
	s.Watch(waiter)
	for !s.Status().Serving {
		waiter.Wait()
	}
	return h, s
}

// done waits for a request, and fails the test unless it succeeds.
func done(t testing.TB, h host.Host, p *Pending) {
	t.Helper()
	if r, ok := p.GetUntil(h.Clock.Now().Add(30 * time.Second)); !ok || r.Error != wire.ErrNone {
		t.Fatalf("got result %+v (completed: %v), want success", r, ok)
	}
}
