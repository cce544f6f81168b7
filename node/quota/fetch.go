package quota

import (
	"time"

	"millrace/node/host"
)

// Consumers that share a quota compete for it. A fetch is all or nothing, so without the two rules below a consumer with a
// backlog, whose responses are large, never fits beside one that keeps using a part of the quota.

// FetchSize returns the maximum bytes that a fetch should read: the remaining quota, but at least one
// window's worth, so that an exhausted quota causes a few long pauses rather than many tiny responses.
func (b *Book) FetchSize(now host.Instant, l Limit) float64 {
	return max(b.account(now, l).measure.left(b.rates, l.Rate), l.Rate*b.rates.Size.Seconds())
}

// TryFetch is like Try for a consumer; throttled is the number of its consecutive throttled fetches. A
// consumer that has waited may overdraw the quota, unless it is already overdrawn by one window per wait.
// Every consumer therefore makes progress, however large its batches, and later throttling pays for the
// excess.
func (b *Book) TryFetch(now host.Instant, l Limit, amount float64, throttled int) (passes bool, pause time.Duration) {
	if m := &b.account(now, l).measure; m.pause(b.rates, 0, l.Rate) < min(time.Duration(throttled)*b.rates.Size, longest) {
		m.add(b.rates, amount)
		return true, 0
	}
	return b.Try(now, l, amount)
}
