package host

import (
	"sync"
	"sync/atomic"
)

// Watchers is a set of waiters for an event, such as a log growing or an image changing. Any task may add,
// remove or wake. A watcher adds itself, checks its condition and then waits, so it cannot miss a change that
// is published before Wake.
type Watchers struct {
	tasks   Tasks
	mu      sync.Mutex
	waiting waiterSet
	armed   []*Trigger
	wakes   atomic.Uint64
}

// NewWatchers returns an empty set.
func NewWatchers(tasks Tasks) *Watchers { return &Watchers{tasks: tasks} }

// Add adds w. A waiter that is added twice must be removed twice.
func (s *Watchers) Add(w Waiter) {
	s.tasks.Yield()
	s.mu.Lock()
	s.waiting.add(w)
	s.mu.Unlock()
}

// Remove removes w, if present. A concurrent Wake may still wake it.
func (s *Watchers) Remove(w Waiter) {
	s.tasks.Yield()
	s.mu.Lock()
	s.waiting.remove(w)
	s.mu.Unlock()
}

// Wake fires the armed triggers, and wakes all waiters in an order that depends only on the earlier calls. The waiters
// remain in the set. It yields only after firing, so that invariant checks see a change and its triggers together.
func (s *Watchers) Wake() {
	var few [8]Waiter
	s.wakes.Add(1)
	s.mu.Lock()
	waiting := s.fire(append(few[:0], s.waiting.list...))
	s.mu.Unlock()
	s.tasks.Yield()
	for _, w := range waiting {
		w.Wake()
	}
}

// Wakes returns the number of calls of Wake so far. It does not yield.
func (s *Watchers) Wakes() uint64 { return s.wakes.Load() }

// Spares is a free list of values that are expensive to create, such as codecs. Any task may call Get and
// Put; a value belongs to the task that got it. A value's behavior must not depend on its earlier uses.
type Spares[T any] struct {
	tasks Tasks
	mu    sync.Mutex
	free  []T
	bound int
	fresh func() T
	// surplus, if not nil, has the values beyond bound.
	surplus *sync.Pool
}

// NewSpares returns an empty free list that retains up to bound values and creates new ones with fresh.
func NewSpares[T any](tasks Tasks, bound int, fresh func() T) *Spares[T] {
	return &Spares[T]{tasks: tasks, bound: bound, fresh: fresh}
}

// NewElasticSpares is like NewSpares, but also retains the values beyond bound, until the garbage collector finds them
// unused. Their number thus follows the load, and returns to bound at rest.
func NewElasticSpares[T any](tasks Tasks, bound int, fresh func() T) *Spares[T] {
	return &Spares[T]{tasks: tasks, bound: bound, fresh: fresh, surplus: new(sync.Pool)}
}

// Get returns a spare value, or creates one.
func (s *Spares[T]) Get() T {
	s.tasks.Yield()
	s.mu.Lock()
	if l := len(s.free); l > 0 {
		v := s.free[l-1]
		var none T
		s.free[l-1] = none
		s.free = s.free[:l-1]
		s.mu.Unlock()
		return v
	}
	s.mu.Unlock()
	if s.surplus != nil {
		if v, ok := s.surplus.Get().(T); ok {
			return v
		}
	}
	return s.fresh()
}

// Put returns v to the list. The caller must not use it afterwards.
func (s *Spares[T]) Put(v T) {
	s.tasks.Yield()
	s.mu.Lock()
	if len(s.free) < s.bound {
		s.free = append(s.free, v)
	} else if s.surplus != nil {
		s.surplus.Put(v)
	}
	s.mu.Unlock()
}

// Trim releases the values within the bound to the garbage collector.
func (s *Spares[T]) Trim() {
	s.tasks.Yield()
	s.mu.Lock()
	s.free = nil
	s.mu.Unlock()
}
