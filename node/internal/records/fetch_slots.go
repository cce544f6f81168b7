package records

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/internal/core"
)

// sessionSlots limits the broker's incremental fetch sessions (KIP-227). Any connection can continue a session, one at a time;
// its slot holds it between fetches. One task allocates the slots.
//
// Their memory is limited too. A session that would exceed it is not created, or is closed, and the client
// fetches without one. Abandoned sessions are evicted first. An evicted session counts until the fetch that uses it ends.
type sessionSlots struct {
	host          host.Host
	limit         int
	maxPartitions int // partitions of all sessions together
	requests      *host.Queue[slotRequest]
	count         *host.Counter
	evictions     *host.Counter
}

// sessionSlot holds one session.
type sessionSlot struct {
	id      int32
	owner   string // see sessionOwner
	created host.Instant
	used    *host.Counter // the instant of the last use
	size    *host.Counter // partitions
	ended   *host.Counter // not zero: evicted or closed
	// home holds the session while no fetch uses it.
	home *host.Queue[*fetchSession]
	// charged is its share of the partition limit; left is set if its last connection has abandoned it. Both belong to the
	// allocating task.
	charged int
	left    bool
}

// get takes the session for a fetch. It returns nil if the session is in use or has ended.
func (s *sessionSlot) get() *fetchSession {
	if here, _ := s.home.Drain(nil); len(here) > 0 {
		return here[0]
	}
	return nil
}

// slotRequest is a message to the allocating task.
type slotRequest struct {
	size   int
	answer *host.Future[*sessionSlot] // nil if nothing fits
	grow   *sessionSlot
	gone   *sessionSlot // its memory is released
	left   *sessionSlot
	find   int32
	owner  string // of the requester
	end    int32
}

const (
	// defaultSessionBytes limits the memory of all sessions, unless the broker's memory limit lowers that.
	defaultSessionBytes = 512 << 20
	// partitionBytes is about the memory of a partition in a session. Sizes are counted in this unit.
	partitionBytes = 512
	// abandonedShare is the fraction of the limit that abandoned sessions may take. Few are ever continued, and some
	// clients abandon one with each fetch.
	abandonedShare = 32
)

// sessionStale is how long a session must have been idle, or have existed, before it can be evicted.
const sessionStale = 2 * time.Minute

func startSessionSlots(h host.Host, limit int, bytes int64) *sessionSlots {
	s := &sessionSlots{
		host: h, limit: limit, maxPartitions: int(cmp.Or(bytes, defaultSessionBytes) / partitionBytes),
		requests: host.NewQueue[slotRequest](h.Tasks, 256, nil),
		count:    host.NewCounter(h.Tasks), evictions: host.NewCounter(h.Tasks),
	}
	h.Tasks.Go("node.fetch-sessions", s.run)
	return s
}

func (s *sessionSlots) stop() { s.requests.Close() }

// take allocates a slot for a session of that size. It returns nil if no session can be evicted for it.
func (s *sessionSlots) take(c *core.Request, size int) *sessionSlot {
	f := host.NewFuture[*sessionSlot](s.host.Tasks)
	if !s.requests.Put(slotRequest{size: size, owner: sessionOwner(c), answer: f}) {
		return nil
	}
	slot, _ := core.AwaitOutcome(c, f, host.Never) // giving up would leak the slot
	return slot
}

// grow asks whether a session may have that many partitions.
func (s *sessionSlots) grow(c *core.Request, slot *sessionSlot, size int) bool {
	f := host.NewFuture[*sessionSlot](s.host.Tasks)
	if !s.requests.Put(slotRequest{grow: slot, size: size, answer: f}) {
		return false
	}
	granted, _ := core.AwaitOutcome(c, f, host.Never)
	return granted != nil
}

// sessionOwner identifies the client if there is an authorizer, since a session reveals its topic names.
func sessionOwner(c *core.Request) string {
	if c.Unrestricted() {
		return ""
	}
	return c.Principal.User() + " " + c.Principal.Host
}

