package disk

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"millrace/internal/testkit/testcluster/memnet"
	"millrace/node/host"
	"millrace/node/host/hosttest"
	"millrace/node/host/machine"
)

// TestContract checks the disks and the network in memory against the host interface.
func TestContract(t *testing.T) {
	for name, d := range map[string]func() host.Disk{
		"memory":   func() host.Disk { return NewMemory(1 << 30) },
		"volatile": func() host.Disk { return NewVolatile(NewMemory(1 << 30)) },
	} {
		t.Run(name, func(t *testing.T) {
			hosttest.Run(t, func(t *testing.T) hosttest.World {
				h, wait, err := machine.New(machine.Options{Disk: d()})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(wait)
				h.Transport = new(memnet.Network).Transport("here", h.Clock)
				return hosttest.World{Host: h, Run: func(f func()) { f() }, Name: "here"}
			})
		})
	}
}

type modelFile struct{ now, synced []byte }

func (f *modelFile) resize(size int) {
	f.now = append(f.now, make([]byte, max(size-len(f.now), 0))...)[:size]
}

// model is what a Volatile must hold now and after a power failure.
type model struct {
	disk        *Volatile
	now, synced map[string]*modelFile
}

func check(t *rapid.T, errs ...error) {
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func (m *model) open(t *rapid.T, name string, mode host.Mode) (f host.File, err error) {
	if m.now[name] != nil {
		return m.disk.Open(name, mode)
	}
	size := rapid.IntRange(0, 5000).Draw(t, "initial size")
	m.now[name] = &modelFile{now: make([]byte, size)}
	return m.disk.Create(name, int64(size), mode)
}

func (m *model) step(t *rapid.T) {
	names := rapid.SampledFrom([]string{"a", "b", "c"})
	name, at := names.Draw(t, "name"), rapid.IntRange(0, 10_000).Draw(t, "offset")
	op := rapid.SampledFrom([]string{"write", "write", "durable write", "truncate", "sync", "rename", "remove", "sync names", "sync all", "power off"}).Draw(t, "op")
	f, err := m.open(t, name, host.Mode{Durable: op == "durable write"})
	check(t, err)
	defer f.Close()
	file := m.now[name]
	switch op {
	case "write", "durable write":
		b := slices.Repeat([]byte{rapid.Byte().Draw(t, "byte")}, rapid.IntRange(1, 5000).Draw(t, "length"))
		file.resize(max(len(file.now), at+len(b)))
		copy(file.now[at:], b)
		check(t, f.WriteAt(int64(at), b))
	case "truncate":
		file.resize(at)
		check(t, f.Truncate(int64(at)))
	case "sync":
		check(t, f.Sync())
	case "rename":
		to := names.Draw(t, "to")
		delete(m.now, name)
		m.now[to] = file
		check(t, m.disk.Rename(name, to))
	case "remove":
		delete(m.now, name)
		check(t, m.disk.Remove(name))
	case "sync names":
		m.synced = maps.Clone(m.now)
		check(t, m.disk.SyncDir(""))
	case "sync all":
		m.synced = maps.Clone(m.now)
		for _, file := range m.now {
			file.synced = slices.Clone(file.now)
		}
		check(t, m.disk.SyncAll())
	case "power off":
		m.now = maps.Clone(m.synced)
		for _, file := range m.now {
			file.now = slices.Clone(file.synced)
		}
		check(t, m.disk.PowerOff())
	}
	if op == "sync" || op == "durable write" {
		file.synced = slices.Clone(file.now)
	}
}

func (m *model) compare(t *rapid.T) {
	names, err := m.disk.List("")
	if want := slices.Sorted(maps.Keys(m.now)); err != nil || !slices.Equal(names, want) {
		t.Fatalf("got the files %v (%v), want %v", names, err, want)
	}
	for name, want := range m.now {
		f, err := m.disk.Open(name, host.Mode{ReadOnly: true})
		check(t, err)
		got := make([]byte, len(want.now)+1)
		n, _ := f.ReadAt(got, 0)
		check(t, f.Close())
		if !slices.Equal(got[:n], want.now) {
			t.Fatalf("the contents of %s differ: got %d bytes, want %d", name, n, len(want.now))
		}
	}
}

func TestPowerOffLosesExactlyWhatIsNotSynced(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &model{NewVolatile(NewMemory(1 << 30)), map[string]*modelFile{}, map[string]*modelFile{}}
		t.Repeat(map[string]func(*rapid.T){"step": m.step, "": m.compare})
	})
}

func TestPowerOffOnRealFiles(t *testing.T) {
	h, wait, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer wait()
	d := NewVolatile(h.Disk)
	err = d.Mkdir("old")
	f, createErr := d.Create("old/f", 0, host.Mode{})
	if err := errors.Join(err, createErr); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.WriteAt(0, []byte("synced")), d.SyncAll(), f.WriteAt(3, []byte("lost again")), f.Close(),
		d.Mkdir("new"), d.Rename("old/f", "new/g"), d.Remove("old"), d.Remove("new/g"), d.PowerOff()); err != nil {
		t.Fatal(err)
	}
	names, _ := h.Disk.List("")
	if f, err = h.Disk.Open("old/f", host.Mode{}); err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, 20)
	n, _ := f.ReadAt(b, 0)
	if got := strings.Join(names, " ") + " " + string(b[:n]); got != "old/ synced" {
		t.Errorf("got the names and contents %q, want %q", got, "old/ synced")
	}
}
