package wal_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/sim"
	"millrace/wal"
)

const (
	erasureStep = 30 * time.Second
	// erasureLimit is the time that Log.Erase promises.
	erasureLimit = 17 * time.Minute
	erasedFile   = 256 << 10
)

var (
	secret         = []byte("a value that must be erased")
	erasureOptions = wal.Options{
		FileSize: erasedFile, FirstFileSize: 32 << 10, MaxBytes: 16 * erasedFile, MaxInFlight: 2,
	}
)

// erasingLog is a log whose user calls Erase as a broker does.
type erasingLog struct {
	*wal.Log
	h      host.Host
	node   *sim.Node
	t      *testing.T
	opened host.Instant
	disk   *countingDisk
}

// countingDisk counts the files that are created. Unlike sim.Node.Created, it leaves out renames.
type countingDisk struct {
	host.Disk
	host.Linker
	created int
}

func (d *countingDisk) Create(name string, size int64, mode host.Mode) (host.File, error) {
	d.created++
	return d.Disk.Create(name, size, mode)
}

func onErasingLog(t *testing.T, seed uint64, steps func(x *erasingLog)) {
	w := sim.New(seed, sim.Options{Limit: 24 * time.Hour})
	defer w.Close()
	n := w.AddNode("n")
	n.Boot(func(h host.Host) {
		defer w.Stop()
		disk := &countingDisk{Disk: h.Disk, Linker: h.Disk.(host.Linker)}
		h.Disk = disk
		x := &erasingLog{h: h, node: n, t: t, disk: disk}
		if _, ok := x.open(); ok {
			steps(x)
		}
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}

func (x *erasingLog) open() (shards []wal.RecoveredShard, ok bool) {
	var err error
	if x.Log, shards, err = wal.Open(x.h, erasureOptions); err != nil {
		x.t.Errorf("open: got %v, want no error", err)
	}
	x.opened = x.h.Clock.Now()
	return shards, err == nil
}

func (x *erasingLog) append(a wal.Append) {
	done := host.NewFuture[error](x.h.Tasks)
	a.Shard, a.Done = 1, func(err error) { done.Set(err) }
	if !x.Submit(a) || done.Get() != nil {
		x.t.Error("got a failed append, want it durable")
	}
}

func (x *erasingLog) put(key string, value []byte) {
	x.append(wal.Append{State: []wal.State{{Key: key, Value: value}}})
}

// pass lets a time pass. In each step it replaces a record of the given size some number of times.
func (x *erasingLog) pass(d time.Duration, writes, size int) {
	for range d / erasureStep {
		for range writes {
			x.put("load", make([]byte, size))
		}
		x.Erase(x.h.Clock.Now().Sub(x.opened))
		x.h.Clock.Sleep(erasureStep)
	}
}

func (x *erasingLog) expectSecret(when string, want bool) {
	files := slices.DeleteFunc(x.node.Files(), func(name string) bool {
		return !bytes.Contains(x.node.Contents(name), secret)
	})
	if (len(files) > 0) != want {
		x.t.Errorf("%s: got the secret in the files %v, want it stored = %v", when, files, want)
	}
}

// expectRest checks that an idle log stops writing and creating files.
func (x *erasingLog) expectRest() {
	x.pass(erasureLimit, 0, 0)
	written, names := x.Pressure().Written, len(x.node.Created())
	x.pass(time.Hour, 0, 0)
	if more, created := x.Pressure().Written-written, x.node.Created()[names:]; more > 0 || len(created) > 0 {
		x.t.Errorf("got %d bytes and the files %v from an idle log, want none", more, created)
	}
}

// A burst leaves the secret in every file, spares included. No later load may keep it there.
func TestObsoleteRecordsAreErased(t *testing.T) {
	for _, writes := range []int{0, 1, 4, 16} {
		for _, restart := range []bool{false, true} {
			onErasingLog(t, uint64(writes), func(x *erasingLog) {
				x.append(wal.Append{Entries: []wal.Entry{{Index: 1, Term: 1, Data: []byte("uncommitted")}}})
				x.put("live", []byte("kept"))
				for range 40 {
					x.put("password", bytes.Repeat(secret, 1000))
				}
				x.put("password", nil)
				if restart {
					x.Close()
					x.open()
				}
				x.expectSecret("at first", true)
				x.pass(erasureLimit, writes, 100)
				x.expectSecret(fmt.Sprintf("with %d writes a step and restart = %v", writes, restart), false)
				x.expectRest()
				x.Close()
				shards, _ := x.open()
				if len(shards) != 1 || len(shards[0].Entries) != 1 || string(shards[0].State[0].Value) != "kept" {
					t.Errorf("got the shards %+v, want one with the live entry and record", shards)
				}
			})
		}
	}
}

// A record that the erasure has copied is erased too, once it is obsolete.
func TestCopiedRecordIsErased(t *testing.T) {
	onErasingLog(t, 1, func(x *erasingLog) {
		x.put("password", secret)
		x.expectRest()
		x.expectSecret("while it is live", true)
		x.put("password", []byte("new"))
		x.pass(erasureLimit, 0, 0)
		x.expectSecret("after its replacement", false)
	})
}

// Large groups leave the end of each file unwritten. A busy log erases that without replacing its files.
func TestBusyLogKeepsItsFiles(t *testing.T) {
	onErasingLog(t, 1, func(x *erasingLog) {
		const writes, size = 4, 100 << 10
		x.pass(2*time.Minute, writes, size)
		for range 400 {
			x.put("password", secret)
		}
		x.put("password", nil)
		x.pass(2*time.Minute, writes, size)
		before := x.disk.created
		x.pass(erasureLimit-2*time.Minute, writes, size)
		x.expectSecret("under load", false)
		if got := x.disk.created - before; got != 0 {
			t.Errorf("got %d new files, want the log to reuse those that it has", got)
		}
	})
}

// Without space for another file, the tail stays open.
func TestFullDiskDelaysOnlyTheErasure(t *testing.T) {
	for _, free := range []int64{0, 64 << 10} {
		onErasingLog(t, 1, func(x *erasingLog) {
			x.put("live", make([]byte, 40<<10)) // it needs a file of the full size
			x.put("password", secret)
			x.put("password", nil)
			x.pass(time.Minute, 0, 0)
			x.node.SetCapacity(x.node.Used() + free)
			x.pass(erasureLimit, 0, 0)
			x.put("load", make([]byte, 100<<10))
			x.node.SetCapacity(0)
			x.pass(erasureLimit, 0, 0)
			x.expectSecret("with space again", false)
		})
	}
}

// Entries are kept for followers for some minutes after their file was closed.
func TestEntriesExpire(t *testing.T) {
	onErasingLog(t, 1, func(x *erasingLog) {
		old, recent := []wal.Entry{{Index: 1, Term: 1}}, []wal.Entry{{Index: 2, Term: 1}}
		x.append(wal.Append{Entries: old})
		x.pass(14*time.Minute, 0, 0)
		x.append(wal.Append{Entries: recent})
		if x.Pressure().Expired(old[0].At) {
			t.Error("got an expired entry after 14 minutes, want it retained")
		}
		x.pass(time.Minute+erasureStep, 0, 0)
		if p := x.Pressure(); !p.Expired(old[0].At) || p.Expired(recent[0].At) {
			t.Errorf("got expired = %v for the old entry and %v for the recent one, want true and false",
				p.Expired(old[0].At), p.Expired(recent[0].At))
		}
	})
}

func TestLinkedFilesAreNotReused(t *testing.T) {
	onErasingLog(t, 1, func(x *erasingLog) {
		x.pass(erasureStep, 16, erasedFile/4)
		x.Close()
		copies := map[string][]byte{}
		for i, name := range x.node.Files() {
			link := fmt.Sprint("copy-", i)
			if err := x.h.Disk.(host.Linker).Link(name, link); err != nil {
				t.Errorf("linking %s: got %v, want no error", name, err)
			}
			copies[link] = slices.Clone(x.node.Contents(name))
		}
		x.open()
		x.pass(erasureLimit, 4, erasedFile/4)
		for _, link := range slices.Sorted(maps.Keys(copies)) {
			if !bytes.Equal(x.node.Contents(link), copies[link]) {
				t.Errorf("got changes in %s, want it as it was linked", link)
			}
		}
	})
}
