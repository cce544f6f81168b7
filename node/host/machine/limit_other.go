//go:build !unix

package machine

// FileLimit returns the process's limit on open file descriptors, or 0 if it is unknown.
func FileLimit() int { return 0 }
