package partition_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"millrace/node/host/machine"
	"millrace/partition"
)

// FuzzSegmentRecover corrupts a segment or index file, and then opens and reads the log. Nothing may panic or hang, or
// fail with an error other than ErrCorrupt.
func FuzzSegmentRecover(f *testing.F) {
	f.Add(uint16(0), []byte{1}, byte(0), uint16(0))
	f.Add(uint16(5000), []byte("\x00\x00\x00\x00\xff\xff\xff\xff"), byte(1), uint16(9))
	f.Add(uint16(16), []byte{9, 9}, byte(2), uint16(100))
	dir := f.TempDir()
	h, _, err := machine.New(machine.Options{Dir: dir})
	if err != nil {
		f.Fatal(err)
	}
	s := partition.NewShared(h, partition.Options{CacheBytes: 1, LargestChunk: 4096, IndexInterval: 1})
	l := create(f, s)
	for i := range int64(60) {
		add(f, l, i, 100, i == 30)
	}
	c, err := l.Checkpoint()
	if err != nil {
		f.Fatal(err)
	}
	l.Close()
	names, err := filepath.Glob(filepath.Join(dir, "p", "*"))
	if err != nil {
		f.Fatal(err)
	}
	valid := map[string][]byte{}
	for _, name := range names {
		if valid[name], err = os.ReadFile(name); err != nil {
			f.Fatal(err)
		}
	}
	f.Fuzz(func(t *testing.T, at uint16, change []byte, which byte, cut uint16) {
		for i, name := range names {
			b := bytes.Clone(valid[name])
			if i == int(which)%len(names) {
				copy(b[min(int(at), len(b)):], change)
				b = b[:len(b)-min(int(cut), len(b))]
			}
			if err := os.WriteFile(name, b, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		l, err := partition.Open(s, "p", c)
		if err != nil {
			if !errors.Is(err, partition.ErrCorrupt) {
				t.Fatal(err)
			}
			return
		}
		defer l.Close()
		for offset := range int64(60) {
			r, err := l.Read(offset, 1000, true)
			if err != nil {
				if !errors.Is(err, partition.ErrCorrupt) {
					t.Fatal(err)
				}
				continue
			}
			got, err := gather(r.Parts)
			if (err != nil && !errors.Is(err, io.ErrUnexpectedEOF)) || len(got) > 100_000 {
				t.Fatalf("got %d bytes, %v, want at most 100000 and no error but a short read", len(got), err)
			}
			r.Release()
		}
		if _, _, err := l.OffsetForTime(45); err != nil && !errors.Is(err, partition.ErrCorrupt) {
			t.Fatal(err)
		}
	})
}
