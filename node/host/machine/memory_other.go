//go:build !linux

package machine

// MemoryLimit is 0: only Linux has cgroups.
func MemoryLimit() int64 { return 0 }
