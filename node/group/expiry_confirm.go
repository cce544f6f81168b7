package group

import (
	"time"

	"millrace/node/host"
)

// confirmPause is the time after which a search for expired offsets is repeated if its configuration could not be
// confirmed.
const confirmPause = 30 * time.Second

// ConfirmConfig is an element of Output.Work. It asks the caller to bring the configuration up to date, and then to
// call Confirmed.
type ConfirmConfig struct{}

// confirmation makes an expiry take two searches, because the local offsets.retention.minutes may be outdated. The
// first only finds that offsets are due. The second runs after the configuration was confirmed, and removes those that
// were due at the time of the first, by both configurations (decision 75).
type confirmation struct {
	// pending is set from the first search until Confirmed, and granted during the second.
	pending, granted bool
	// chosenAt is the time of the first search, and retentionMillis its retention.
	chosenAt        host.Instant
	retentionMillis int64
}

// confirmedDue reports whether an offset of this age may be removed now. If it is due but may not, it asks for a
// confirmation.
func (d *deletions) confirmedDue(ageMillis int64) bool {
	c := &d.confirmation
	if c.granted {
		return ageMillis-d.now.Instant.Sub(c.chosenAt).Milliseconds() >= max(c.retentionMillis, d.retentionMillis())
	}
	if !c.pending && ageMillis >= d.retentionMillis() {
		*c = confirmation{pending: true, chosenAt: d.now.Instant, retentionMillis: d.retentionMillis()}
		d.out.Work = append(d.out.Work, ConfirmConfig{})
	}
	return false
}

// Confirmed answers ConfirmConfig. If current is set, Reconfigure has passed every change that was acknowledged before
// that output.
func (c *Coordinator) Confirmed(now Now, current bool) Output {
	c.begin(now)
	d := c.deletions
	if !d.confirmation.pending {
		return c.end()
	}
	if current {
		d.confirmation.granted = true
		d.expire()
	}
	if !current || d.retentionMillis() < d.confirmation.retentionMillis {
		c.timers.start(timerKey{kind: timerCleanup}, min(c.config.OffsetsRetentionInterval, confirmPause))
	}
	d.confirmation = confirmation{}
	return c.end()
}

// ExpireSoon brings the next search for expired offsets forward. A lower retention may be the remedy for full memory.
func (c *Coordinator) ExpireSoon(now Now) {
	c.begin(now)
	c.timers.start(timerKey{kind: timerCleanup}, 0)
}
