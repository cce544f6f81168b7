//go:build !linux

package machine

// MemoryLimit returns 0, because only Linux has cgroups.
func MemoryLimit() int64 { return 0 }

// CPULimit returns 0, because only Linux has cgroups.
func CPULimit() float64 { return 0 }

// TotalMemory returns 0, because the machine's memory is known only on Linux.
func TotalMemory() int64 { return 0 }
