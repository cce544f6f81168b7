package recordcmd

import "runtime"

const (
	// heapFloorBytes is allocated and never touched while many records pass. The heap is otherwise so small that the
	// collector runs for every few megabytes, and takes a quarter of the time.
	heapFloorBytes = 32 << 20
	// manyBytes is the size of a file or of a poll from which the floor pays.
	manyBytes = 512 << 10
)

// heapFloor makes the garbage collector run less often, from raise until release.
type heapFloor struct{ untouched []byte }

func (f *heapFloor) raise() {
	if f.untouched == nil {
		f.untouched = make([]byte, heapFloorBytes)
	}
}

func (f *heapFloor) release() { runtime.KeepAlive(f.untouched) }
