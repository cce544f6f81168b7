package trial

import "millrace/node/host/mutant"

// invariantSeedInterval selects the seeds in which brokers check their internal invariants: its multiples. The checks
// cost CPU time, so the other seeds skip them. This package's tests set it to 1.
var invariantSeedInterval uint64 = 4

// checksInvariants reports whether host.ChecksInvariants is true in a seed's run. It does not affect the trace.
//
// A build with planted bugs never checks, not even in control runs: a planted bug must be detected by its effect on
// clients or disks, and an internal assertion would hide a gap in those checks.
func checksInvariants(seed uint64) bool {
	return !mutant.Built && seed%invariantSeedInterval == 0
}

// hasLargeBallast reports whether a run has too much state for the internal invariants, which visit all of a
// partition's state after each append.
func (p *Plan) hasLargeBallast() bool { return p.Age != nil && p.Age.Amount > 1000 }
