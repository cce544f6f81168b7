package wal_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/sim"
	"millrace/wal"
)

func TestRelocationWritesNoEmptyGroups(t *testing.T) {
	if err := relocateInSmallLog(1); err != nil {
		t.Error(err)
	}
}

// relocateInSmallLog writes keyed records that stay live, and then replaces one other record until the log has had to
// relocate them.
func relocateInSmallLog(seed uint64) error {
	w := sim.New(seed, sim.Options{})
	defer w.Close()
	n := w.AddNode("n")
	n.Boot(func(h host.Host) {
		defer w.Stop()
		l, _, err := wal.Open(h, wal.Options{FileSize: 64 << 10, FirstFileSize: 64 << 10, MaxBytes: 256 << 10, MaxInFlight: 8})
		if err != nil {
			w.Fail(err)
			return
		}
		const first, liveKeys = "0000000000000001.wal", 5
		hasFirst := func() bool {
			return slices.ContainsFunc(n.Files(), func(name string) bool { return strings.HasSuffix(name, first) })
		}
		if !hasFirst() {
			w.Fail(fmt.Errorf("got the files %v, want %s among them", n.Files(), first))
		}
		for i := range 60 {
			key := fmt.Sprint("key-", min(i, liveKeys))
			l.Submit(wal.Append{Shard: 1, State: []wal.State{{Key: key, Value: make([]byte, 3000)}}})
			h.Clock.Sleep(time.Second)
			if err := findWastedGroup(n); err != nil {
				w.Fail(err)
			}
		}
		if hasFirst() {
			w.Fail(fmt.Errorf("got the files %v, want %s relocated and retired", n.Files(), first))
		}
	})
	return w.Run()
}

func TestUncommittedEntryDoesNotKeepTheLogFull(t *testing.T) {
	if err := fillBesidePinnedFile(1); err != nil {
		t.Error(err)
	}
}

// fillBesidePinnedFile fills most of the first file with keyed records and an entry that is never compacted, as a shard
// without a quorum leaves it. It then writes several times the log's limit, and requires space after each write.
func fillBesidePinnedFile(seed uint64) error {
	w := sim.New(seed, sim.Options{})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		l, _, err := wal.Open(h, wal.Options{FileSize: 64 << 10, FirstFileSize: 64 << 10, MaxBytes: 256 << 10})
		if err != nil {
			w.Fail(err)
			return
		}
		l.Submit(wal.Append{
			Shard:   1,
			Entries: []wal.Entry{{Index: 1, Term: 1, Data: []byte("uncommitted")}},
			State:   []wal.State{{Key: "checkpoint", Value: make([]byte, 40<<10)}},
		})
		for i := range 200 {
			l.Submit(wal.Append{Shard: 2, State: []wal.State{{Key: "replaced", Value: make([]byte, 3000)}}})
			h.Clock.Sleep(time.Second)
			if p := l.Pressure(); p.Full {
				w.Fail(fmt.Errorf("a second after write %d: got a full log of %d bytes, want space", i, p.Bytes))
				return
			}
		}
	})
	return w.Run()
}

// findWastedGroup returns an error for an empty group that was written while others were in flight. It is not a mark,
// which is written only by an idle log.
func findWastedGroup(n *sim.Node) error {
	for _, name := range n.Files() {
		b := n.Contents(name)
		for _, at := range groups(b) {
			records, inFlight := binary.LittleEndian.Uint32(b[at+4:]), binary.LittleEndian.Uint32(b[at+56:])
			if records == 0 && inFlight > 0 {
				return fmt.Errorf("%s at %d: got an empty group after %d in flight, want none", name, at, inFlight)
			}
		}
	}
	return nil
}

// TestKeyedRecordsDoNotKeepTheLogFull uses records of just over half a file, which waste the most space.
func TestKeyedRecordsDoNotKeepTheLogFull(t *testing.T) {
	w := sim.New(1, sim.Options{})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		l, _, err := wal.Open(h, wal.Options{FileSize: 64 << 10, FirstFileSize: 64 << 10, MaxBytes: 256 << 10})
		if err != nil {
			w.Fail(err)
			return
		}
		for i := range 40 {
			size := []int{29 << 10, 33 << 10}[i/20]
			l.Submit(wal.Append{Shard: 1, State: []wal.State{{Key: fmt.Sprint(i % 16), Value: make([]byte, size)}}})
			h.Clock.Sleep(5 * time.Second)
			before := l.Pressure().Written
			h.Clock.Sleep(time.Second)
			if p := l.Pressure(); p.Full || p.Written != before {
				w.Fail(fmt.Errorf("after write %d: got %+v, want space, and no write after %d bytes", i, p, before))
				return
			}
		}
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}
