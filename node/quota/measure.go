package quota

import (
	"time"

	"millrace/node/host"
)

// Windows is the period over which a rate is measured, like Kafka's quota.window.num and
// quota.window.size.seconds: the current window and the Num-1 before it.
type Windows struct {
	Num  int
	Size time.Duration
}

// whole is the time that all windows span.
func (w Windows) whole() time.Duration { return time.Duration(w.Num) * w.Size }

// sample is what was used in one window. It begins with its first use, and not on a grid.
type sample struct {
	start, last host.Instant
	sum         float64
}

// measure is an account's recent usage.
type measure struct {
	// samples are those of the last windows, in order of time; windows without use have none.
	samples []sample
	// debt is what was used and is not yet paid for at the rate.
	debt float64
	at   host.Instant
}

// pass takes the measure to an instant.
func (m *measure) pass(w Windows, now host.Instant, rate float64) {
	n := 0
	for n < len(m.samples) && now.Sub(m.samples[n].last) >= w.whole() {
		n++
	}
	m.samples = m.samples[:copy(m.samples, m.samples[n:])]
	m.debt = max(0, m.debt-rate*now.Sub(m.at).Seconds())
	m.at = now
}

// add counts a use at the instant to which the measure was taken.
func (m *measure) add(w Windows, amount float64) {
	if n := len(m.samples); n == 0 || m.at.Sub(m.samples[n-1].start) >= w.Size {
		m.samples = append(m.samples, sample{start: m.at})
	}
	s := &m.samples[len(m.samples)-1]
	s.last, s.sum = m.at, s.sum+amount
	m.debt += amount
}

// idle reports that no use counts any more.
func (m *measure) idle() bool { return m.lastUse() < 0 && m.debt == 0 }

// lastUse is the last sample in which something was used; -1 if there is none.
func (m *measure) lastUse() int {
	n := len(m.samples) - 1
	for n >= 0 && m.samples[n].sum == 0 {
		n--
	}
	return n
}

// pause is how long nothing may be used after so much more, until the rate is back at the limit.
//
// The time over which the rate is taken is never less than the windows before the present one: who has used nothing may use
// theirs at once. That is Kafka's rule. Kafka forgets a window when it has passed, even if it was overdrawn, and large
// requests or many connections get more than the quota by that. So a debt of more than all windows hold is paid, too.
func (m *measure) pause(w Windows, more, rate float64) time.Duration {
	sum, over := m.rated(w)
	return max(longer(sum+more, rate, over), longer(m.debt+more, rate, w.whole()))
}

// left is how much can be used now without a pause; it is negative when the quota is overdrawn.
func (m *measure) left(w Windows, rate float64) float64 {
	sum, over := m.rated(w)
	return min(rate*over.Seconds()-sum, rate*w.whole().Seconds()-m.debt)
}

// rated returns the use that counts, and the time over which its rate is taken.
func (m *measure) rated(w Windows) (sum float64, over time.Duration) {
	if len(m.samples) > 0 {
		over = m.at.Sub(m.samples[0].start)
	}
	if missing := w.Num - 1 - int(over/w.Size); missing > 0 {
		over += time.Duration(missing) * w.Size
	}
	for _, s := range m.samples {
		sum += s.sum
	}
	return sum, over
}

// untilIdle is how long it takes until nothing counts any more.
func (m *measure) untilIdle(w Windows, rate float64) time.Duration {
	pause := longer(m.debt, rate, 0)
	if n := m.lastUse(); n >= 0 {
		pause = max(pause, w.whole()-m.at.Sub(m.samples[n].last))
	}
	return pause
}

// longest bounds a pause, which a quota of nothing would make endless.
const longest = 10 * time.Minute

// longer is the time beyond over that it takes to use so much at a rate.
func longer(sum, rate float64, over time.Duration) time.Duration {
	if sum <= 0 {
		return 0
	}
	seconds := sum/rate - over.Seconds()
	switch {
	case seconds < time.Microsecond.Seconds(): // what rounding leaves
		return 0
	case seconds >= longest.Seconds():
		return longest
	}
	return time.Duration(seconds * float64(time.Second))
}

// bucket holds what may still be used: at most what the rate gives in all windows. It can be overdrawn by one use.
type bucket struct {
	left float64
	at   host.Instant
}

// fill adds what has come since.
func (b *bucket) fill(w Windows, now host.Instant, rate float64) {
	b.left = min(b.left+rate*now.Sub(b.at).Seconds(), rate*w.whole().Seconds())
	b.at = now
}
