package group

import (
	"testing"
	"time"
)

func TestOffsetsExpireOnTimeAfterTheClockWasWrong(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for name, c := range map[string]struct {
		// The clock is off by atCommit for the commit, by afterwards for the next day, and then right.
		atCommit, afterwards time.Duration
		ownRetention         bool
	}{
		"ahead at the commit":                {atCommit: year},
		"ahead at a commit with a retention": {atCommit: year, ownRetention: true},
		"behind for a day":                   {afterwards: -year},
	} {
		w := newTopicWorld(t)
		request := commitTo(w.old, 7, nil)
		if c.ownRetention {
			request.Retention = w.config.OffsetsRetention
		}
		w.clockError = c.atCommit
		w.ask(request)
		w.clockError = c.afterwards
		w.advance(24 * time.Hour)
		w.clockError = 0
		w.advance(w.config.OffsetsRetention - 25*time.Hour)
		if got := len(w.c.journal.image.offsets.keys("g")); got != 1 {
			t.Errorf("%s: got %d offsets an hour before the retention ends, want 1", name, got)
		}
		w.advance(2 * time.Hour)
		if got := len(w.c.journal.image.offsets.keys("g")); got != 0 {
			t.Errorf("%s: got %d offsets an hour after the retention has ended, want 0", name, got)
		}
	}
}
