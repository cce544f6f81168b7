package groups

import (
	"testing"
	"time"

	"millrace/node/group"
)

func TestProgress(t *testing.T) {
	member := &group.Reader{Members: 1, Subscribed: []string{"t"}}
	elsewhere, nobody := &group.Reader{Members: 1, Subscribed: []string{"other"}}, &group.Reader{}
	// A phase is a number of rounds, a minute apart, that see the same.
	type phase struct {
		rounds                int
		group                 *group.Reader
		committed, start, end int64
		waiting               waiting
	}
	for _, c := range []struct {
		name             string
		phases           []phase
		minutes, removed int64
	}{
		{"no commit while a record waits", []phase{{6, member, 5, 0, 9, waitingRecord}}, 5, 0},
		{"a commit", []phase{{6, member, 5, 0, 9, waitingRecord}, {1, member, 6, 0, 9, waitingRecord}}, 0, 0},
		{"the first record after an idle time", []phase{{60, member, 5, 0, 5, waitingNone}, {1, member, 5, 0, 6, waitingRecord}}, 0, 0},
		{"a marker that retention removes", []phase{{9, member, 5, 0, 6, waitingNone}, {1, member, 5, 6, 6, waitingNone}}, 0, 0},
		{"records that retention removes", []phase{{1, nobody, 5, 0, 9, waitingRecord}, {3, nobody, 5, 7, 9, waitingRecord}, {2, nobody, 5, 9, 9, waitingNone}}, 0, 4},
		{"records that are committed, then removed", []phase{{1, member, 5, 0, 9, waitingRecord}, {1, member, 8, 8, 9, waitingRecord}}, 0, 0},
		{"a consumer that hangs and leaves", []phase{{6, member, 5, 0, 9, waitingRecord}, {4, nobody, 5, 0, 9, waitingRecord}}, 9, 0},
		{"a consumer that is stopped", []phase{{2, member, 5, 0, 9, waitingRecord}, {600, nobody, 5, 0, 9, waitingRecord}}, 1, 0},
		{"an abandoned group", []phase{{6, member, 5, 0, 9, waitingRecord}, {1500, nobody, 5, 0, 9, waitingRecord}}, 0, 0},
		{"another subscription", []phase{{6, member, 5, 0, 9, waitingRecord}, {1, elsewhere, 5, 0, 9, waitingRecord}}, 0, 0},
		{"no leader", []phase{{3, member, 5, 0, 9, waitingRecord}, {9, member, 5, -1, -1, waitingUnknown}}, 2, 0},
		{"a removal before the first commit", []phase{{1, member, -1, 0, 9, waitingUnknown}, {1, member, -1, 0, 12, waitingRecord}, {3, member, -1, 12, 12, waitingNone}}, 0, 3},
		{"a removal of records from before the subscription", []phase{{1, member, -1, 0, 9, waitingUnknown}, {1, member, -1, 0, 12, waitingRecord}, {1, member, -1, 9, 12, waitingRecord}}, 1, 0},
		{"a partition that no member has subscribed to", []phase{{1, nobody, -1, 0, 9, waitingUnknown}, {1, nobody, -1, 0, 12, waitingRecord}, {1, nobody, -1, 12, 12, waitingNone}}, 0, 0},
		{"records below a commit beyond the end", []phase{{1, member, 99, 0, 9, waitingNone}, {4, member, 99, 0, 10, waitingRecord}}, 3, 0},
		{"an end that is briefly older than the commit", []phase{{1, member, 10, 0, 9, waitingNone}, {4, member, 10, 0, 10, waitingNone}}, 0, 0},
		{"records after the subscription", []phase{{1, member, -1, 0, 9, waitingUnknown}, {4, member, -1, 0, 10, waitingRecord}}, 3, 0},
	} {
		p := progress{committed: c.phases[0].committed, position: -1}
		for _, at := range c.phases {
			l := &PartitionLag{Topic: "t", Offset: at.committed, start: at.start, end: at.end, waiting: at.waiting}
			for range at.rounds {
				p = p.advance(l, at.group, time.Minute)
			}
		}
		if p.stalled != time.Duration(c.minutes)*time.Minute || p.removed != c.removed {
			t.Errorf("%s: got a stall of %v and %d removed records, want %d minutes and %d", c.name, p.stalled, p.removed, c.minutes, c.removed)
		}
	}
}
