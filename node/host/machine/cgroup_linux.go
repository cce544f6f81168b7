package machine

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

// MemoryLimit returns the lowest memory limit of this process's cgroup and its parents, in bytes, or 0 if
// none is below the machine's memory.
func MemoryLimit() int64 { return memoryLimit(os.ReadFile) }

func memoryLimit(read func(name string) ([]byte, error)) int64 {
	lowest := int64(1 << 62)         // version 1 writes "no limit" as a number above this
	info, _ := read("/proc/meminfo") //nolint:errcheck // then every limit counts
	if total, ok := field(info, "MemTotal:"); ok {
		lowest = total << 10
	}
	var limit int64
	for _, g := range cgroups(read, "memory") {
		if n, ok := g.limit(read); ok && n < lowest {
			lowest, limit = n, n
		}
	}
	return limit
}

// CPULimit returns the lowest CPU quota of this process's cgroup and its parents, in cores, or 0 if there is none. The
// Go runtime rounds it up, to at least two.
func CPULimit() float64 { return cpuLimit(os.ReadFile) }

func cpuLimit(read func(name string) ([]byte, error)) (lowest float64) {
	for _, g := range cgroups(read, "cpu") {
		if cores := g.quota(read); cores > 0 && (lowest == 0 || cores < lowest) {
			lowest = cores
		}
	}
	return lowest
}

// quota returns the cores that the cgroup may use, or 0 without a limit.
func (g cgroup) quota(read func(name string) ([]byte, error)) float64 {
	var quota, period int64
	if g.v1 {
		quota, _ = g.number(read, "cpu.cfs_quota_us")
		period, _ = g.number(read, "cpu.cfs_period_us")
	} else if text, err := read(path.Join(g.dir, "cpu.max")); err == nil {
		_, _ = fmt.Sscan(string(text), &quota, &period) // it fails for the quota "max"
	}
	if quota <= 0 || period <= 0 {
		return 0
	}
	return float64(quota) / float64(period)
}

// cgroup is a directory of a controller.
type cgroup struct {
	dir string
	v1  bool
}

// cgroups lists this process's cgroups of a controller with all their parents. In a container the name may be that on
// the host, while the cgroup itself is mounted as the root: directories that do not exist have no limit.
func cgroups(read func(name string) ([]byte, error), controller string) []cgroup {
	var all []cgroup
	groups, _ := read("/proc/self/cgroup") //nolint:errcheck // a kernel without cgroups has no limits
	for line := range strings.Lines(string(groups)) {
		number, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		mount, v1 := "/sys/fs/cgroup", slices.Contains(strings.Split(controllers, ","), controller)
		if v1 {
			mount = path.Join(mount, controller)
		} else if number != "0" || controllers != "" {
			continue
		}
		for group = path.Join("/", group); ; group = path.Dir(group) {
			all = append(all, cgroup{path.Join(mount, group), v1})
			if group == "/" {
				break
			}
		}
	}
	return all
}

// limit is where the kernel kills or throttles the cgroup, whichever is lower.
func (g cgroup) limit(read func(name string) ([]byte, error)) (int64, bool) {
	var limits []int64
	add := func(n int64, ok bool) {
		if ok && n > 0 {
			limits = append(limits, n)
		}
	}
	if g.v1 {
		add(g.number(read, "memory.limit_in_bytes"))
		add(g.stat(read, "hierarchical_memory_limit")) // includes parents that a container cannot see
	} else {
		add(g.number(read, "memory.max"))
		add(g.number(read, "memory.high"))
	}
	if len(limits) == 0 {
		return 0, false
	}
	return slices.Min(limits), true
}

// used is what the cgroup is charged for, without the page cache that the kernel reclaims first.
func (g cgroup) used(read func(name string) ([]byte, error)) (int64, bool) {
	usage, files := "memory.current", "inactive_file"
	if g.v1 {
		usage, files = "memory.usage_in_bytes", "total_inactive_file"
	}
	now, ok := g.number(read, usage)
	cached, _ := g.stat(read, files)
	return now - cached, ok
}

// number reads a file that holds a number; false when there is none, such as "max".
func (g cgroup) number(read func(name string) ([]byte, error), name string) (int64, bool) {
	text, err := read(path.Join(g.dir, name))
	if err != nil {
		return 0, false
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return n, err == nil
}

// stat is a line of memory.stat.
func (g cgroup) stat(read func(name string) ([]byte, error), name string) (int64, bool) {
	text, _ := read(path.Join(g.dir, "memory.stat")) //nolint:errcheck // without the file there is no such line
	return field(text, name)
}
