package commit

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"millrace/internal/backend/parquetfile"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/internal/table/tabledata"
	"millrace/internal/testkit/buckettest"
	"millrace/node/host"
	"millrace/partition/history"
)

const bucketURL = "s3://lake/prefix"

var (
	tableID    = iceberg.Identifier{Namespace: "millrace", Name: "orders"}
	testSchema = iceberg.Schema{Fields: []iceberg.Field{
		{ID: 1, Name: tabledata.PartitionColumn, Type: iceberg.Type{Kind: iceberg.Int}},
		{ID: 2, Name: tabledata.OffsetColumn, Type: iceberg.Type{Kind: iceberg.Long}},
		{ID: 3, Name: tabledata.TimestampColumn, Type: iceberg.Type{Kind: iceberg.TimestampTZ}},
	}}
	allJobs   = Maintenance{Merge: true, MergeMemory: 16 << 20, Retention: time.Hour}
	errBucket = errors.New("injected bucket failure")
)

// fakeHost has a manual clock, and computes in the caller.
type fakeHost struct {
	host.Tasks
	now host.Instant
}

func (h *fakeHost) Now() host.Instant                  { return h.now }
func (h *fakeHost) Wall() time.Time                    { return time.Unix(20000*86400, int64(h.now)) }
func (h *fakeHost) Sleep(d time.Duration)              { h.now = h.now.Add(d) }
func (*fakeHost) Compute(_ string, _ int, work func()) { work() }

// faultyBucket calls after once a request has taken effect.
type faultyBucket struct {
	*buckettest.Memory
	after func(downloaded []byte) error
}

func (b *faultyBucket) Upload(name string, data []byte) error {
	if err := b.Memory.Put(name, data, true, host.Never); err != nil {
		panic("an object name is used twice: " + name)
	}
	return b.after(nil)
}

func (b *faultyBucket) Get(name string, position int64, into []byte) (int, error) {
	n, err := b.Memory.Get(name, position, into, host.Never)
	return n, errors.Join(err, b.after(into[:n]))
}

func (b *faultyBucket) Walk(prefix string, visit func([]host.Object) error) error {
	page, err := b.Memory.List(prefix, "", host.Never)
	return errors.Join(err, visit(page))
}

func (b *faultyBucket) Delete(name string) error {
	return errors.Join(b.Memory.Delete(name, host.Never), b.after(nil))
}

type fixture struct {
	testing.TB
	clock  fakeHost
	bucket faultyBucket
	// fault applies to the next write to the catalog.
	fault icebergtest.Fault
	user  icebergtest.User
	table *Table
	files int
	// writer is the leadership that has written the next records.
	writer history.ID
}

func newFixture(t testing.TB) *fixture {
	f := &fixture{TB: t, bucket: faultyBucket{&buckettest.Memory{}, func([]byte) error { return nil }}}
	catalog := &icebergtest.Catalog{Wall: f.clock.Wall}
	f.user = icebergtest.User{Bucket: f.bucket.Memory, URL: bucketURL, Catalog: catalog, Table: tableID}
	client := icebergtest.Client{Catalog: catalog, Fault: func(write bool, _ time.Duration) (fault icebergtest.Fault) {
		if write {
			fault, f.fault = f.fault, icebergtest.None
		}
		return fault
	}}
	h := host.Host{Clock: &f.clock, Tasks: &f.clock, Secure: rand.NewChaCha8([32]byte{})}
	f.table = New(Env{Host: h, Catalog: client, Bucket: &f.bucket, URL: bucketURL, Files: parquetfile.Files{}}, tableID, Source{"cluster", "topic"})
	f.must(f.table.Create(testSchema, iceberg.Day, nil))
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatalf("got error %v, want none", err)
	}
}

func (f *fixture) want(what string, got, want any) {
	f.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		f.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func (f *fixture) wantPause(t *Table, reason Reason) {
	f.Helper()
	_, err := t.Load()
	if p, ok := errors.AsType[*Pause](err); !ok || p.Reason != reason {
		f.Fatalf("got error %v, want the pause %s", err, reason)
	}
}

func (f *fixture) load() *State {
	f.Helper()
	s, err := f.table.Load()
	f.must(err)
	return s
}

// change uploads the next records of each partition, in a file for each.
func (f *fixture) change(s *State, records ...int64) (c Change) {
	for p, n := range records {
		w, err := parquetfile.Files{}.NewWriter(testSchema)
		f.must(err)
		from, now := s.Position.Of(int32(p)).Next, f.clock.Wall().UnixMicro()
		for i := range n {
			f.must(w.Write(tabledata.Row{{Valid: true, Int: int64(p)}, {Valid: true, Int: from + i}, {Valid: true, Int: now}}))
		}
		data, file, err := w.Finish()
		f.must(err)
		f.files++
		name := fmt.Sprint(s.DataPrefix(), f.files, ".parquet")
		f.must(f.bucket.Memory.Put(name, data, true, host.Never))
		file.Path, file.Partition = bucketURL+"/"+name, iceberg.PartitionOf(iceberg.Day, now)
		c.Batches = append(c.Batches, Batch{Ranges: []Range{{Partition: int32(p), From: from, To: Offset{Next: from + n, Epoch: 7, Writer: f.writer}}}, Files: []iceberg.DataFile{file}})
	}
	return c
}

// appendFiles makes n commits of one record.
func (f *fixture) appendFiles(n int) {
	f.Helper()
	for range n {
		s := f.load()
		f.must(f.table.Append(s, f.change(s, 1)))
	}
}

func (f *fixture) maintain(m Maintenance) (sum Work) {
	f.Helper()
	for range 100 {
		work, err := f.table.Maintain(f.load(), m)
		f.must(err)
		sum = Work{Merged: sum.Merged + work.Merged, Expired: sum.Expired + work.Expired, Deleted: sum.Deleted + work.Deleted}
		if !work.More {
			return sum
		}
	}
	f.Fatal("maintenance has more to do after 100 commits, want it to end")
	return sum
}

func (f *fixture) scan(s *State) ([]iceberg.ManifestFile, []iceberg.ManifestEntry) {
	f.Helper()
	head, exists := s.Metadata.Head()
	if !exists {
		return nil, nil
	}
	manifests, files, err := f.user.Scan(head)
	f.must(err)
	return manifests, files
}

// checkRows requires the head to have each record before the position once, in a file of its day.
func (f *fixture) checkRows(s *State) {
	f.Helper()
	var got, want []int64
	_, files := f.scan(s)
	for _, e := range files {
		data, err := f.user.Get(e.File.Path)
		f.must(err)
		r, err := parquetfile.Files{}.NewReader(data, testSchema)
		f.must(err)
		for row, err := r.Next(); !errors.Is(err, io.EOF); row, err = r.Next() {
			f.must(err)
			f.want("day of a file", e.File.Partition, iceberg.PartitionOf(iceberg.Day, row[2].Int))
			got = append(got, row[0].Int*1e6+row[1].Int)
		}
	}
	for p, o := range s.Position.Offsets {
		for offset := range o.Next {
			want = append(want, int64(p)*1e6+offset)
		}
	}
	slices.Sort(got)
	f.want("rows", got, want)
}

// check verifies the rows and the files of all snapshots, and returns the number of unreferenced objects.
func (f *fixture) check() int {
	f.Helper()
	s := f.load()
	f.checkRows(s)
	reachable, err := f.user.Reachable(s.Metadata.Snapshots)
	f.must(err)
	objects, err := f.bucket.List("", "", 0)
	f.must(err)
	return len(objects) - len(reachable)
}
