package commit

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/internal/table/tabledata"
)

func TestRollbackReplays(t *testing.T) {
	f := newFixture(t)
	f.appendFiles(3)
	f.must(f.user.Rollback(2))
	f.want("offsets", f.load().Position.Offsets, []Offset{{Next: 1, Epoch: 7}})
	f.appendFiles(1)
	f.check()
}

func TestPositionSurvivesRewriteAndExpiry(t *testing.T) {
	for _, rewrites := range [][]int{{9}, {9, 0}, {0, 0, 1}} {
		f := newFixture(t)
		f.appendFiles(3)
		for _, files := range rewrites {
			f.must(f.user.Rewrite(files))
		}
		// The later rounds depend on the position that maintenance restates.
		for range 3 {
			f.must(f.user.Expire(1))
			f.want(fmt.Sprint("offset after the rewrites ", rewrites), f.load().Position.Of(0).Next, 3)
			f.maintain(allJobs)
			f.must(f.user.Rewrite(9))
		}
		f.check()
	}
}

func TestUnknownPositionPausesUntilRebuild(t *testing.T) { unknownPosition(newFixture(t)) }

func unknownPosition(f *fixture) {
	f.appendFiles(3)
	f.must(f.user.Rollback(1))
	f.must(f.user.Rewrite(1))
	f.must(f.user.Expire(1))
	f.wantPause(f.table, PositionUnknown)
	for range 2 {
		f.must(f.table.Rebuild(Rebuild{ID: "once"}))
		f.appendFiles(1)
	}
	f.clock.Sleep(2 * time.Hour)
	f.maintain(allJobs)
	s := f.load()
	f.want("rows", s.Totals().Rows, 2)
	old, _ := s.Metadata.Snapshot(s.Metadata.Refs[RebuildTagPrefix+"5"].SnapshotID)
	f.want("sequence number of the tag", old.SequenceNumber, 4)
	f.want("unreferenced objects", f.check(), 0)
}

func TestOwnership(t *testing.T) {
	f := newFixture(t)
	f.wantPause(New(f.table.env, tableID, Source{"cluster", "recreated"}), OtherTopic)
	elsewhere := f.table.env
	elsewhere.URL = "s3://lake/pre"
	f.wantPause(New(elsewhere, tableID, f.table.source), OutsideBucket)

	other, stale := New(f.table.env, tableID, Source{"copy", "topic"}), f.load()
	f.wantPause(other, OtherOwner)
	f.want("refusal of a plain rebuild", other.Rebuild(Rebuild{ID: "1"}) != nil, true)
	f.must(other.Rebuild(Rebuild{ID: "1", TakeOver: true}))
	f.want("conflict for the former owner", errors.Is(f.table.Append(stale, f.change(stale, 1)), iceberg.ErrConflict), true)
	f.wantPause(f.table, OtherOwner)

	f.must(f.user.Update(iceberg.RemoveProperties{OwnerKey}))
	f.wantPause(other, ForeignTable)
	f.want("refusal of a takeover", other.Rebuild(Rebuild{ID: "2", TakeOver: true}) != nil, true)
}

func TestInvalidPositionPauses(t *testing.T) {
	f := newFixture(t)
	for _, text := range []string{"", "{", `{"version":2}`, `{"version":1,"next":[1]}`, `{"version":1,"next":[-1],"epochs":[0]}`} {
		f.must(f.user.Update(iceberg.SetProperties{OffsetsKey: text}))
		f.wantPause(f.table, PositionUnknown)
	}
}

func TestInvalidBatchesAreRefused(t *testing.T) {
	f := newFixture(t)
	f.appendFiles(1)
	_, committed := f.scan(f.load())
	for _, c := range []struct {
		want string
		edit func(*State, *Batch)
	}{
		{"continues at offset 1", func(_ *State, b *Batch) { b.Ranges[0].From-- }},
		{"continues at offset 1", func(_ *State, b *Batch) { b.Ranges[0].From++ }},
		{"5 rows for 4 offsets", func(_ *State, b *Batch) { b.Ranges[0].To.Next-- }},
		{"is outside", func(_ *State, b *Batch) { b.Ranges[0].Gaps = []Gap{{From: 0, To: 2}} }},
		{"does not start with", func(_ *State, b *Batch) { b.Files[0] = committed[0].File }},
		{"offered twice", func(s *State, b *Batch) { f.table.Discard(s, b.Files) }},
	} {
		s := f.load()
		change := f.change(s, 5)
		c.edit(s, &change.Batches[0])
		if err := f.table.Append(s, change); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got error %v, want %q", err, c.want)
		}
	}
	f.must(f.table.Append(f.load(), Change{}))
	f.maintain(allJobs)
	f.want("snapshots", len(f.load().Metadata.Snapshots), 1)
	f.want("unreferenced objects (the file that was never offered)", f.check(), 1)
}

func TestUnknownOutcomes(t *testing.T) { unknownOutcomes(t) }

