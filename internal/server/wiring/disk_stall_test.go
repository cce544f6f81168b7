package wiring_test

import (
	"io"
	"strings"
	"sync"
	"testing"

	"millrace"
	"millrace/internal/storage/diskwatch"
	"millrace/node"
	"millrace/node/host"
)

// diskGate blocks all disk operations while it is locked.
type diskGate struct{ sync.RWMutex }

func (g *diskGate) Begin(diskwatch.Operation) int {
	g.RLock()
	defer g.RUnlock()
	return 0
}

func (*diskGate) End(int) {}

// closedLock reports when the broker has released its data directory.
type closedLock struct {
	host.Disk
	closed chan struct{}
}

func (d closedLock) Lock(string) (io.Closer, error) { return d, nil }

func (d closedLock) Close() error {
	close(d.closed)
	return nil
}

func TestStopDoesNotWaitForAStalledDisk(t *testing.T) {
	gate, closed, dir := new(diskGate), make(chan struct{}), t.TempDir()
	b, err := millrace.Start(t.Context(), millrace.Options{
		Dir: dir, Properties: map[string]string{"disk.stall.timeout.ms": "2000"},
		Tune: func(_ *node.Config, h *host.Host) { h.Disk = diskwatch.Wrap(closedLock{h.Disk, closed}, gate) },
	})
	if err != nil {
		t.Fatal(err)
	}
	gate.Lock()
	if err := b.Stop(); err == nil || !strings.Contains(err.Error(), "the disk is stalled: "+dir) {
		t.Errorf("Stop returned %v, want an error that names the stalled disk", err)
	}
	gate.Unlock()
	<-closed
}
