package commit

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/node/host"
)

// minute is a commit of three brokers, with maintenance.
func (f *fixture) minute(m Maintenance) {
	s := f.load()
	f.must(f.table.Append(s, f.change(s, 3, 3, 3)))
	f.maintain(m)
	f.clock.Sleep(time.Minute)
}

func TestMaintenanceLeavesOneFileForAPastDay(t *testing.T) {
	f := newFixture(t)
	for i := range 80 {
		f.minute(allJobs)
		if manifests, files := f.scan(f.load()); len(manifests) > 2*fanIn || len(files) > 3*fanIn {
			t.Fatalf("got %d manifests and %d files after %d commits, want at most %d and %d", len(manifests), len(files), i+1, 2*fanIn, 3*fanIn)
		}
	}
	for range 2 {
		f.clock.Sleep(24 * time.Hour)
		f.maintain(allJobs)
	}
	s := f.load()
	f.must(f.table.LiveFiles(s, func(e iceberg.ManifestEntry) error {
		data, err := f.table.Read(e.File, 1<<20)
		f.want("totals", s.Totals(), Totals{1, 720, int64(len(data))})
		return err
	}))
	f.want("files", s.Totals().Files, 1)
	f.want("snapshots", len(s.Metadata.Snapshots), 1)
	f.want("unreferenced objects", f.check(), 0)
}

func TestIdleMaintenanceSendsNoRequests(t *testing.T) {
	f := newFixture(t)
	f.minute(allJobs)
	f.bucket.after = func([]byte) error { return errBucket }
	f.want("work", f.maintain(allJobs), Work{})
}

func TestJobsCanBeTurnedOff(t *testing.T) {
	f := newFixture(t)
	f.must(f.user.Update(iceberg.SetProperties{"commit.manifest-merge.enabled": "false"}))
	f.appendFiles(10)
	f.clock.Sleep(48 * time.Hour)
	f.want("work", f.maintain(Maintenance{Retention: -1}), Work{})
	f.must(f.user.Update(iceberg.SetProperties{"gc.enabled": "false"}))
	f.want("work", f.maintain(Maintenance{}), Work{})
	manifests, _ := f.scan(f.load())
	f.want("manifests", len(manifests), 10)
	f.must(f.user.Update(iceberg.RemoveProperties{"commit.manifest-merge.enabled"}))
	f.appendFiles(1)
	manifests, _ = f.scan(f.load())
	f.want("manifests after a merge of eight", len(manifests), 4)
	f.check()
}

func TestExpiryKeepsTagsAndOthersFiles(t *testing.T) { expiryKeeps(newFixture(t)) }

func expiryKeeps(f *fixture) {
	f.appendFiles(1)
	f.must(f.user.Tag("first"))
	f.appendFiles(1)
	f.must(f.user.Tag("second"))
	f.appendFiles(1)
	f.must(f.bucket.Put(f.load().DataPrefix()+"unknown.parquet", nil, true, host.Never))
	f.must(f.user.Rewrite(9))
	f.maintain(allJobs)
	f.clock.Sleep(2 * time.Hour)
	f.want("work", f.maintain(allJobs), Work{Expired: 2, Deleted: 3})
	f.want("unreferenced objects (the unknown file and the user's manifest list)", f.check(), 2)
}

func TestRetentionCountsFromTheNextCommit(t *testing.T) {
	f := newFixture(t)
	f.appendFiles(1)
	f.clock.Sleep(5 * time.Hour)
	f.appendFiles(1)
	f.want("expired snapshots", f.maintain(allJobs).Expired, 0)
}

func TestSnapshotLimits(t *testing.T) {
	for _, c := range []struct{ snapshots, positionBytes, minToKeep, want int }{
		{maxSnapshots, 1, 0, 0}, {4000, 1, 0, expiryBatch}, {500, 64 << 10, 0, expiryBatch}, {4000, 1, 4000, 0},
	} {
		m := &iceberg.Metadata{Refs: map[string]iceberg.Ref{iceberg.Main: {SnapshotID: int64(c.snapshots), MinSnapshotsToKeep: c.minToKeep}}}
		summary := map[string]string{OffsetsKey: strings.Repeat("x", c.positionBytes)}
		for i := range int64(c.snapshots) {
			m.Snapshots = append(m.Snapshots, iceberg.Snapshot{ID: i + 1, ParentID: i, SequenceNumber: i + 1, TimestampMs: i * 1000, Summary: summary})
		}
		if due := dueSnapshots(m, int64(c.snapshots)*1000, 24*time.Hour, hold{}); len(due) != c.want {
			t.Errorf("%+v: got %d due snapshots", c, len(due))
		}
	}
}

func TestDeletionResumesAfterAFailover(t *testing.T) {
	f := newFixture(t)
	f.appendFiles(fanIn)
	f.maintain(allJobs)
	f.clock.Sleep(2 * time.Hour)
	for limit := range 100 {
		f.bucket.after = func([]byte) error {
			if limit--; limit < 0 {
				return errBucket
			}
			return nil
		}
		if _, err := New(f.table.env, tableID, f.table.source).Maintain(f.load(), allJobs); !errors.Is(err, errBucket) {
			f.must(err)
		}
	}
	f.want("snapshots", len(f.load().Metadata.Snapshots), 1)
	f.want("unreferenced objects", f.check(), 0)
}

func TestFilesWithDeletesAreNotMerged(t *testing.T) { filesWithDeletes(newFixture(t)) }

