package sim

// ChecksInvariants implements host.InvariantChecking. It is not a scheduling point, so it does not affect the trace.
func (t tasks) ChecksInvariants() bool { return !t.inc.world.options.SkipInvariants }

// ForbidDisk implements host.DiskForbidding. It is not a scheduling point either.
func (t tasks) ForbidDisk() { t.inc.world.current.diskForbidden = true }

// Inspect implements host.Inspecting. Yields have no effect while there is no current task.
func (t tasks) Inspect(check func()) {
	w := t.inc.world
	current := w.current
	defer func() { w.current = current }()
	w.current = nil
	check()
}
