package backup

import (
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/partition/batch"
)

func TestRestoreContinues(t *testing.T) {
	plain, lossy := restoreState{Number: 3, Options: "a"}, restoreState{Number: 3, Options: "a", Lossy: true}
	for _, c := range []struct {
		name          string
		now, recorded restoreState
		want          bool
	}{
		{"the first attempt", plain, restoreState{}, true},
		{"the same", plain, plain, true},
		{"other flags", restoreState{Number: 3, Options: "b"}, plain, false},
		{"another backup", restoreState{Number: 4, Options: "a"}, plain, false},
		{"a loss is found later", lossy, plain, true},
		{"an earlier loss would go unreported", plain, lossy, false},
	} {
		if got := c.now.continues(c.recorded); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestReadsFirst(t *testing.T) {
	for _, c := range []struct {
		q    adminapi.RestoreRequest
		size int64
		want bool
	}{
		{adminapi.RestoreRequest{}, readFirstBytes, true},
		{adminapi.RestoreRequest{}, readFirstBytes + 1, false},
		{adminapi.RestoreRequest{DryRun: true}, readFirstBytes + 1, true},
		{adminapi.RestoreRequest{DryRun: true, Quick: true}, 1, false},
		{adminapi.RestoreRequest{AcceptLoss: true, Quick: true}, readFirstBytes + 1, true},
	} {
		if got := readsFirst(&c.q, c.size); got != c.want {
			t.Errorf("%+v with %d bytes: got %t, want %t", c.q, c.size, got, c.want)
		}
	}
}

func TestRetentionDeletes(t *testing.T) {
	const at = 1000
	for _, c := range []struct {
		name   string
		limits retention
		plan   plan
		want   bool
	}{
		{"no limits", retention{ms: -1, bytes: -1}, plan{Oldest: 1, Bytes: 1 << 40}, false},
		{"too old", retention{ms: 100, bytes: -1}, plan{Oldest: 899}, true},
		{"young enough", retention{ms: 100, bytes: -1}, plan{Oldest: 900}, false},
		{"empty", retention{ms: 100, bytes: 0}, plan{}, false},
		{"too large", retention{ms: -1, bytes: 10}, plan{Bytes: 11}, true},
	} {
		if got := c.limits.deletes(&c.plan, at); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestRestoredMarker(t *testing.T) {
	commit := func(first int64) batch.EndMarker { return batch.EndMarker{Commit: true, First: first} }
	abort := func(first int64) batch.EndMarker { return batch.EndMarker{First: first} }
	p := plan{AbortFrom: 100, Pieces: []piece{{From: 10, To: 40}, {From: 50, To: 200}},
		Missing: []Gap{{Start: 0, End: 10, Expired: true}, {Start: 40, End: 50}}}
	for _, c := range []struct {
		name         string
		offset       int64
		marker, want batch.EndMarker
	}{
		{"before the cut", 99, commit(60), commit(60)},
		{"after the cut", 100, commit(60), abort(60)},
		{"its beginning has expired", 20, commit(5), commit(5)},
		{"it spans a gap", 60, commit(30), abort(50)},
		{"only its marker follows a gap", 50, commit(30), abort(-1)},
	} {
		if got := p.restoredMarker(c.offset, c.marker); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