// find returns the client's session with that id from another connection, or nil.
func (s *sessionSlots) find(c *core.Request, id int32) *sessionSlot {
	f := host.NewFuture[*sessionSlot](s.host.Tasks)
	if !s.requests.Put(slotRequest{find: id, owner: sessionOwner(c), answer: f}) {
		return nil
	}
	slot, _ := core.AwaitOutcome(c, f, host.Never)
	return slot
}

// put gives a session back after a fetch.
func (s *sessionSlots) put(session *fetchSession) {
	slot := session.slot
	slot.home.Post(session)
	if !slot.alive() && slot.get() != nil { // it ended meanwhile
		s.release(session)
	}
}

// release ends a session that a fetch holds and will not put back.
func (s *sessionSlots) release(session *fetchSession) {
	session.close()
	s.requests.Put(slotRequest{gone: session.slot})
}

// leave marks a session as abandoned by its connection.
func (s *sessionSlots) leave(slot *sessionSlot) { s.requests.Put(slotRequest{left: slot}) }

// end ends the session of that id. Unknown ids are ignored.
func (s *sessionSlots) end(id int32) { s.requests.Put(slotRequest{end: id}) }

// touch notes a use of the session.
func (s *sessionSlot) touch(now host.Instant, size int) {
	s.used.Add(int64(now) - s.used.Load())
	s.size.Add(int64(size) - s.size.Load())
}

// alive reports that the session has not been evicted or closed.
func (s *sessionSlot) alive() bool { return s.ended.Load() == 0 }

// slotTable is the state of the allocating task.
type slotTable struct {
	*sessionSlots
	slots      map[int32]*sessionSlot
	partitions int // of all sessions that are still in memory
}

func (s *sessionSlots) run() {
	t := &slotTable{sessionSlots: s, slots: make(map[int32]*sessionSlot)}
	var requests []slotRequest
	nextTrim := host.Never
	for more := true; more; {
		requests, more = s.requests.TakeUntil(requests[:0], nextTrim)
		for _, r := range requests {
			switch {
			case r.gone != nil:
				t.drop(r.gone)
				t.credit(r.gone)
			case r.left != nil:
				r.left.left = true
				nextTrim = t.trimAbandoned()
			case r.find != 0:
				slot := t.slots[r.find]
				if slot != nil && slot.owner != r.owner {
					slot = nil
				}
				if slot != nil {
					slot.left = false
				}
				r.answer.Set(slot)
			case r.grow != nil:
				r.answer.Set(t.enlarge(r.grow, r.size))
			case r.answer != nil:
				r.answer.Set(t.admit(r.size, r.owner))
			default:
				t.drop(t.slots[r.end])
			}
		}
		clear(requests)
		if s.host.Clock.Now() >= nextTrim {
			nextTrim = t.trimAbandoned()
		}
	}
}

// drop ends a session, if it has not ended.
func (t *slotTable) drop(slot *sessionSlot) {
	if slot == nil || t.slots[slot.id] != slot {
		return
	}
	slot.ended.Add(1)
	delete(t.slots, slot.id)
	t.count.Add(-1)
	if session := slot.get(); session != nil {
		session.close()
		t.credit(slot)
	}
}

// credit releases the partitions of a session that is no longer held.
func (t *slotTable) credit(slot *sessionSlot) {
	t.partitions -= slot.charged
	slot.charged = 0
}

// trimAbandoned evicts the abandoned sessions that are stale, and the oldest ones beyond their share. It returns when
// to call it again.
func (t *slotTable) trimAbandoned() host.Instant {
	var abandoned []*sessionSlot
	for _, slot := range t.slots { //host:ordered they are sorted below
		if slot.left {
			abandoned = append(abandoned, slot)
		}
	}
	slices.SortFunc(abandoned, func(a, b *sessionSlot) int {
		return cmp.Or(cmp.Compare(b.used.Peek(), a.used.Peek()), cmp.Compare(a.id, b.id))
	})
	now, next, kept := t.host.Clock.Now(), host.Never, 0
	for _, slot := range abandoned {
		if slot.stale(now) || kept > t.maxPartitions/abandonedShare {
			t.drop(slot)
			t.evictions.Add(1)
			continue
		}
		kept += slot.charged
		next = now.Add(sessionStale / 2)
	}
	return next
}

