package commit

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"millrace/internal/backend/parquetfile"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/host"
)

// upsertFixture writes an upsert table, and keeps the offset of each key's row.
type upsertFixture struct {
	*fixture
	model  map[string]int64
	caches [2]FileCache
	free   int64
}

func newUpsertFixture(t testing.TB, cacheBytes int64) *upsertFixture {
	f := &upsertFixture{fixture: newFixture(t), model: map[string]int64{}, free: cacheBytes}
	f.user.Files = parquetfile.Files{}
	for i := range f.caches {
		f.caches[i].Reserve = func(bytes int64) bool {
			if bytes > f.free {
				return false
			}
			f.free -= bytes
			return true
		}
	}
	schema := iceberg.Schema{Fields: append(testSchema.Fields[:3:3], iceberg.Field{ID: 4, Name: tabledata.KeyColumn, Type: iceberg.Type{Kind: iceberg.Binary}})}
	f.must(f.table.Append(f.load(), Change{Schema: &schema, Mode: Upserts, Partitioning: iceberg.Identity}))
	return f
}

// upsert commits records of a partition. A negative number deletes the key of its absolute value.
func (f *upsertFixture) upsert(partition int32, records ...int) {
	f.Helper()
	s := f.load()
	files, err := f.table.PartitionFiles(s)
	f.must(err)
	w, err := parquetfile.Files{}.NewWriter(s.Metadata.CurrentSchema())
	f.must(err)
	var changes KeyChanges
	from := s.Position.Of(partition).Next
	for i, n := range records {
		key, offset := fmt.Sprint(partition, "/", max(n, -n)), from+int64(i)
		changes.Add(&tabledata.KeyIdentity{}, []byte(key), n > 0)
		delete(f.model, key)
		if n > 0 {
			f.model[key] = offset
			f.must(w.Write(tabledata.Row{tabledata.IntValue(int64(partition)), tabledata.IntValue(offset), {}, tabledata.BytesValue([]byte(key))}))
		}
	}
	var rows, deletes Upload
	if changes.rows > 0 {
		rows.Data, rows.DataFile, err = w.Finish()
		f.must(err)
	}
	rows.Path, rows.Partition = f.table.url(s.DataPrefix()+"rows"), partition
	deletes.Path, deletes.Partition = f.table.url(s.DataPrefix()+"deletes"), partition
	u := Upserter{Table: f.table, Schema: s.Metadata.CurrentSchema(), Files: files[partition], Cache: &f.caches[partition],
		MaxFileBytes: 1 << 30, Each: inTurn}
	f.must(u.Apply(&changes, &rows, &deletes))
	b := Batch{Ranges: []Range{{Partition: partition, From: from, To: Offset{Next: from + int64(len(records))}}}, Files: f.put(rows), Deletes: f.put(deletes)}
	f.must(f.table.Append(s, Change{Batches: []Batch{b}, Mode: Upserts, Partitioning: iceberg.Identity}))
}

func inTurn(n int, do func(int) error) (err error) {
	for i := 0; i < n && err == nil; i++ {
		err = do(i)
	}
	return err
}

func (f *upsertFixture) put(u Upload) []iceberg.DataFile {
	if u.Data == nil {
		return nil
	}
	f.must(f.bucket.Memory.Put(u.Path[len(bucketURL)+1:], u.Data, false, host.Never))
	return []iceberg.DataFile{u.DataFile}
}

func (f *upsertFixture) checkModel() {
	f.Helper()
	got := map[string]int64{}
	f.must(f.user.Rows(f.load().Metadata, func(row tabledata.Row) {
		if earlier, repeated := got[string(row[3].Bytes)]; repeated {
			f.Fatalf("got the offsets %d and %d for the key %s, want one row", earlier, row[1].Int, row[3].Bytes)
		}
		got[string(row[3].Bytes)] = row[1].Int
	}))
	if !maps.Equal(got, f.model) {
		f.Fatalf("got %d rows %.300s, want %d rows %.300s", len(got), fmt.Sprint(got), len(f.model), fmt.Sprint(f.model))
	}
}

func numbers(from, to int) (list []int) {
	for n := from; n < to; n++ {
		list = append(list, n)
	}
	return list
}

