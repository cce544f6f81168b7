package commit

import (
	"errors"
	"strings"
	"testing"
	"time"

	"millrace/internal/iceberg"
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
		{maxSnapshots, 1, 0, 0}, {3000, 1, 0, expiryBatch}, {500, 64 << 10, 0, expiryBatch}, {3000, 1, 3000, 0},
	} {
		m := &iceberg.Metadata{Refs: map[string]iceberg.Ref{iceberg.Main: {SnapshotID: int64(c.snapshots), MinSnapshotsToKeep: c.minToKeep}}}
		summary := map[string]string{OffsetsKey: strings.Repeat("x", c.positionBytes)}
		for i := range int64(c.snapshots) {
			m.Snapshots = append(m.Snapshots, iceberg.Snapshot{ID: i + 1, ParentID: i, SequenceNumber: i + 1, TimestampMs: i * 1000, Summary: summary})
		}
		if due := dueSnapshots(m, int64(c.snapshots)*1000, 24*time.Hour); len(due) != c.want {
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
