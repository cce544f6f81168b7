package commit

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/internal/copyguard"
	"millrace/partition/history"
)

func (f *fixture) objectNames() (names []string) {
	f.Helper()
	objects, err := f.bucket.List("", "", 0)
	f.must(err)
	for _, o := range objects {
		names = append(names, o.Name)
	}
	return names
}

// restart replaces the handle, as the start of the cluster or of a copy does.
func (f *fixture) restart() { f.table = New(f.table.env, tableID, f.table.source) }

func TestInheritedSnapshotsStay(t *testing.T) { inheritedSnapshotsStay(newFixture(t)) }

func inheritedSnapshotsStay(f *fixture) {
	f.appendFiles(5)
	older := f.objectNames()
	f.restart()
	f.appendFiles(20)
	jobs := allJobs
	jobs.Retention, jobs.Grace = 0, copyguard.Grace{Period: time.Hour, Uptime: time.Minute}
	work := f.maintain(jobs)
	f.want("it has merged and expired its own", work.Merged > 0 && work.Expired > 0, true)
	now := f.objectNames()
	f.want("deleted older objects", slices.DeleteFunc(older, func(name string) bool { return slices.Contains(now, name) }), []string{})

	jobs.Grace.Uptime = time.Hour
	f.maintain(jobs)
	f.want("snapshots after the grace period", len(f.load().Metadata.Snapshots), 1)
	f.want("unreferenced objects", f.check(), 0)
}

func TestLastInCommon(t *testing.T) {
	const original, copied, returned = 1, 2, 3
	f := newFixture(t)
	f.writer = original
	f.appendFiles(3)
	f.writer = copied
	f.appendFiles(3)
	f.must(f.table.Rebuild(Rebuild{ID: "by the copy"}))
	for _, c := range []struct {
		name string
		log  Log
		want string
	}{
		{"the original", Log{0, history.Of([]history.Span{{ID: original}, {ID: returned, Start: 4}}, 9)}, "offset 3"},
		{"an older snapshot", Log{0, history.Of([]history.Span{{ID: original}}, 2)}, "offset 2"},
		{"the copy", Log{6, history.Of([]history.Span{{ID: original}, {ID: copied, Start: 3}}, 6)}, "offset 6"},
		{"records that only the copy converted have expired", Log{4, history.Of([]history.Span{{ID: original}}, 5)}, "the log starts at 4"},
		{"an unknown history shares only the empty table", Log{0, history.Unrecorded(6)}, "offset 0"},
	} {
		snapshot, err := f.table.LastInCommon(f.load(), []Log{c.log})
		got := fmt.Sprint(err)
		if err == nil {
			stored, _ := decodePosition(snapshot.Summary[OffsetsKey])
			got = fmt.Sprint("offset ", stored.position("").Of(0).Next)
		}
		if !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestCheckFiles(t *testing.T) {
	f := newFixture(t)
	f.appendFiles(2)
	s := f.load()
	head, _ := s.Metadata.Head()
	f.must(f.table.CheckFiles(s, head))
	f.must(f.bucket.Delete(f.objectNames()[0]))
	if err := f.table.CheckFiles(s, head); !errors.Is(err, host.ErrNotExist) || !strings.Contains(err.Error(), ".parquet") {
		t.Errorf("got %v, want an error that names the deleted data file", err)
	}
}
