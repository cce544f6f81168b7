package checkbudget

import (
	"cmp"
	"slices"
	"time"

	"millrace/node/host"
)

// abandonInterval is how often a batch that waits for a slot asks whether its connection has ended.
const abandonInterval = 50 * time.Millisecond

// Scheduler has the slots of a broker. Any task may use it.
type Scheduler struct {
	host             host.Host
	cores            int
	ordinary, costly slots
}

// NewScheduler returns the slots for some cores; 0 means few. If maxBatches is not 0, the broker has memory to
// decompress so many batches at a time, and the slots leave a quarter of that to batches without schemas.
func NewScheduler(h host.Host, cores, maxBatches int) *Scheduler {
	cores = cmp.Or(cores, 2)
	ordinary, costly := cores+1, max(cores/2, 1)
	if maxBatches > 0 {
		ordinary, costly = min(ordinary, max(maxBatches/2, 2)), min(costly, max(maxBatches/4, 1))
	}
	newSlots := func(n, perHolder int) slots {
		return slots{host: h, mu: host.NewMutex(h.Tasks), free: n, perHolder: perHolder, holders: map[string]*holder{}}
	}
	// One holder can use all cores for ordinary batches, and still leaves a slot to the others.
	return &Scheduler{host: h, cores: cores, ordinary: newSlots(ordinary, ordinary-1), costly: newSlots(costly, costly)}
}

// Run calls validate in a slot, and again if the batch turns out to be costly. validate charges the budget, and must
// leave the batch as it was if that has an error. abandoned reports whether the result is no longer needed. Run returns
// the time spent waiting, and the error of the budget.
func (s *Scheduler) Run(
	b *Budget, holder string, abandoned func(costly bool) bool, validate func(),
) (waited time.Duration, _ error) {
	for costly := b.wasCostly; ; costly = true {
		pool := &s.ordinary
		if costly {
			pool = &s.costly
		}
		began := s.host.Clock.Now()
		acquired := !abandoned(costly) && pool.acquire(holder, func() bool { return abandoned(costly) })
		waited += s.host.Clock.Now().Sub(began)
		if !acquired {
			return waited, ErrAbandoned
		}
		b.attempt = attempt{scheduler: s, abandoned: abandoned, inCostlySlot: costly, nextLook: clockInterval}
		validate()
		pool.release(holder)
		waited += b.paused
		b.wasCostly, b.abandoned = b.costly, nil
		if b.err != errCostly {
			return waited, b.err
		}
	}
}

// pause lets other tasks run. A single core has no half for costly batches, so they get half of its time.
func (s *Scheduler) pause(costly bool) {
	if costly && s.cores == 1 {
		s.host.Clock.Sleep(pauseInterval)
		return
	}
	host.Gather(s.host.Tasks)
}

// slots is a semaphore that serves the holder with the fewest slots first, and among equals the one that has waited
// longest since its last batch.
type slots struct {
	host      host.Host
	perHolder int

	mu   host.Mutex
	free int
	// holders has those that use a slot or wait for one, and queue the latter.
	holders map[string]*holder
	queue   []*holder
}

type holder struct {
	running int
	waiting []*host.Future[struct{}]
}

// acquire waits for a slot, unless giveUp returns true first.
func (s *slots) acquire(name string, giveUp func() bool) bool {
	var turn *host.Future[struct{}]
	s.mu.Do(func() {
		h := s.holders[name]
		if h == nil {
			h = &holder{}
			s.holders[name] = h
		}
		if s.free > 0 && h.running < s.perHolder {
			s.free, h.running = s.free-1, h.running+1
			return
		}
		turn = host.NewFuture[struct{}](s.host.Tasks)
		if len(h.waiting) == 0 {
			s.queue = append(s.queue, h)
		}
		h.waiting = append(h.waiting, turn)
	})
	for turn != nil {
		if _, granted := turn.GetUntil(s.host.Clock.Now().Add(abandonInterval)); granted {
			break
		}
		if giveUp() && s.withdraw(name, turn) {
			return false
		}
	}
	return true
}

// withdraw ends a wait. It returns false if the slot has been granted meanwhile.
func (s *slots) withdraw(name string, turn *host.Future[struct{}]) (withdrawn bool) {
	s.mu.Do(func() {
		h := s.holders[name]
		at := slices.Index(h.waiting, turn)
		if withdrawn = at >= 0; withdrawn {
			h.waiting = slices.Delete(h.waiting, at, at+1)
			s.requeue(h)
			s.discardIfIdle(name)
		}
	})
	return withdrawn
}

func (s *slots) release(name string) {
	s.mu.Do(func() {
		h := s.holders[name]
		s.free, h.running = s.free+1, h.running-1
		s.requeue(h)
		s.grant()
		s.discardIfIdle(name)
	})
}

// grant gives the free slot to the next holder that may have one.
func (s *slots) grant() {
	if len(s.queue) == 0 {
		return
	}
	h := slices.MinFunc(s.queue, func(a, b *holder) int { return cmp.Compare(a.running, b.running) })
	if h.running >= s.perHolder {
		return
	}
	s.free, h.running = s.free-1, h.running+1
	h.waiting[0].Set(struct{}{})
	h.waiting = slices.Delete(h.waiting, 0, 1)
	s.requeue(h)
}

// requeue moves a holder to the end of the queue, or removes it if nothing of it waits.
func (s *slots) requeue(h *holder) {
	s.queue = slices.DeleteFunc(s.queue, func(other *holder) bool { return other == h })
	if len(h.waiting) > 0 {
		s.queue = append(s.queue, h)
	}
}

func (s *slots) discardIfIdle(name string) {
	if h := s.holders[name]; h.running == 0 && len(h.waiting) == 0 {
		delete(s.holders, name)
	}
}
