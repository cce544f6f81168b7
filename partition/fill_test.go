package partition_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"millrace/internal/base/level"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
)

func anyPace(int) bool { return true }

// completeCheckpoint takes a checkpoint and returns it as it would be read back.
func completeCheckpoint(t testing.TB, l *partition.Log) partition.Checkpoint {
	t.Helper()
	c, err := l.Checkpoint()
	if err != nil {
		t.Fatal(err)
	}
	l.Checkpointed()
	if c, err = partition.DecodeCheckpoint(c.Encode(nil, level.Newest)); err != nil {
		t.Fatal(err)
	}
	return c
}

// salvage recovers the valid batches of all corrupt files, and checkpoints.
func salvage(t testing.TB, l *partition.Log) {
	t.Helper()
	for _, d := range l.Damaged() {
		if err := d.Salvage(l.Wanted(), anyPace, func(f *partition.Fill) error {
			l.Take(f)
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		d.Release()
	}
	completeCheckpoint(t, l)
}

// pullAll fills the holes of a log from another one, in pieces.
func pullAll(t testing.TB, to, from *partition.Log, piece int) error {
	t.Helper()
	return fillFrom(to, from, piece)
}

func fillFrom(to, from *partition.Log, piece int) error { return fillFor(to, to, from, piece) }

// errUnwanted means that a log has not taken a fill.
var errUnwanted = errors.New("the fill is not wanted")

// fillFor starts fills for the holes of to, copies their batches from from, and offers them to takes.
func fillFor(to, takes, from *partition.Log, piece int) error {
	for _, hole := range to.Wanted() {
		for hole.Start < hole.End {
			files, err := from.Files()
			if err != nil {
				return err
			}
			i := slices.IndexFunc(files, func(s partition.SegmentInfo) bool {
				return s.Base <= hole.Start && hole.Start < s.End
			})
			if i < 0 {
				return errors.New("the source has no segment for the hole")
			}
			f := to.StartFill(hole)
			f.Source(files[i])
			position := int64(-1)
			for more := true; more && position < files[i].Bytes; {
				r, err := from.ReadFile(files[i].Base, files[i].Generation, position, f.Next(), piece)
				if err != nil {
					f.Abandon()
					return err
				}
				b, err := gather(r.Parts)
				position = r.Position + int64(r.Bytes)
				r.Release()
				if err == nil {
					more, err = f.Write(b)
				}
				if err != nil {
					f.Abandon()
					return err
				}
			}
			if position >= files[i].Bytes { // cover the offset gap at the end of a sparse file
				if err := f.Reach(files[i].End); err != nil {
					f.Abandon()
					return err
				}
			}
			hole.Start = f.Next()
			if ok, err := f.Finish(); err != nil || !ok {
				return errors.Join(err, errors.New("nothing was written"))
			}
			if !takes.Take(f) {
				return errUnwanted
			}
		}
	}
	return nil
}

// A partition is removed and recreated in another directory while a fill is in flight. The new Log must reject the
// fill.
func TestFillOfAnotherInstanceIsRejected(t *testing.T) {
	if err := fillAnotherInstance(t); err != nil {
		t.Fatal(err)
	}
}

func fillAnotherInstance(t testing.TB) error {
	_, s, _ := onMachine(t, partition.Options{LargestChunk: 4096, CacheBytes: 1, IndexInterval: 1})
	from := create(t, s)
	for i := range int64(60) {
		add(t, from, i, 700, i%20 == 0)
	}
	lives := make([]*partition.Log, 2)
	for i, dir := range []string{"first", "second"} {
		var err error
		if lives[i], err = partition.Install(s, s.FindLeftovers(dir), from.Manifest()); err != nil {
			t.Fatal(err)
		}
	}
	defer func() {
		for _, l := range append(lives, from) {
			l.Close()
		}
	}()
	if err := fillFor(lives[0], lives[1], from, 2000); !errors.Is(err, errUnwanted) {
		return fmt.Errorf("offering a fill to another Log: got %v, want errUnwanted", err)
	}
	return pullAll(t, lives[1], from, 2000)
}

// A replica installs a manifest, appends after it, fills the hole, and still has all records when it is reopened.
func TestInstallAndFill(t *testing.T) {
	_, s, _ := onMachine(t, partition.Options{LargestChunk: 4096, CacheBytes: 1, IndexInterval: 1})
	from := create(t, s)
	for i := range int64(60) {
		add(t, from, i, 700, i%20 == 0)
	}
	if err := from.SetLogStart(5); err != nil {
		t.Fatal(err)
	}
	m := from.Manifest()
	m, err := partition.DecodeManifest(m.Encode(nil))
	if err != nil {
		t.Fatal(err)
	}
	fresh, err := partition.Install(s, s.FindLeftovers("fresh"), m)
	if err != nil {
		t.Fatal(err)
	}
	old, err := partition.Create(s, "old", partition.ID{Index: 1}, 0)
	if err != nil {
		t.Fatal(err)
	}
	for i := range int64(25) {
		add(t, old, i, 700, i%20 == 0)
	}
	if err := old.Install(m, false); err == nil {
		t.Fatal("Install on a dirty log succeeded, want an error")
	}
	completeCheckpoint(t, old)
	if err := old.Install(m, false); err != nil {
		t.Fatal(err)
	}
	for i := int64(60); i < 70; i++ {
		for _, l := range []*partition.Log{from, fresh, old} {
			add(t, l, i, 700, i == 65)
		}
	}
	for _, x := range []struct {
		log  *partition.Log
		dir  string
		hole partition.OffsetRange
	}{{fresh, "fresh", partition.OffsetRange{Start: 5, End: 60}}, {old, "old", partition.OffsetRange{Start: 25, End: 60}}} {
		l := x.log
		if got := l.View().Holes(); !slices.Equal(got, []partition.OffsetRange{x.hole}) {
			t.Fatalf("got holes %v, want %v", got, x.hole)
		}
		if _, _, err := l.OffsetForTime(65); !errors.Is(err, partition.ErrMissing) {
			t.Fatalf("got %v, want ErrMissing", err)
		}
		record := completeCheckpoint(t, l)
		l.Close()
		if l, err = partition.Open(s, x.dir, record); err != nil {
			t.Fatal(err)
		}
		if err := pullAll(t, l, from, 2000); err != nil {
			t.Fatal(err)
		}
		if l.Whole() {
			t.Fatal("Whole = true before the checkpoint, want false")
		}
		if _, err := l.Read(x.hole.Start, 1, true); !errors.Is(err, partition.ErrMissing) {
			t.Fatalf("got %v, want ErrMissing", err)
		}
		record = completeCheckpoint(t, l)
		for range 2 {
			if !l.Whole() {
				t.Fatalf("got holes %v, want none", l.View().Holes())
			}
			for o := int64(5); o < 70; o++ {
				verify(t, l, o, 700)
			}
			if p, found, err := l.OffsetForTime(33); err != nil || !found || p.Offset != 33 {
				t.Fatalf("OffsetForTime(33) = %+v, %v, %v, want offset 33", p, found, err)
			}
			files, err := l.Files()
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range files {
				if err := l.Verify(f.Base, f.Generation, anyPace); err != nil {
					t.Fatal(err)
				}
			}
			l.Close()
			if l, err = partition.Open(s, x.dir, record); err != nil {
				t.Fatal(err)
			}
		}
		l.Close()
	}
	from.Close()
}

// damagedTwin creates two identical logs of 30 batches in two segments, corrupts the first file of l, and reopens l.
func damagedTwin(t *testing.T, interval int, damage func(b []byte, size int)) (s *partition.Shared, l, from *partition.Log) {
	t.Helper()
	_, s, dir := onMachine(t, partition.Options{LargestChunk: 4096, CacheBytes: 1, IndexInterval: interval})
	from, err := partition.Create(s, "from", partition.ID{Index: 1}, 0)
	if err != nil {
		t.Fatal(err)
	}
	l = create(t, s)
	for i := range int64(30) {
		add(t, from, i, 400, i == 20)
		add(t, l, i, 400, i == 20)
	}
	record := completeCheckpoint(t, l)
	l.Close()
	path := filepath.Join(dir, "p", "00000000000000000000.log")
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	damage(b, len(oneRecordBatch(t, 0, 400)))
	if err := os.WriteFile(path, b, 0o644); err != nil {
		t.Fatal(err)
	}
	if l, err = partition.Open(s, "p", record); err != nil {
		t.Fatal(err)
	}
	return s, l, from
}

// Verify detects a flipped bit in any field of a batch. The valid batches are salvaged, and the corrupt one is copied
// from another replica.
func TestRotIsFoundAndFilled(t *testing.T) {
	for name, at := range map[string]int{"base offset": 7, "length": 9, "leader epoch": 15, "magic": 16, "crc": 17,
		"records": 90} {
		t.Run(name, func(t *testing.T) {
			s, l, from := damagedTwin(t, 1, func(b []byte, size int) { b[7*size+at] ^= 1 })
			if err := l.Verify(0, 0, anyPace); !errors.Is(err, partition.ErrCorrupt) {
				t.Fatalf("got %v, want ErrCorrupt", err)
			}
			if err := l.Verify(20, 0, anyPace); err != nil {
				t.Fatal(err)
			}
			if !l.MarkDamaged(0, 0) || l.MarkDamaged(0, 0) {
				t.Fatal("MarkDamaged failed or succeeded twice, want exactly the first call to succeed")
			}
			record := completeCheckpoint(t, l)
			l.Close()
			l, err := partition.Open(s, "p", record)
			if err != nil {
				t.Fatal(err)
			}
			if got := l.View().Holes(); !slices.Equal(got, []partition.OffsetRange{{Start: 0, End: 20}}) {
				t.Fatalf("got holes %v, want [{0 20}]", got)
			}
			salvage(t, l)
			if got := l.View().Holes(); !slices.Equal(got, []partition.OffsetRange{{Start: 7, End: 8}}) {
				t.Fatalf("got holes %v, want [{7 8}]", got)
			}
			if err := pullAll(t, l, from, 1); err != nil {
				t.Fatal(err)
			}
			completeCheckpoint(t, l)
			record = completeCheckpoint(t, l)
			if !l.Whole() || len(record.Damaged) > 0 {
				t.Fatalf("got holes %v and corrupt files %v, want neither", l.View().Holes(), record.Damaged)
			}
			for o := range int64(30) {
				verify(t, l, o, 400)
			}
			l.Close()
			from.Close()
		})
	}
}

// A fill accepts only complete, valid batches that continue it within its hole.
func TestFillRejectsInvalidBatches(t *testing.T) {
	_, s, _ := onMachine(t, partition.Options{})
	l, err := partition.Install(s, s.FindLeftovers("p"), partition.Manifest{ID: partition.ID{Index: 1}, End: 10,
		LastStable: 10, Epochs: []partition.EpochStart{{Epoch: 0, Start: 0}},
		Producers: partition.NewProducers().Encode(nil)})
	if err != nil {
		t.Fatal(err)
	}
	good := append(oneRecordBatch(t, 2, 50), oneRecordBatch(t, 3, 50)...)
	flip := func(at int) []byte {
		b := bytes.Clone(good)
		b[at] ^= 1
		return b
	}
	f := l.StartFill(partition.OffsetRange{Start: 2, End: 5})
	for name, b := range map[string][]byte{
		"wrong offset": oneRecordBatch(t, 1, 50), "gap": append(oneRecordBatch(t, 2, 50), oneRecordBatch(t, 4, 50)...),
		"cut": good[:len(good)-1],
		"crc": flip(80), "epoch": flip(15), "second": flip(len(good) - 3), "junk": []byte("junk"),
		"beyond the hole": multiRecordBatch(t, 2, 7),
	} {
		if _, err := f.Write(b); !errors.Is(err, partition.ErrCorrupt) {
			t.Errorf("%s: got %v, want ErrCorrupt", name, err)
		}
	}
	if more, err := f.Write(good); err != nil || !more {
		t.Fatalf("Write = %v, %v, want true, nil", more, err)
	}
	if more, err := f.Write(append(oneRecordBatch(t, 4, 50), oneRecordBatch(t, 5, 50)...)); err != nil || more ||
		f.Next() != 5 {
		t.Fatalf("Write = %v, %v with next offset %d, want false, nil and 5", more, err, f.Next())
	}
	if ok, err := f.Finish(); !ok || err != nil || !l.Take(f) || l.Take(f) {
		t.Fatalf("Finish = %v, %v, want true, nil and a fill that is taken exactly once", ok, err)
	}
	again := l.StartFill(partition.OffsetRange{Start: 3, End: 5})
	if _, err := again.Write(oneRecordBatch(t, 3, 50)); err != nil {
		t.Fatal(err)
	}
	if ok, err := again.Finish(); !ok || err != nil || l.Take(again) {
		t.Fatalf("Finish = %v, %v, want true, nil and the overlapping fill rejected", ok, err)
	}
	completeCheckpoint(t, l)
	if got := l.View().Holes(); !slices.Equal(got, []partition.OffsetRange{{Start: 0, End: 2}, {Start: 5, End: 10}}) {
		t.Fatalf("got holes %v, want [{0 2} {5 10}]", got)
	}
	for o := int64(2); o < 5; o++ {
		verify(t, l, o, 50)
	}
	l.Close()
}

// multiRecordBatch makes a batch that holds a range of offsets.
func multiRecordBatch(t *testing.T, base, next int64) []byte {
	t.Helper()
	records := make([]batch.Record, next-base)
	b, err := batch.Encode(nil, batch.Header{BaseOffset: base, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1},
		records, nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// If the active segment's last block is unreadable, the segment becomes a hole and appends continue.
func TestLastBlockIsLost(t *testing.T) {
	_, s, dir := onMachine(t, partition.Options{LargestChunk: 4096, CacheBytes: 1})
	l := create(t, s)
	for i := range int64(12) {
		add(t, l, i, 1000, false)
	}
	record := completeCheckpoint(t, l)
	l.Close()
	l, err := partition.Open(s, "p", record)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(filepath.Join(dir, "p", "00000000000000000000.log"), 9000); err != nil {
		t.Fatal(err)
	}
	for i := int64(12); i < 20; i++ {
		add(t, l, i, 1000, false)
	}
	if got := l.View().Holes(); !slices.Equal(got, []partition.OffsetRange{{Start: 0, End: 12}}) {
		t.Fatalf("got holes %v, want [{0 12}]", got)
	}
	salvage(t, l)
	if got := l.View().Holes(); len(got) != 1 || got[0].Start < 5 || got[0].End != 12 {
		t.Fatalf("got holes %v, want one from offset 5 or later to 12", got)
	}
	record = completeCheckpoint(t, l)
	l.Close()
	if l, err = partition.Open(s, "p", record); err != nil {
		t.Fatal(err)
	}
	for o := range int64(20) {
		if o < l.View().Holes()[0].Start || o >= 12 {
			verify(t, l, o, 1000)
		}
	}
	l.Close()
}

// Data written before a restart is verified on its first read.
func TestRotIsNotServedAfterAStart(t *testing.T) {
	var reported []int64
	_, s, dir := onMachine(t, partition.Options{LargestChunk: 16 << 10, CacheBytes: 1,
		OnCorrupt: func(_ partition.ID, base, _ int64) { reported = append(reported, base) }})
	l := create(t, s)
	const size = 30000
	for i := range int64(160) {
		add(t, l, i, size, i == 120)
	}
	record := completeCheckpoint(t, l)
	l.Close()
	path := filepath.Join(dir, "p", "00000000000000000000.log")
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[60*len(oneRecordBatch(t, 0, size))+500] ^= 1
	if err := os.WriteFile(path, b, 0o644); err != nil {
		t.Fatal(err)
	}
	if l, err = partition.Open(s, "p", record); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Read(60, 1, true); !errors.Is(err, partition.ErrCorrupt) || !slices.Equal(reported, []int64{0}) {
		t.Fatalf("got %v and reports for segments %v, want ErrCorrupt and [0]", err, reported)
	}
	for i := range int64(20) { // intact parts of the corrupt segment, and the active segment, stay readable
		verify(t, l, i, size)
		verify(t, l, 120+i, size)
		verify(t, l, 159, size)
		add(t, l, 160+i, size, false)
		verify(t, l, 160+i, size)
	}
	l.Close()
}

// After a restart, the active segment's partial last block is verified before it is served from memory or rewritten.
func TestRotInTheLastBlock(t *testing.T) {
	_, s, dir := onMachine(t, partition.Options{LargestChunk: 4096, CacheBytes: 1})
	l := create(t, s)
	for i := range int64(3) {
		add(t, l, i, 400, false)
	}
	record := completeCheckpoint(t, l)
	l.Close()
	path := filepath.Join(dir, "p", "00000000000000000000.log")
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[700] ^= 1
	if err := os.WriteFile(path, b, 0o644); err != nil {
		t.Fatal(err)
	}
	if l, err = partition.Open(s, "p", record); err != nil {
		t.Fatal(err)
	}
	add(t, l, 3, 400, false)
	l.Publish()
	if got := l.View().Holes(); !slices.Equal(got, []partition.OffsetRange{{Start: 0, End: 3}}) {
		t.Fatalf("got holes %v, want [{0 3}]", got)
	}
	verify(t, l, 3, 400)
	l.Close()
}

func TestIgnoredLeftoversAreNotSalvaged(t *testing.T) {
	h, s, _ := onMachine(t, partition.Options{})
	s.IgnoreLeftovers("unknown")
	for dir, want := range map[string]int{"own": 1, "unknown": 0} {
		if err := h.Disk.Mkdir(dir); err != nil {
			t.Fatal(err)
		}
		f, err := h.Disk.Create(dir+"/00000000000000000000.log", 0, host.Mode{})
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(f.WriteAt(0, oneRecordBatch(t, 0, 50)), f.Close()); err != nil {
			t.Fatal(err)
		}
		l, err := partition.Install(s, s.FindLeftovers(dir), partition.Manifest{End: 1, LastStable: 1,
			Epochs: []partition.EpochStart{{}}, Producers: partition.NewProducers().Encode(nil)})
		if err != nil {
			t.Fatal(err)
		}
		if got := len(completeCheckpoint(t, l).Damaged); got != want {
			t.Errorf("%s: got %d files to salvage, want %d", dir, got, want)
		}
		l.Close()
	}
}
