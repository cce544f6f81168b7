package host

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"unsafe"
)

const (
	smallestClass = 12 // 4 KiB
	largestClass  = 26 // 64 MiB: a request with a batch for each of many partitions is as large as all of them
)

// Pool allocates and recycles aligned buffers. It retains free memory up to a limit and leaves the rest to
// the garbage collector. Any task may use a Pool.
type Pool struct {
	tasks  Tasks
	mu     sync.Mutex
	free   [largestClass + 1][][]byte
	kept   int64
	bound  int64
	poison bool
	out    atomic.Int64
	handed atomic.Int64
	// regions is nil where there is no memory but the heap.
	regions *regions
}

// NewPool returns a pool that retains at most bound free bytes. If poison is set, released buffers are
// overwritten to expose use after the last Release, for tests and the simulator.
func NewPool(tasks Tasks, bound int64, poison bool) *Pool {
	return &Pool{tasks: tasks, bound: bound, poison: poison, regions: newRegions(tasks)}
}

// Buffer is reference-counted memory, aligned to Align. It starts with one reference, and must not be used
// after the last Release.
type Buffer struct {
	pool  *Pool
	mem   []byte
	class int
	count atomic.Int32
	data  []byte
	// region is where the memory lies, at an offset; nil for the heap.
	region *region
	offset int
	// whole is the buffer that owns the memory of a Slice; otherwise nil.
	whole *Buffer
}

// Get returns a buffer of length n with undefined contents.
func (p *Pool) Get(n int) *Buffer {
	p.tasks.Yield()
	class := max(smallestClass, bits.Len(uint(max(n, 1)-1)))
	b := &Buffer{pool: p, class: class}
	if class <= largestClass {
		p.mu.Lock()
		if l := len(p.free[class]); l > 0 {
			b.mem = p.free[class][l-1]
			p.free[class][l-1] = nil
			p.free[class] = p.free[class][:l-1]
			p.kept -= int64(len(b.mem))
		}
		p.mu.Unlock()
	}
	if b.mem == nil {
		size := 1 << class
		if class > largestClass { // too large to keep: no more than asked for
			size = (n + Align - 1) &^ (Align - 1)
		}
		b.mem = aligned(size)
	}
	b.data = b.mem[:n]
	b.count.Store(1)
	p.out.Add(int64(len(b.mem)))
	p.handed.Add(1)
	return b
}

// GetOutside is like Get, for large, long-lived allocations. Unless the buffer is small, it is allocated
// off-heap if the host supports that, because the garbage collector would let the heap grow to a multiple of
// it.
func (p *Pool) GetOutside(n int) *Buffer {
	class := max(smallestClass, bits.Len(uint(max(n, 1)-1)))
	if !p.regions.fits(class) {
		return p.Get(n)
	}
	p.tasks.Yield()
	g, mem := p.regions.take(class)
	if g == nil {
		return p.Get(n)
	}
	b := &Buffer{pool: p, class: class, mem: mem, data: mem[:n], region: g}
	b.offset = int(uintptr(unsafe.Pointer(unsafe.SliceData(mem))) - uintptr(unsafe.Pointer(unsafe.SliceData(g.mem))))
	b.count.Store(1)
	p.out.Add(int64(len(mem)))
	p.handed.Add(1)
	return b
}

// Out returns the number of bytes allocated and not yet released.
func (p *Pool) Out() int64 { return p.out.Load() }

// Kept returns the number of free bytes that the pool retains.
func (p *Pool) Kept() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	kept := p.kept
	if r := p.regions; r != nil {
		r.mu.Lock()
		kept += r.kept
		r.mu.Unlock()
	}
	return kept
}

// Handed returns the total number of buffers that the pool has handed out.
func (p *Pool) Handed() int64 { return p.handed.Load() }

// Trim releases all free memory to the garbage collector and the operating system.
func (p *Pool) Trim() {
	p.mu.Lock()
	for i := range p.free {
		p.free[i] = nil
	}
	p.kept = 0
	p.mu.Unlock()
	if p.regions != nil {
		p.regions.trim()
	}
}

// Bytes returns the buffer's memory, with the requested length.
func (b *Buffer) Bytes() []byte { return b.data }

// Cap returns the maximum length for Resize, which is at least the requested length.
func (b *Buffer) Cap() int { return len(b.mem) }

// Outside reports whether the buffer is off-heap.
func (b *Buffer) Outside() bool { return b.region != nil }

// Resize changes the length of Bytes, up to Cap, and preserves the contents. The caller must hold the only
// reference.
func (b *Buffer) Resize(n int) { b.data = b.mem[:n] }

// Slice returns a buffer for bytes from to to of b, without copying them. It is not aligned, and holds a reference to b
// until its own last Release.
func (b *Buffer) Slice(from, to int) *Buffer {
	mem := b.data[from:to:to]
	s := &Buffer{pool: b.pool, mem: mem, data: mem, whole: b.Retain()}
	s.count.Store(1)
	return s
}

// Retain adds a reference. The caller must already hold one.
func (b *Buffer) Retain() *Buffer {
	if b.count.Add(1) < 2 {
		panic("host: Buffer retained after its last release")
	}
	return b
}

// Release drops a reference. The last Release returns the memory to the pool.
func (b *Buffer) Release() {
	b.pool.tasks.Yield()
	n := b.count.Add(-1)
	if n > 0 {
		return
	}
	if n < 0 {
		panic("host: Buffer released more often than held")
	}
	p, mem, used := b.pool, b.mem, b.data
	b.mem, b.data = nil, nil
	if p.poison && len(used) > 0 {
		used[0] = 0xdb
		for n := 1; n < len(used); n *= 2 {
			copy(used[n:], used[:n])
		}
	}
	if b.whole != nil {
		b.whole.Release()
		return
	}
	p.out.Add(-int64(len(mem)))
	if b.region != nil {
		p.regions.give(b.region, b.offset)
		return
	}
	if b.class > largestClass {
		return
	}
	p.mu.Lock()
	if p.kept+int64(len(mem)) <= p.bound {
		p.free[b.class] = append(p.free[b.class], mem)
		p.kept += int64(len(mem))
	}
	p.mu.Unlock()
}

func aligned(n int) []byte {
	if b := make([]byte, n); uintptr(unsafe.Pointer(unsafe.SliceData(b)))&(Align-1) == 0 {
		return b // as with every class of sizes that the allocator has from Align on
	}
	b := make([]byte, n+Align)
	skip := int(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) & (Align - 1))
	return b[skip : skip+n : skip+n]
}