func filesWithDeletes(f *fixture) {
	f.appendFiles(fanIn)
	manifests, _ := f.scan(f.load())
	deletes := iceberg.ManifestFile{Path: bucketURL + "/deletes.avro", Content: iceberg.Deletes, SequenceNumber: fanIn + 1, AddedFiles: 1}
	f.must(f.user.AddSnapshot("delete", append(manifests, deletes)))
	f.want("merged older files", f.maintain(allJobs).Merged, 0)
	f.appendFiles(fanIn)
	f.want("merged newer files", f.maintain(allJobs).Merged, fanIn)
	s := f.load()
	manifests, err := f.table.headManifests(s)
	f.must(err)
	f.want("delete manifest", manifests[len(manifests)-1], deletes)
	entries, err := f.table.liveEntries(s, manifests[len(manifests)-2])
	f.must(err)
	f.want("sequence number of the first file", entries[len(entries)-1].SequenceNumber, 1)
}

func TestCorruptFileDoesNotStopMerges(t *testing.T) {
	f := newFixture(t)
	f.appendFiles(fanIn + 1)
	_, files := f.scan(f.load())
	bad := files[3].File.Path
	f.must(f.bucket.Memory.Put(strings.TrimPrefix(bad, bucketURL+"/"), []byte("PAR1"), false, host.Never))
	if _, err := f.table.Maintain(f.load(), allJobs); err == nil || !strings.Contains(err.Error(), bad) {
		t.Fatalf("got error %v, want one that names %s", err, bad)
	}
	f.want("merged files", f.maintain(allJobs).Merged, fanIn)
	if err := f.table.Damage(); err == nil || !strings.Contains(err.Error(), bad) {
		t.Fatalf("got the damage %v after later merges, want it to name %s", err, bad)
	}
	f.must(f.table.Rebuild(Rebuild{ID: "repair"}))
	f.must(f.table.Damage())
}

func TestRefusedExpiryDoesNotStopMerges(t *testing.T) {
	f := newFixture(t)
	f.appendFiles(fanIn)
	f.clock.Sleep(2 * time.Hour)
	f.fault = icebergtest.LostRequest
	_, err := f.table.Maintain(f.load(), allJobs)
	f.want("error of the expiry", err, icebergtest.ErrTimeout)
	work, err := f.table.Maintain(f.load(), allJobs)
	f.must(err)
	f.want("next work", work, Work{Merged: fanIn, More: true})
}

func TestLargeFilesMergeWithinTheMemory(t *testing.T) {
	f := newFixture(t)
	s := f.load()
	f.must(f.table.Append(s, f.change(s, slices.Repeat([]int64{3 * rowsPerCompute}, fanIn+1)...)))
	small := Maintenance{Merge: true, MergeMemory: 2 * f.load().Totals().Bytes}
	group, err := f.table.planMerge(f.load(), small.MergeMemory/4)
	f.must(err)
	f.want("files that fit into half of the bytes", len(group), 4)
	if _, _, err := f.table.concatenate(testSchema, group, 1000); err == nil || !strings.Contains(err.Error(), "memory") {
		t.Errorf("got error %v with 1,000 bytes, want one about memory", err)
	}
	f.want("merged files", f.maintain(allJobs).Merged, fanIn)
	f.check()
}

func TestWideTableMerges(t *testing.T) {
	f := newFixture(t)
	wide := iceberg.Schema{Fields: slices.Clone(testSchema.Fields)}
	for id := 4; id <= 1000; id++ {
		wide.Fields = append(wide.Fields, iceberg.Field{ID: id, Name: fmt.Sprint("c", id), Type: iceberg.Type{Kind: iceberg.Long}})
	}
	s := f.load()
	f.must(f.table.Append(s, Change{Schema: &wide, Batches: f.change(s, slices.Repeat([]int64{64}, fanIn)...).Batches}))
	f.want("merged files", f.maintain(Maintenance{Merge: true, MergeMemory: 8 << 20}).Merged, fanIn)
	f.check()
}

func TestSnapshotsExpireOnlyIfConfirmed(t *testing.T) {
	f, asked, confirmed := newFixture(t), 0, false
	m := Maintenance{Retention: time.Hour, Confirm: func() bool {
		asked++
		return confirmed
	}}
	for range 3 {
		f.minute(m)
	}
	f.want("confirmations while nothing is due", asked, 0)
	f.clock.Sleep(2 * time.Hour)
	f.want("expired snapshots without a confirmation", f.maintain(m).Expired, 0)
	confirmed = true
	f.want("expired snapshots", f.maintain(m).Expired, 2)
}

// BenchmarkCommit runs one minute per iteration, with the default retention: two days with -benchtime 2880x.
func BenchmarkCommit(b *testing.B) {
	f, requests, m := newFixture(b), 0, allJobs
	m.Retention = 24 * time.Hour
	f.bucket.after = func([]byte) error {
		requests++
		return nil
	}
	for b.Loop() {
		f.minute(m)
	}
	s := f.load()
	manifests, files := f.scan(s)
	b.ReportMetric(float64(requests)/float64(b.N), "requests/op")
	b.ReportMetric(float64(len(manifests)), "manifests")
	b.ReportMetric(float64(len(files)), "files")
	b.ReportMetric(float64(len(s.Metadata.Snapshots)), "snapshots")
	b.ReportMetric(float64(len(jsonText(s.Metadata))), "metadata-bytes")
}
