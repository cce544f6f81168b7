package simcmd

import (
	"os"
	"runtime"
	"runtime/metrics"
)

const (
	// garbageBytes is how much a run may allocate between two collections. Less means more marking; more means that
	// allocations miss the CPU's caches, and that a new worker faults in more memory.
	garbageBytes = 48 << 20
	// hugeHeapBytes is the part of the heap that gets huge pages: all that most runs use.
	hugeHeapBytes = 192 << 20
)

// collector schedules the garbage collections of a worker that runs with GOGC=off. Unlike the runtime's own, they never overlap
// the simulation, which therefore pays for no write barriers, and the heap keeps its size from one run to the next.
type collector struct {
	on      bool
	samples []metrics.Sample
}

func newCollector() *collector {
	c := &collector{on: os.Getenv("GOGC") == "off",
		samples: []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}}
	if c.on {
		// Go has no setting for huge pages, but the advice outlives the slice, and the allocator reuses its addresses.
		adviseHugePages(make([]byte, hugeHeapBytes))
		runtime.GC()
	}
	return c
}

// betweenRuns collects in any case, because almost nothing is live.
func (c *collector) betweenRuns() {
	if c.on {
		runtime.GC()
	}
}

// duringRun collects if more was allocated since the last collection than both garbageBytes and what was live then.
func (c *collector) duringRun() {
	if !c.on {
		return
	}
	metrics.Read(c.samples)
	if heap, live := c.samples[0].Value.Uint64(), c.samples[1].Value.Uint64(); heap > live+max(garbageBytes, live) {
		runtime.GC()
	}
}