func (s *sessionSlot) stale(now host.Instant) bool {
	return now.Sub(host.Instant(s.used.Peek())) > sessionStale
}

// oldestAbandoned returns the least recently used session that is abandoned or stale, or nil.
func (t *slotTable) oldestAbandoned() *sessionSlot {
	var oldest *sessionSlot
	now := t.host.Clock.Now()
	for _, id := range slices.Sorted(maps.Keys(t.slots)) {
		slot := t.slots[id]
		dead := slot.left || slot.stale(now)
		if dead && (oldest == nil || slot.used.Load() < oldest.used.Load()) {
			oldest = slot
		}
	}
	return oldest
}

// enlarge lets a session have that many partitions, if they fit.
func (t *slotTable) enlarge(slot *sessionSlot, size int) *sessionSlot {
	t.evictFor(size-slot.charged, 0)
	if !slot.alive() || t.partitions+size-slot.charged > t.maxPartitions {
		return nil
	}
	t.partitions += size - slot.charged
	slot.charged = size
	return slot
}

// evictFor evicts abandoned and stale sessions until that many more partitions and sessions fit.
func (t *slotTable) evictFor(partitions, sessions int) {
	for t.partitions+partitions > t.maxPartitions || len(t.slots)+sessions > t.limit {
		slot := t.oldestAbandoned()
		if slot == nil {
			return
		}
		t.drop(slot)
		t.evictions.Add(1)
	}
}

// admit makes a slot for a session of that many partitions, nil if it does not fit.
func (t *slotTable) admit(size int, owner string) *sessionSlot {
	now := t.host.Clock.Now()
	t.evictFor(size, 1)
	if t.partitions+size > t.maxPartitions {
		return nil
	}
	if len(t.slots) >= t.limit {
		if victim := evictable(t.slots, size, now); victim != nil {
			t.drop(victim)
			t.evictions.Add(1)
		}
	}
	if len(t.slots) >= t.limit {
		return nil
	}
	slot := t.newSlot(t.slots, size, now)
	slot.owner = owner
	t.slots[slot.id] = slot
	t.count.Add(1)
	t.partitions += size
	slot.charged = size
	return slot
}

func (s *sessionSlots) newSlot(slots map[int32]*sessionSlot, size int, now host.Instant) *sessionSlot {
	slot := &sessionSlot{
		created: now, home: host.NewQueue[*fetchSession](s.host.Tasks, 1, nil),
		used: host.NewCounter(s.host.Tasks), size: host.NewCounter(s.host.Tasks), ended: host.NewCounter(s.host.Tasks),
	}
	for slot.id == 0 || slots[slot.id] != nil {
		slot.id = int32(s.host.Random.Uint64("node.fetch-session") >> 33) // 31 bits
	}
	slot.touch(now, size)
	return slot
}

// evictable chooses a session to evict for a new one of that size: the least recently used if it is stale, otherwise the smallest
// that is smaller than the new one and not recent. It returns nil if there is none.
func evictable(slots map[int32]*sessionSlot, size int, now host.Instant) *sessionSlot {
	type candidate struct {
		slot       *sessionSlot
		used, size int64
	}
	all := make([]candidate, 0, len(slots))
	for _, id := range slices.Sorted(maps.Keys(slots)) {
		all = append(all, candidate{slots[id], slots[id].used.Load(), slots[id].size.Load()})
	}
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.used, b.used) })
	if now.Sub(host.Instant(all[0].used)) > sessionStale {
		return all[0].slot
	}
	all = slices.DeleteFunc(all, func(c candidate) bool {
		return c.size >= int64(size) || now.Sub(c.slot.created) <= sessionStale
	})
	if len(all) == 0 {
		return nil
	}
	return slices.MinFunc(all, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.size, b.size), cmp.Compare(a.slot.id, b.slot.id))
	}).slot
}
