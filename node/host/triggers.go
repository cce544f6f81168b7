package host

import "sync"

// Triggers tells its owner which of many events have occurred, at a cost that depends only on those. It has one owner
// at a time. None of its methods yields.
type Triggers struct {
	mu     sync.Mutex
	fired  []*Trigger
	waiter Waiter
}

// Trigger watches for the next Wake of a Watchers. It fires once, so an owner that has gone away costs the waking task
// nothing after that. It belongs to the owner of Set, and must not be copied while it is armed.
type Trigger struct {
	// Set receives the trigger when it fires, and Value identifies it there. Neither changes after the first Arm.
	Set   *Triggers
	Value any

	source *Watchers
	// position is one more than the index in source.armed, or 0 if the trigger is not there. source.mu guards it.
	position int
}

// Arm makes the next Wake fire t, which stops watching any other set. Check the condition afterwards.
func (s *Watchers) Arm(t *Trigger) {
	if t.source != s {
		t.Disarm()
		t.source = s
	}
	s.mu.Lock()
	if t.position == 0 {
		s.armed = append(s.armed, t)
		t.position = len(s.armed)
	}
	s.mu.Unlock()
}

// Disarm stops watching. If t has fired, Take still returns it.
func (t *Trigger) Disarm() {
	s := t.source
	if s == nil {
		return
	}
	s.mu.Lock()
	if t.position > 0 {
		last := len(s.armed) - 1
		moved := s.armed[last]
		s.armed[t.position-1], moved.position = moved, t.position
		s.armed[last] = nil
		s.armed, t.position = s.armed[:last], 0
	}
	s.mu.Unlock()
	t.source = nil
}

// fire moves the armed triggers to their sets, and appends the waiters of those to wake. The caller holds s.mu.
func (s *Watchers) fire(wake []Waiter) []Waiter {
	for _, t := range s.armed {
		t.position = 0
		set := t.Set
		set.mu.Lock()
		set.fired = append(set.fired, t)
		if set.waiter != nil && len(set.fired) == 1 {
			wake = append(wake, set.waiter)
		}
		set.mu.Unlock()
	}
	clear(s.armed)
	s.armed = s.armed[:0]
	return wake
}

// Notify has w woken when a trigger fires after the next Take; nil ends that.
func (s *Triggers) Notify(w Waiter) {
	s.mu.Lock()
	s.waiter = w
	s.mu.Unlock()
}

// Take removes the triggers that have fired, and appends them to into.
func (s *Triggers) Take(into []*Trigger) []*Trigger {
	s.mu.Lock()
	into = append(into, s.fired...)
	clear(s.fired)
	s.fired = s.fired[:0]
	s.mu.Unlock()
	return into
}

// Fired returns a copy of what Take would return.
func (s *Triggers) Fired() []*Trigger {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]*Trigger(nil), s.fired...)
}