func TestUpsertsFollowTheModel(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for seed, c := range []struct {
		keys, batch        int
		cacheBytes, memory int64
	}{{5, 4, 1 << 20, 16 << 20}, {300, 30, 0, 16 << 20}, {6000, 1500, 20 << 10, 512 << 10}} {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		f := newUpsertFixture(t, c.cacheBytes)
		jobs := Maintenance{Merge: true, MergeMemory: c.memory}
		for step := range 60 {
			records := make([]int, 1+random.IntN(c.batch))
			for i := range records {
				records[i] = (1 + random.IntN(c.keys)) * []int{1, 1, 1, -1}[random.IntN(4)]
			}
			f.upsert(random.Int32N(2), records...)
			if step%25 == 24 {
				f.must(f.user.Rewrite(3))
			}
			if step%3 == 0 {
				f.maintain(jobs)
				f.checkModel()
			}
		}
		f.maintain(jobs)
		f.checkModel()
		s := f.load()
		if _, files := f.scan(s); len(files) > 6*fanIn || s.total("total-records") > int64(2*len(f.model)+40) {
			t.Errorf("%+v: got %d files with %d rows for %d keys, want merged files", c, len(files), s.total("total-records"), len(f.model))
		}
		f.want("rows in the summary", s.Totals().Rows, len(f.model))
		f.want("reserved memory", c.cacheBytes-f.free, f.caches[0].Bytes()+f.caches[1].Bytes())
	}
}

// TestUpsertMergeRetriesAMissingFile lets the store miss a delete file, which stops the merges of its partition.
func TestUpsertMergeRetriesAMissingFile(t *testing.T) {
	f := newUpsertFixture(t, 1<<20)
	for range 2 * fanIn {
		f.upsert(0, 1, 2)
	}
	jobs := Maintenance{Merge: true, MergeMemory: 16 << 20}
	healthy := f.bucket.after
	f.bucket.after = func(downloaded []byte) error {
		if bytes.HasPrefix(downloaded, []byte("PAR1")) {
			return host.ErrNotExist
		}
		return nil
	}
	for _, pause := range []time.Duration{firstRetry, 2 * firstRetry} {
		work, err := Work{More: true}, error(nil)
		for work.More { // other jobs may commit first
			work, err = f.table.Maintain(f.load(), jobs)
		}
		if !errors.Is(err, host.ErrNotExist) {
			t.Fatalf("before the pause of %v: got %v from a merge, want %v", pause, err, host.ErrNotExist)
		}
		f.clock.Sleep(pause - time.Second)
		f.want("files merged during the pause", f.maintain(jobs).Merged, 0)
		f.clock.Sleep(time.Second)
	}
	f.bucket.after = healthy
	if merged := f.maintain(jobs).Merged; merged == 0 || f.table.Damage() != nil {
		t.Errorf("got %d merged files and the damage %v, want a merge and no damage", merged, f.table.Damage())
	}
	f.checkModel()
}

func TestUpsertReadsLittleOfALargeTable(t *testing.T) {
	read := func(keys int) (downloaded int) {
		f := newUpsertFixture(t, 1<<20)
		f.upsert(0, numbers(1, keys)...)
		f.upsert(0, 1)
		f.bucket.after = func(data []byte) error {
			downloaded += len(data)
			return nil
		}
		f.upsert(0, 7, -8, 9)
		f.checkModel()
		return downloaded
	}
	if small, large := read(10_000), read(100_000); large > small+maxBlockGap {
		t.Errorf("got %d bytes of downloads with 10,000 keys and %d with 100,000, want about the same", small, large)
	}
}

func TestUpsertSurvivesACorruptIndex(t *testing.T) {
	// The distances from the index's magic reach the magic, the count, a prefix and a block.
	for _, distance := range []int{0, 6, 20, 1000} {
		f := newUpsertFixture(t, 0)
		f.upsert(0, numbers(1, 101)...)
		_, files := f.scan(f.load())
		data, err := f.user.Get(files[0].File.Path)
		f.must(err)
		data[bytes.LastIndex(data, []byte("MRKI"))-distance] ^= 1
		f.put(Upload{files[0].File, data})
		f.upsert(0, numbers(1, 101)...)
		f.checkModel()
	}
}

func TestUpsertTableRefusesAnotherMode(t *testing.T) {
	f := newUpsertFixture(t, 0)
	f.upsert(0, 1)
	s := f.load()
	err := f.table.Append(s, f.change(s, 1))
	if p, ok := err.(*Pause); !ok || p.Reason != OtherMode {
		t.Fatalf("got error %v, want the pause %s", err, OtherMode)
	}
	f.checkModel()
}
