package partition_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"millrace/internal/base/level"
	"millrace/partition"
	"millrace/partition/batch"
)

// reopenSparse returns a log with a sparse segment of three pieces of four batches. Batch i has the offset 10*(i+1).
// setOffset overwrites the offset of a batch in the file.
func reopenSparse(t *testing.T, at level.Level) (l *partition.Log, setOffset func(batch int, offset byte)) {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	_, s, dir := onMachine(t, partition.Options{IndexInterval: 700 << 10})
	l = create(t, s)
	var all []byte
	var err error
	for i := range int64(12) {
		h := batch.Header{BaseOffset: 10 * (i + 1), ProducerID: batch.NoProducer}
		all, err = batch.Encode(all, h, []batch.Record{{Value: make([]byte, 256<<10)}}, nil)
		check(err)
	}
	check(l.Import(all, 121, 0, false, 1))
	l.Roll()
	c := completeCheckpoint(t, l)
	l.Close()
	c, err = partition.DecodeCheckpoint(c.Encode(nil, at))
	check(err)
	l, err = partition.Open(s, "p", c)
	check(err)
	t.Cleanup(l.Close)
	names, err := filepath.Glob(filepath.Join(dir, "p", "*.log"))
	check(err)
	return l, func(batch int, offset byte) {
		file, err := os.OpenFile(names[0], os.O_WRONLY, 0)
		check(err)
		_, err = file.WriteAt([]byte{offset}, int64(batch*len(all)/12+7))
		check(errors.Join(err, file.Close()))
	}
}

func readOne(l *partition.Log, offset int64) error {
	r, err := l.Read(offset, 1, true)
	if err == nil {
		r.Release()
	}
	return err
}

func TestSparseSegmentsAreVerifiedByPiece(t *testing.T) {
	for _, c := range []struct {
		name   string
		at     level.Level
		batch  int
		offset byte
		read   int64
		want   error
	}{
		{"another piece", level.Eleven, 9, 101, 10, nil},
		{"the same piece", level.Eleven, 2, 31, 10, partition.ErrCorrupt},
		{"a skipped batch of the previous piece", level.Eleven, 3, 39, 40, partition.ErrCorrupt},
		{"a skipped last batch", level.Eleven, 11, 119, 120, partition.ErrCorrupt},
		{"a segment without pieces", level.Ten, 9, 101, 10, partition.ErrCorrupt},
	} {
		l, setOffset := reopenSparse(t, c.at)
		setOffset(c.batch, c.offset)
		if got := readOne(l, c.read); !errors.Is(got, c.want) {
			t.Errorf("a corrupt offset in %s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestSparseSegmentsAreVerifiedOnce(t *testing.T) {
	l, setOffset := reopenSparse(t, level.Ten)
	first := readOne(l, 10)
	setOffset(9, 101)
	if err := errors.Join(first, readOne(l, 10)); err != nil {
		t.Errorf("got %v, want no second verification", err)
	}
}
