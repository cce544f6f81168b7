//go:build !linux

package machine

// MemoryLimit returns 0, because only Linux has cgroups.
func MemoryLimit() int64 { return 0 }
