package host

import "sync"

// Future is a value that is set once and awaited by any number of tasks.
type Future[T any] struct {
	tasks   Tasks
	mu      sync.Mutex
	value   T
	set     bool
	waiting []Waiter
	// first backs waiting while there is one waiter.
	first [1]Waiter
}

// NewFuture returns an unset future.
func NewFuture[T any](tasks Tasks) *Future[T] { return &Future[T]{tasks: tasks} }

// Done returns a future that is already set to v.
func Done[T any](tasks Tasks, v T) *Future[T] { return &Future[T]{tasks: tasks, value: v, set: true} }

// Set sets the value and wakes all waiters. Only the first call has an effect; Set reports whether this was
// the first.
func (f *Future[T]) Set(v T) bool {
	f.tasks.Yield()
	f.mu.Lock()
	if f.set {
		f.mu.Unlock()
		return false
	}
	f.value, f.set = v, true
	waiting := f.waiting
	f.waiting = nil
	f.mu.Unlock()
	for _, w := range waiting {
		w.Wake()
	}
	return true
}

// Try returns the value without blocking, and reports whether it is set.
func (f *Future[T]) Try() (T, bool) {
	f.tasks.Yield()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.value, f.set
}

// Watch wakes w when the future is set, or immediately if it already is.
func (f *Future[T]) Watch(w Waiter) {
	f.tasks.Yield()
	f.mu.Lock()
	set := f.set
	if !set {
		if f.waiting == nil {
			f.waiting = f.first[:0]
		}
		f.waiting = append(f.waiting, w)
	}
	f.mu.Unlock()
	if set {
		w.Wake()
	}
}

// Unwatch cancels a Watch. It must be called if the future outlives the wait.
func (f *Future[T]) Unwatch(w Waiter) {
	f.tasks.Yield()
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, other := range f.waiting {
		if other == w {
			last := len(f.waiting) - 1
			f.waiting[i], f.waiting[last] = f.waiting[last], nil
			f.waiting = f.waiting[:last]
			return
		}
	}
}

// Get blocks until the value is set and returns it.
func (f *Future[T]) Get() T {
	v, _ := f.GetUntil(Never)
	return v
}

// GetUntil is like Get, but returns false if the deadline passes first.
func (f *Future[T]) GetUntil(deadline Instant) (T, bool) {
	if v, ok := f.Try(); ok {
		return v, true
	}
	w := f.tasks.NewWaiter()
	f.Watch(w)
	for {
		if v, ok := f.Try(); ok {
			return v, true
		}
		if deadline == Never {
			w.Wait()
		} else if !w.WaitUntil(deadline) {
			f.Unwatch(w)
			return f.Try()
		}
	}
}
