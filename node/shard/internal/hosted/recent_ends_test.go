package hosted

import (
	"slices"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/shard/internal/entry"
)

func TestRecentEndsStayTrueAndFew(t *testing.T) {
	for _, gap := range []time.Duration{100 * time.Microsecond, 10 * time.Millisecond, time.Minute} {
		var ends recentEnds
		at := func(offset int64) host.Instant { return host.Instant(0).Add(time.Duration(offset) * gap) }
		const last = 400_000
		for offset := int64(1); offset <= last; offset++ {
			ends.advance(offset, at(offset))
		}
		if cap(ends.earlier) > 64 {
			t.Errorf("a record every %v: got room for %d ends, want at most 64", gap, cap(ends.earlier))
		}
		list := ends.list()
		for _, end := range list[:len(list)-1] {
			if want := (LogEnd{end.Offset, at(end.Offset), at(end.Offset + 1)}); end != want {
				t.Errorf("a record every %v: got %+v, want %+v", gap, end, want)
			}
		}
		for age := time.Millisecond; age < endsHorizon; age *= 3 {
			moment := at(last).Add(-age)
			next := slices.IndexFunc(list, func(e LogEnd) bool { return e.From > moment })
			if next <= 0 || moment.Sub(list[next-1].Until) > age+endsResolution {
				t.Errorf("a record every %v: got %+v, want an end from between %v and twice as long ago", gap, list, age)
			}
		}
	}
}

func TestIncomingPartitionHasNoRecentEnds(t *testing.T) {
	p := &hostedPartition{ends: recentEnds{offset: 5, from: 10}}
	p.Migration.Stage = entry.Incoming
	p.noteEnd(20)
	p.ends.advance(9, 30)
	if got, want := p.ends.list(), []LogEnd{{9, 30, host.Never}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want only the end at its arrival, %+v", got, want)
	}
}

func TestRecentEndsAfterTruncation(t *testing.T) {
	var ends recentEnds
	ends.advance(5, 10)
	ends.advance(3, 20)
	if got, want := ends.list(), []LogEnd{{3, 20, host.Never}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
