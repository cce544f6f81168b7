package trial

import (
	"errors"

	"millrace/linearizability"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// violate fails the run with a violation of check, and returns to its caller. If the message wraps an error that has a
// check of its own, that one counts. The report shows the state of a partition or group that the message's first line
// names as "TOPIC-INDEX" or "group NAME".
func (t *trial) violate(check *checks.Check, format string, args ...any) {
	if d := &t.diagnostics; !d.violated {
		d.violated, d.failedTask, d.faults = true, t.world.Task(), t.world.ActiveFaults()
	}
	t.world.Fail(check.Errorf(format, args...))
}

// checkOf returns the check that a run's error violates. The world's own failures have none attached, and are
// classified by their origin.
func checkOf(err error) *checks.Check {
	_, panicked := errors.AsType[*sim.ErrPanic](err)
	switch {
	case checks.Of(err) != nil:
		return checks.Of(err)
	case panicked:
		return checks.Panic
	case errors.Is(err, sim.ErrDeadlock):
		return checks.D17Deadlock
	case errors.Is(err, sim.ErrLimit), errors.Is(err, sim.ErrLivelock):
		return checks.D17Termination
	case errors.Is(err, sim.ErrSentRange):
		return checks.D4Sent
	}
	return nil
}

// timeLimit marks the errors of Options.Patience.
func timeLimit(patience func() error) func() error {
	if patience == nil {
		return nil
	}
	return func() error { return checks.TimeLimit.Wrap(patience()) }
}

// clientCheck returns the check of a violation that a simulated client has detected.
func clientCheck(err error) *checks.Check {
	v, ok := errors.AsType[*client.Violation](err)
	if !ok {
		return checks.D18Protocol
	}
	switch v.Kind {
	case client.ViolationRecords:
		return checks.D4
	case client.ViolationHighWatermark:
		return checks.D5
	case client.ViolationSequence:
		return checks.D10
	case client.ViolationMemberEpoch:
		return checks.D14
	case client.ViolationShareSession:
		return checks.Q6Session
	case client.ViolationAuthentication:
		return checks.O4
	}
	return checks.D18Protocol
}

// historyCheck returns the check of an anomaly in the history. Anomalies that no other check describes are L1.
func historyCheck(v linearizability.Violation) *checks.Check {
	switch v.Kind {
	case linearizability.InconsistentOffsets:
		return checks.D1
	case linearizability.Duplicate:
		return checks.D1Duplicate
	case linearizability.LostWrite:
		return checks.D1Lost
	case linearizability.EpochBack:
		return checks.D1Epoch
	case linearizability.Divergent:
		return checks.D3
	case linearizability.NeverSent:
		return checks.D4
	case linearizability.Unseen, linearizability.NonmonotonicPoll, linearizability.IntNonmonotonicPoll,
		linearizability.PollSkip, linearizability.IntPollSkip:
		return checks.D4Poll
	case linearizability.StaleEnd, linearizability.StaleOffset:
		return checks.D5
	case linearizability.AbortedRead:
		return checks.D11
	case linearizability.NonmonotonicSend, linearizability.IntNonmonotonicSend:
		return checks.D11Order
	case linearizability.StaleCommit:
		return checks.D13
	case linearizability.TornTransaction:
		return checks.T1
	case linearizability.PrecommittedRead, linearizability.CircularRead:
		return checks.T4
	}
	return checks.L1
}
