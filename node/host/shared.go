package host

import (
	"math/bits"
	"sync/atomic"
	"unsafe"
)

// Snapshot publishes immutable values from one writer to any number of readers.
type Snapshot[T any] struct {
	tasks Tasks
	// value is a *T. The methods of atomic.Pointer[T] would be compiled for each T in every package that can reach it.
	value unsafe.Pointer
}

// NewSnapshot returns a snapshot that holds v. The value that v points to must not be modified afterwards.
func NewSnapshot[T any](tasks Tasks, v *T) *Snapshot[T] {
	return &Snapshot[T]{tasks: tasks, value: unsafe.Pointer(v)}
}

// Load returns the value last stored.
func (s *Snapshot[T]) Load() *T {
	s.tasks.Yield()
	return s.Peek()
}

// Peek is like Load but does not yield, for observers outside the node.
func (s *Snapshot[T]) Peek() *T { return (*T)(atomic.LoadPointer(&s.value)) }

// Store publishes v. Only the writer may call it.
func (s *Snapshot[T]) Store(v *T) {
	s.tasks.Yield()
	atomic.StorePointer(&s.value, unsafe.Pointer(v))
}

// Counter is an integer that any task may update and read, used as a total or a gauge.
type Counter struct {
	tasks Tasks
	value atomic.Int64
}

// NewCounter returns a counter at zero.
func NewCounter(tasks Tasks) *Counter { return &Counter{tasks: tasks} }

// Add adds d, which may be negative, and returns the new value.
func (c *Counter) Add(d int64) int64 {
	c.tasks.Yield()
	return c.value.Add(d)
}

// Load returns the value.
func (c *Counter) Load() int64 {
	c.tasks.Yield()
	return c.value.Load()
}

// Peek is like Load but does not yield.
func (c *Counter) Peek() int64 { return c.value.Load() }

// HistogramBuckets is the number of buckets of a Histogram; bucket i counts values v with 2^(i-1) <= v < 2^i.
const HistogramBuckets = 64

// Histogram counts values in power-of-two buckets.
type Histogram struct {
	tasks   Tasks
	sum     atomic.Int64
	buckets [HistogramBuckets]atomic.Int64
}

// NewHistogram returns an empty histogram.
func NewHistogram(tasks Tasks) *Histogram { return &Histogram{tasks: tasks} }

// Observe counts v; negative values count as zero.
func (h *Histogram) Observe(v int64) {
	h.tasks.Yield()
	if v < 0 {
		v = 0
	}
	h.sum.Add(v)
	h.buckets[bits.Len64(uint64(v))].Add(1)
}

// HistogramCounts is an approximate point-in-time copy of a histogram.
type HistogramCounts struct {
	Sum     int64
	Buckets [HistogramBuckets]int64
}

// Load returns the counts.
func (h *Histogram) Load() HistogramCounts {
	h.tasks.Yield()
	var c HistogramCounts
	c.Sum = h.sum.Load()
	for i := range h.buckets {
		c.Buckets[i] = h.buckets[i].Load()
	}
	return c
}

// Ref is a reference count. It starts at one, held by its owner, and can be acquired only while it is
// nonzero.
type Ref struct {
	tasks Tasks
	count atomic.Int64
	end   func()
}

// NewRef returns a Ref with a count of one. end runs in the task whose Release brings the count to zero.
func NewRef(tasks Tasks, end func()) *Ref {
	r := &Ref{tasks: tasks, end: end}
	r.count.Store(1)
	return r
}

// Acquire adds a reference, or returns false if the count has reached zero. After loading a shared pointer,
// call Acquire before using it: the owner may have released it since the load.
func (r *Ref) Acquire() bool {
	r.tasks.Yield()
	for {
		n := r.count.Load()
		if n == 0 {
			return false
		}
		if r.count.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Release drops a reference.
func (r *Ref) Release() {
	r.tasks.Yield()
	n := r.count.Add(-1)
	if n < 0 {
		panic("host: Ref released more often than held")
	}
	if n == 0 && r.end != nil {
		r.end()
	}
}
