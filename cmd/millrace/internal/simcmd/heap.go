package simcmd

import (
	"os"
	"runtime"
	"runtime/metrics"
)

// garbageBytes is how much a run may allocate between two collections. Less means more marking; more means that allocations
// miss the CPU's caches, and that a new worker faults in more memory.
const garbageBytes = 48 << 20

// collector schedules the garbage collections of a worker that runs with GOGC=off. Unlike the runtime's own, they never overlap
// the simulation, which therefore pays for no write barriers.
type collector struct {
	on      bool
	samples []metrics.Sample
	ballast []byte
}

func newCollector() *collector {
	c := &collector{on: os.Getenv("GOGC") == "off",
		samples: []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}}
	if c.on {
		c.ballast = useHugePages()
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
	if heap, live := c.samples[0].Value.Uint64(), c.samples[1].Value.Uint64(); heap > live+max(garbageBytes, live-uint64(len(c.ballast))) {
		runtime.GC()
	}
}
