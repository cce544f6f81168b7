package quota

import (
	"time"

	"millrace/node/host"
)

// Consumers that share a quota compete for it. A fetch is all or nothing, so without the two rules below a consumer with a
// backlog, whose responses are large, never fits beside one that keeps using a part of the quota.

// FetchSize returns how many bytes a fetch should read at most: what the quota has left, but at least one window's worth, so
// that an exhausted quota leads to few long pauses and not to many tiny responses.
func (b *Book) FetchSize(now host.Instant, l Limit) float64 {
	return max(b.account(now, l).measure.left(b.rates, l.Rate), l.Rate*b.rates.Size.Seconds())
}

// TryFetch is Try for a consumer whose previous fetches were throttled so many times in a row. One that has waited may overdraw
// the quota, unless it is already overdrawn by a window for each time that it waited. So every consumer gets its turn, however
// large its batches are, and the pauses that follow pay for the excess.
func (b *Book) TryFetch(now host.Instant, l Limit, amount float64, throttled int) (passes bool, pause time.Duration) {
	if m := &b.account(now, l).measure; m.pause(b.rates, 0, l.Rate) < min(time.Duration(throttled)*b.rates.Size, longest) {
		m.add(b.rates, amount)
		return true, 0
	}
	return b.Try(now, l, amount)
}
