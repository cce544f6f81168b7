package store

import (
	"errors"
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
)

// doubt is a segment that a reader, or another node, found to be damaged.
type doubt struct {
	id               partition.ID
	base, generation int64
}

// scrubber reads all that is held here and checks it, in a task of its own.
type scrubber struct {
	set    *Set
	waiter host.Waiter
	// doubts are looked at first.
	doubts *host.Queue[doubt]
}

func newScrubber(s *Set) *scrubber {
	w := s.host.Tasks.NewWaiter()
	return &scrubber{set: s, waiter: w, doubts: host.NewQueue[doubt](s.host.Tasks, 256, w)}
}

// suspect has a segment checked soon. Any task may call it; it does not block, and forgets what is too much.
func (c *scrubber) suspect(id partition.ID, base, generation int64) {
	c.doubts.TryPut(doubt{id, base, generation})
}

// firstScrub is the part of ScrubEvery after which a node is scrubbed for the first time since its start: one that is
// restarted more often than ScrubEvery would never be otherwise.
const firstScrub = 24

// run is the task. It checks everything slowly, again and again, and at once what somebody found to be damaged.
func (c *scrubber) run(w host.Waiter) {
	next := host.Never
	if c.set.o.ScrubEvery > 0 {
		next = c.set.host.Clock.Now().Add(c.set.o.ScrubEvery / firstScrub)
	}
	for !c.set.stopped() {
		w.WaitUntil(next)
		c.lookAtDoubts()
		if now := c.set.host.Clock.Now(); now >= next && !c.set.stopped() {
			next = now.Add(c.set.o.ScrubEvery)
			c.checkAll()
		}
	}
}

func (c *scrubber) lookAtDoubts() {
	doubts, _ := c.doubts.Drain(nil)
	for i, d := range doubts {
		if containsDoubt(doubts[:i], d) || c.set.stopped() {
			continue
		}
		for _, shard := range c.set.shards.Load().All { // while it moves, the partition is in two of them
			if place, ok := shard.Held(d.id); ok {
				c.verify(shard, place.Log, d.base, d.generation, 0)
			}
		}
	}
}

func containsDoubt(doubts []doubt, d doubt) bool {
	for _, have := range doubts {
		if have == d {
			return true
		}
	}
	return false
}

// checkAll checks every segment once. It begins with any partition, so that all get their turn where no scrub comes to an
// end before the next restart.
func (c *scrubber) checkAll() {
	type held struct {
		shard *shard.Shard
		log   *partition.Log
	}
	var all []held
	for _, shard := range c.set.shards.Load().All {
		for _, place := range shard.Places() {
			all = append(all, held{shard, place.Log})
		}
	}
	began, found := c.set.host.Clock.Now(), 0
	first := int(c.set.host.Random.Uint64("scrub") % uint64(max(len(all), 1)))
	for _, h := range slices.Concat(all[first:], all[:first]) {
		files, err := h.log.Files()
		if err != nil {
			continue
		}
		for _, file := range files {
			if c.set.stopped() {
				return
			}
			c.lookAtDoubts()
			if !c.verify(h.shard, h.log, file.Base, file.Generation, c.set.o.ScrubRate) {
				found++
			}
		}
	}
	c.set.host.Log.Info("scrub finished", "damaged segments", found, "took", c.set.host.Clock.Now().Sub(began).Round(time.Second))
}

// verify checks a segment and takes it away from readers when it is damaged, which returns false.
func (c *scrubber) verify(shard *shard.Shard, log *partition.Log, base, generation, rate int64) bool {
	err := log.Verify(base, generation, func(bytes int) bool {
		c.set.numbers.Scrubbed.Add(int64(bytes))
		return c.set.pace(bytes, rate)
	})
	if err == nil {
		return true
	}
	if !errors.Is(err, partition.ErrCorrupt) {
		c.set.host.Log.Warn("cannot verify a segment", "error", err)
		return true
	}
	c.set.numbers.Damaged.Add(1)
	c.set.host.Log.Error("segment is corrupt; taking it offline and repairing it from its valid batches and other replicas", "error", err)
	shard.MarkDamaged(log.ID(), base, generation)
	return false
}
