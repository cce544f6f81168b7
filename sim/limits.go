package sim

// SetLimits lowers fixed sizes of the broker that runs on the node, by name. Call it before the broker starts.
// docs/simulation-plans.md lists the names.
func (n *Node) SetLimits(limits map[string]int) { n.limits = limits }

// Limit returns a value of Node.SetLimits. It is not a scheduling point, so it does not affect the trace.
func (t tasks) Limit(name string) (value int, lowered bool) {
	value, lowered = t.inc.node.limits[name]
	return value, lowered
}

// Reach lets simulated code call World.Reach. It is not a scheduling point either.
func (t tasks) Reach(state string) { t.inc.world.Reach(state) }
