package simcmd

import (
	"fmt"
	"runtime/debug"
	"runtime/metrics"
	"strings"

	"millrace/internal/base/human"
)

// memoryLimit is the memory that a rehearsal may use. The simulated disks are in the heap.
type memoryLimit struct {
	bytes  int64
	source string
}

// newMemoryLimit returns --max-memory, or less if Linux reports less for the machine or the container. Package machine
// knows more about cgroups, but no package may import both it and the simulator.
func newMemoryLimit(flag int64, read func(name string) ([]byte, error)) memoryLimit {
	limit := memoryLimit{flag, "--max-memory"}
	lower := func(source, file, format string, unit int64) {
		text, err := read(file)
		if err != nil {
			return
		}
		for line := range strings.Lines(string(text)) {
			var n int64
			if _, err := fmt.Sscanf(line, format, &n); err == nil && n*unit < limit.bytes {
				limit = memoryLimit{n * unit, "this machine's " + source}
			}
		}
	}
	lower("available memory", "/proc/meminfo", "MemAvailable: %d", 1<<10)
	lower("cgroup", "/sys/fs/cgroup/memory.max", "%d", 1)
	return limit
}

// check returns an error if a live heap of that size leaves too little room for garbage.
func (l memoryLimit) check(live int64) error {
	needed := live + live/8
	if needed <= l.bytes {
		return nil
	}
	return fmt.Errorf("it needs about %s of memory or more, and %s allows %s; "+
		"lower brokers, stored or rate, or set retention",
		human.Bytes(needed), l.source, human.Bytes(l.bytes))
}

// checkHeap is check for the heap that the last garbage collection left.
func (l memoryLimit) checkHeap() error {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	return l.check(int64(live[0].Value.Uint64()))
}

// apply makes the runtime keep to the limit until restore is called. Frequent collections are cheap, since the
// contents of files have no pointers.
func (l memoryLimit) apply() (restore func()) {
	limit, percent := debug.SetMemoryLimit(l.bytes), debug.SetGCPercent(30)
	return func() {
		debug.SetMemoryLimit(limit)
		debug.SetGCPercent(percent)
	}
}
