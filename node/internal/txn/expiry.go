package txn

import (
	"maps"
	"slices"
	"time"
)

const (
	// confirmPause is the time after which a sweep is repeated if its configuration could not be confirmed.
	confirmPause = 30 * time.Second
	// maxExpiring limits the open appends while ids expire, since a lower expiration can make all due at once.
	maxExpiring = 256
)

// expiry is the progress of a sweep. It chooses ids by the local configuration, which may be outdated. It removes them
// only after the caller has confirmed the configuration, and as far as that one allows it too (decision 75).
type expiry struct {
	// chosen are the ids that were due, with their records at that time.
	chosen []chosenID
	// confirming is set from Output.Confirm until Confirmed.
	confirming bool
	// removed counts the ids that have expired since the maps were last rebuilt.
	removed int
}

type chosenID struct {
	id     string
	record *record
	// idleMillis is how long it had been unused when it was chosen.
	idleMillis int64
}

// SetExpiration changes Config.Expiration. A lower one begins a sweep at once: it may be the remedy for full memory.
func (c *Coordinator) SetExpiration(now Now, expiration time.Duration) {
	if expiration < c.config.Expiration {
		c.sweep = min(c.sweep, now.Instant)
	}
	c.config.Expiration = expiration
}

// chooseExpired begins a sweep for the transactional ids that nobody has used for the expiration time.
func (c *Coordinator) chooseExpired() {
	if c.expiry.confirming { // the confirmation must begin after the choice
		c.sweepSoon()
		return
	}
	c.sweep, c.expiry.chosen = c.now.Instant.Add(c.config.Sweep), nil
	for _, id := range slices.Sorted(maps.Keys(c.known)) {
		r := c.known[id]
		if r.state == Ongoing || r.state.preparing() {
			continue
		}
		if idle := c.idleMillis(id, r); idle >= c.config.Expiration.Milliseconds() {
			c.expiry.chosen = append(c.expiry.chosen, chosenID{id, r, idle})
		}
	}
	c.expiry.confirming = len(c.expiry.chosen) > 0
	c.out.Confirm = c.expiry.confirming
}

func (c *Coordinator) sweepSoon() { c.sweep = c.now.Instant.Add(min(c.config.Sweep, confirmPause)) }

// Confirmed answers Output.Confirm. If current is set, SetExpiration has passed every change that was acknowledged
// before that output.
func (c *Coordinator) Confirmed(now Now, current bool) Output {
	c.begin(now)
	c.expiry.confirming = false
	if !current {
		c.expiry.chosen = nil
		c.sweepSoon()
	}
	c.removeExpired()
	return c.end()
}

// removeExpired continues a confirmed sweep.
func (c *Coordinator) removeExpired() {
	e := &c.expiry
	for !e.confirming && len(e.chosen) > 0 && len(c.flights) < maxExpiring {
		next := e.chosen[0]
		e.chosen = e.chosen[1:]
		l := c.live[next.id]
		unused := c.known[next.id] == next.record && (l == nil || !l.open)
		if unused && next.idleMillis >= c.config.Expiration.Milliseconds() {
			c.append(next.id, nil, 0, Response{})
			e.removed++
		}
	}
	if len(e.chosen) == 0 {
		c.releaseMemory()
	}
}

// releaseMemory frees what a sweep has left, because the budget lends it to other state. A map never shrinks by itself.
func (c *Coordinator) releaseMemory() {
	c.expiry.chosen = nil
	if c.expiry.removed > len(c.known) {
		c.known, c.newest, c.generated = rebuilt(c.known), rebuilt(c.newest), rebuilt(c.generated)
		c.expiry.removed = 0
	}
}

func rebuilt[V any](m map[string]V) map[string]V {
	next := make(map[string]V, len(m))
	maps.Copy(next, m)
	return next
}
