package machine

import (
	"os"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// leastRoom may be held on any machine.
const leastRoom = 64 << 20

// Room is an eighth of the memory, as long as half of it stays free: several brokers on a machine share what is above that half.
func (t *tasks) Room(held int64) (int64, bool) {
	m, ok := memoryOf(os.ReadFile)
	if !ok {
		return 0, false
	}
	return m.room(held), true
}

// TotalMemory returns the memory of the machine in bytes, or a lower cgroup limit. It is 0 if that is unknown.
func TotalMemory() int64 {
	m, _ := memoryOf(os.ReadFile)
	return m.total
}

// memory is how much this process could have, and how much of that nobody needs.
type memory struct{ total, free int64 }

func (m memory) room(held int64) int64 { return max(leastRoom, min(m.total/8, held+m.free-m.total/2)) }

// memoryOf asks the kernel about the machine, and about the control groups of this process.
func memoryOf(read func(name string) ([]byte, error)) (memory, bool) {
	info, err := read("/proc/meminfo")
	if err != nil {
		return memory{}, false
	}
	total, ok := field(info, "MemTotal:")
	free, known := field(info, "MemAvailable:")
	if !ok || !known {
		return memory{}, false
	}
	m := memory{total << 10, free << 10}
	machine := m.total
	for _, g := range cgroups(read, "memory") {
		if limit, ok := g.limit(read); ok && limit < machine {
			if used, ok := g.used(read); ok {
				m.total, m.free = min(m.total, limit), min(m.free, max(0, limit-used))
			}
		}
	}
	return m, true
}

// field is the number behind a name at the start of a line.
func field(text []byte, name string) (int64, bool) {
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == name {
			n, err := strconv.ParseInt(f[1], 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}

// largePage is how large a region is: what the processor can map at once.
const largePage = 2 << 20

// RegionBytes is the size of a large page.
func (t *tasks) RegionBytes() int { return largePage }

// Map gives a region in a large page, which costs a fraction of what small ones do when they are first touched.
func (t *tasks) Map() []byte {
	const size = largePage
	p, err := unix.MmapPtr(-1, 0, nil, 2*size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil
	}
	before := -uintptr(p) & (size - 1)
	region := unsafe.Add(p, before)
	if before > 0 {
		unix.MunmapPtr(p, before) //nolint:errcheck // it was mapped a moment ago
	}
	unix.MunmapPtr(unsafe.Add(region, size), size-before) //nolint:errcheck // as above
	mem := unsafe.Slice((*byte)(region), size)
	unix.Madvise(mem, unix.MADV_HUGEPAGE) //nolint:errcheck // small pages do, too
	return mem
}

// Unmap gives a region back to the system.
func (t *tasks) Unmap(region []byte) {
	unix.MunmapPtr(unsafe.Pointer(unsafe.SliceData(region)), largePage) //nolint:errcheck // it was mapped by Map
}
