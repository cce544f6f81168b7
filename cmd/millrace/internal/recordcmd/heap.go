package recordcmd

import "runtime"

const (
	// heapFloorBytes is allocated and never touched while many records pass. The heap is otherwise so small that the
	// collector runs for every few megabytes, and takes a quarter of the time.
	heapFloorBytes = 32 << 20
	// hugeHeapBytes is the part of the heap that gets huge pages: what the floor lets it grow by.
	hugeHeapBytes = 48 << 20
	// manyBytes is the size of a file or of a poll from which the floor pays.
	manyBytes = 512 << 10
)

// heapFloor makes the garbage collector run less often, from raise until release.
type heapFloor struct{ untouched []byte }

// raise also asks for huge pages, which spare most page faults. Go has no setting for that, but the advice outlives a
// slice, and the allocator reuses its addresses.
func (f *heapFloor) raise() {
	if f.untouched != nil {
		return
	}
	reused := make([]byte, hugeHeapBytes)
	preferHugePages(reused)
	f.untouched = make([]byte, heapFloorBytes)
	runtime.KeepAlive(reused)
	runtime.GC()
}

func (f *heapFloor) release() { runtime.KeepAlive(f.untouched) }
