package admin

import (
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
)

// wantEnd checks an end's offset, and that it has the note or, if that is empty, none.
func wantEnd(t *testing.T, name string, got LogEnd, offset int64, note string) {
	t.Helper()
	text := got.Unknown + got.Caveat
	if got.Offset != offset || !strings.Contains(text, note) || (note == "") != (text == "") {
		t.Errorf("%s: got %+v, want offset %d and the note %q", name, got, offset, note)
	}
}

func TestEndAtTheBeginning(t *testing.T) {
	const ms = time.Millisecond
	// Offset 5 was committed 3 s ago, and the end has been 9 since then.
	ends := []adminapi.RecentEnd{{Offset: 5, Age: time.Minute, NextAge: 3000 * ms}, {Offset: 9, Age: 3000 * ms}}
	for name, c := range map[string]struct {
		sent, received time.Duration
		offset         int64
		note           string
	}{
		"all records are older":           {10 * ms, 20 * ms, 9, ""},
		"some are later":                  {4000 * ms, 4010 * ms, 5, ""},
		"some are within the latency":     {2995 * ms, 3005 * ms, 5, "may be kept too"},
		"the response was slow":           {10 * ms, 4000 * ms, -1, "in time"},
		"the leader is younger than that": {2 * time.Minute, 2 * time.Minute, -1, "leader is new"},
	} {
		wantEnd(t, name, cutOf(ends, c.sent, c.received).logEnd(9), c.offset, c.note)
	}
}

func TestEndByTimestamps(t *testing.T) {
	wantEnd(t, "no later record", endByTimestamps(9, -1, 0, time.Millisecond), 9, "by their timestamps")
	wantEnd(t, "a later record", endByTimestamps(9, 5, 0, time.Millisecond), 5, "by their timestamps")
	wantEnd(t, "one after the end", endByTimestamps(9, 12, time.Hour, time.Millisecond), 9, "by their timestamps")
	wantEnd(t, "a future timestamp", endByTimestamps(9, 5, time.Hour, time.Millisecond), -1, "future")
	wantEnd(t, "a slow leader", endByTimestamps(9, -1, 0, 3*time.Second), -1, "in time")
}
