package group

import (
	"time"

	"millrace/node/host"
)

// futureTimes lets offsets expire whose retention counts from a time that a clock wrote while it was ahead. Their age is also
// measured on the monotonic clock, from when the time was first seen. The stored time is not corrected, because the local clock may
// be the wrong one.
type futureTimes struct {
	// previous has the offsets of the last search for expired ones, and current those of the running search.
	previous, current map[offsetKey]futureTime
}

type futureTime struct {
	millis int64
	seen   host.Instant
}

// beginSearch discards the offsets that the last search did not ask about.
func (f *futureTimes) beginSearch() {
	f.previous, f.current = f.current, map[offsetKey]futureTime{}
}

// ageMillis returns the time that has passed since the wall time from which an offset's retention counts. It is negative only if
// that time is in the future and was not seen before.
func (f *futureTimes) ageMillis(key offsetKey, since int64, now Now) int64 {
	age := now.WallMillis - now.LeadMillis - since
	known, found := f.previous[key]
	if found && known.millis == since {
		f.current[key] = known
		return max(age, int64(now.Instant.Sub(known.seen)/time.Millisecond))
	}
	if age < 0 {
		f.current[key] = futureTime{since, now.Instant}
	}
	return age
}