func unknownOutcomes(t testing.TB) {
	for fault := icebergtest.LostRequest; fault < icebergtest.Faults; fault++ {
		for _, expire := range []bool{false, true} {
			f := newFixture(t)
			s := f.load()
			change := f.change(s, 2)
			f.fault = fault
			f.want("failure", f.table.Append(s, change) != nil, true)
			f.want("second use", f.table.Append(s, change), errUsed)
			f.table.Discard(s, change.Batches[0].Files)
			f.want("deleted objects", f.maintain(allJobs).Deleted, 0)
			if fault == icebergtest.Late {
				f.must(f.user.Catalog.Deliver(0))
			}
			f.appendFiles(1)
			if expire {
				f.must(f.user.Expire(1))
			}
			f.maintain(allJobs)
			f.want(fmt.Sprint("unreferenced objects after fault ", fault), f.check(), 0)
		}
	}
}

func TestPositionFollowsRollback(t *testing.T) {
	f := newFixture(t)
	after := func(n int64) Position {
		end := Offset{Next: 10 * n, Epoch: 1, Writer: 9, Unread: Unread{Deleted: 10*n - 6}}
		return Position{TopicID: "topic", Offsets: []Offset{{Epoch: -1}, {Epoch: -1}, end}, Gaps: []Gap{{2, 0, 4, 0}, {2, 10, 14, 0}}[:n], Missing: 4 * n,
			ErrorRows: n, KeyFormats: []tabledata.KeyFormat{{Shape: "a"}, {Shape: "b"}}[:n]}
	}
	for n := range int64(2) {
		from, want := 10*n, after(n+1)
		r := Range{Partition: 2, From: from, To: want.Offsets[2], Gaps: []Gap{{From: from, To: from + 4}}}
		f.must(f.table.Append(f.load(), Change{Batches: []Batch{{Ranges: []Range{r}}}, ErrorRows: 1, KeyFormats: want.KeyFormats}))
	}
	f.want("position", f.load().Position, after(2))
	f.must(f.user.Rollback(1))
	f.want("position", f.load().Position, after(1))
}

func TestSchemaAndPartitioningChangeWithData(t *testing.T) {
	f := newFixture(t)
	wider := iceberg.Schema{Fields: append(slices.Clone(testSchema.Fields), iceberg.Field{ID: 4, Name: "price", Type: iceberg.Type{Kind: iceberg.Long}})}
	for i, step := range []Change{{Schema: &wider, Partitioning: iceberg.Hour}, {Schema: &testSchema, Partitioning: iceberg.Day}} {
		s := f.load()
		step.Batches, step.Properties = f.change(s, 1).Batches, map[string]string{"step": fmt.Sprint(i)}
		f.must(f.table.Append(s, step))
		s = f.load()
		head, _ := s.Metadata.Head()
		_, files := f.scan(s)
		f.want("schema and spec ids", []int{head.SchemaID, s.Metadata.CurrentSchemaID, files[0].File.SpecID, s.Metadata.DefaultSpecID}, slices.Repeat([]int{1 - i}, 4))
		f.want("property", s.Metadata.Properties["step"], i)
	}
	stale := f.load()
	f.must(f.user.Update(iceberg.SetCurrentSchema{ID: 1}))
	f.want("conflict after the user's change", errors.Is(f.table.Append(stale, f.change(stale, 1)), iceberg.ErrConflict), true)
}

func TestCorruptTransfersAreNotCommitted(t *testing.T) {
	for files, want := range []string{"verify the upload", "checksum"} {
		f := newFixture(t)
		f.appendFiles(files)
		f.bucket.after = func(data []byte) error {
			if data == nil {
				return errors.New("verify the upload: the object is corrupt")
			}
			copy(data, bytes.Replace(data, []byte("format-version"), []byte("format-versioN"), 1))
			return nil
		}
		s := f.load()
		if err := f.table.Append(s, f.change(s, 1)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want %q", err, want)
		}
	}
}

func TestObjectNames(t *testing.T) {
	for _, c := range [][3]string{
		{"file:///data/t", "file:/data/t/a", "a"},
		{"file:///data/t/", "/data/t/a:b", "a:b"},
		{"s3://b", "s3a://b/a", "a"},
		{"s3://b", "s3://b2/a", ""},
		{"gs://b/t", "gcs://b/t/a", "a"},
		{"gs://b/t", "s3://b/t/a", ""},
		{"abfss://c@x.dfs.core.windows.net/t", "abfs://c@x.dfs.core.windows.net/t/a.blob.b", "a.blob.b"},
		{"abfss://c@x.dfs.core.windows.net", "wasbs://c@x.blob.core.windows.net/a", "a"},
		{"abfss://c@x.dfs.core.windows.net", "abfss://c@y.dfs.core.windows.net/a", ""},
		{"file:///data/t", "file:///data/t/../wal", ""},
	} {
		if got, err := New(Env{URL: c[0]}, tableID, Source{}).objectName(c[1]); got != c[2] || (err != nil) != (got == "") {
			t.Errorf("%s below %s: got %q, %v, want %q", c[1], c[0], got, err, c[2])
		}
	}
}
