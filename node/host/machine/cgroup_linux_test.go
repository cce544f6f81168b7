package machine

import (
	"os"
	"testing"
)

func TestMemoryLimit(t *testing.T) {
	const v2, v1 = "/sys/fs/cgroup/", "/sys/fs/cgroup/memory/"
	for name, c := range map[string]struct {
		groups string
		files  map[string]string
		want   int64
	}{
		"no cgroups":        {"", nil, 0},
		"no limit":          {"0::/a\n", map[string]string{v2 + "a/memory.max": "max\n", v2 + "a/memory.high": "max\n"}, 0},
		"above the machine": {"0::/a\n", map[string]string{v2 + "a/memory.max": "34359738368\n"}, 0},
		"max":               {"0::/a\n", map[string]string{v2 + "a/memory.max": "500\n", v2 + "a/memory.high": "max\n"}, 500},
		"high":              {"0::/a\n", map[string]string{v2 + "a/memory.max": "500\n", v2 + "a/memory.high": "400\n"}, 400},
		"parent":            {"0::/a/b\n", map[string]string{v2 + "a/b/memory.max": "500\n", v2 + "a/memory.high": "300\n"}, 300},
		"container":         {"0::/../../host\n", map[string]string{v2 + "memory.max": "500\n"}, 500},
		"garbage":           {"0::/a\n", map[string]string{v2 + "a/memory.max": "-1\n", v2 + "a/memory.high": "\n"}, 0},
		"v1, no limit":      {"4:memory:/a\n0::/\n", map[string]string{v1 + "a/memory.limit_in_bytes": "9223372036854771712\n"}, 0},
		"v1, shared mount":  {"4:cpu,memory:/a/b\n", map[string]string{v1 + "a/memory.limit_in_bytes": "500\n"}, 500},
		"v1, hidden parent": {"4:memory:/a\n", map[string]string{v1 + "memory.stat": "cache 1\nhierarchical_memory_limit 200\n"}, 200},
	} {
		got := memoryLimit(func(name string) ([]byte, error) {
			switch text, ok := c.files[name]; {
			case name == "/proc/meminfo":
				return []byte("MemTotal: 16777216 kB\n"), nil
			case name == "/proc/self/cgroup":
				return []byte(c.groups), nil
			case ok:
				return []byte(text), nil
			}
			return nil, os.ErrNotExist
		})
		if got != c.want {
			t.Errorf("%s: got a limit of %d, want %d", name, got, c.want)
		}
	}
}

func TestCPULimit(t *testing.T) {
	const v2, v1, groups = "/sys/fs/cgroup/", "/sys/fs/cgroup/cpu/", "/proc/self/cgroup"
	for name, c := range map[string]struct {
		files map[string]string
		want  float64
	}{
		"no cgroups": {nil, 0},
		"no limit":   {map[string]string{groups: "0::/a\n", v2 + "a/cpu.max": "max 100000\n"}, 0},
		"parent": {map[string]string{
			groups: "0::/a/b\n", v2 + "a/b/cpu.max": "250000 100000\n", v2 + "a/cpu.max": "75000 50000\n",
		}, 1.5},
		"v1": {map[string]string{
			groups: "3:cpu,cpuacct:/a\n", v1 + "a/cpu.cfs_quota_us": "100000\n", v1 + "a/cpu.cfs_period_us": "100000\n",
			v1 + "cpu.cfs_quota_us": "-1\n", v1 + "cpu.cfs_period_us": "100000\n",
		}, 1},
	} {
		got := cpuLimit(func(name string) ([]byte, error) {
			if text, ok := c.files[name]; ok {
				return []byte(text), nil
			}
			return nil, os.ErrNotExist
		})
		if got != c.want {
			t.Errorf("%s: got a limit of %v cores, want %v", name, got, c.want)
		}
	}
}
