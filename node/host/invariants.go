package host

// InvariantChecking is an optional interface of a Tasks. The simulator implements it; the production host does not.
type InvariantChecking interface {
	// ChecksInvariants reports whether invariant checks are enabled. The result is constant for a given host.
	ChecksInvariants() bool
}

// ChecksInvariants reports whether code that runs on h should verify its internal state after each step and panic on
// a violation. Checks may be slow, but must not use the host or modify state, so that a simulated run has the same
// trace with and without them.
func ChecksInvariants(h Host) bool {
	checking, ok := h.Tasks.(InvariantChecking)
	return ok && checking.ChecksInvariants()
}

// Inspecting is an optional interface of a Tasks. The simulator implements it; the production host does not.
type Inspecting interface {
	// Inspect runs a check of shared state while no other task runs and no time passes, so that the trace is unchanged.
	// The check must not wait.
	Inspect(check func())
}

// DiskForbidding is an optional interface of a Tasks. The simulator implements it; the production host does not.
type DiskForbidding interface {
	// ForbidDisk makes any later disk operation of the calling task a panic.
	ForbidDisk()
}

// ForbidDisk declares that the calling task must never wait for a disk operation.
func ForbidDisk(t Tasks) {
	if forbidding, ok := t.(DiskForbidding); ok {
		forbidding.ForbidDisk()
	}
}
