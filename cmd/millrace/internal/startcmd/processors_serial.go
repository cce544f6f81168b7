package startcmd

// A client that waits for each response keeps a broker busier than quietCPU, but gives a second processor nothing to
// do. Such a load also runs on one processor, for as long as tasks seldom wait for it (decision 72).

const (
	// serialCPU is the most that a serial load uses, in cores.
	serialCPU = 0.8
	// With fewer than serialWakeups for each second of CPU time, waking threads is no large part of the work.
	serialWakeups = 20_000
	// serialQueue limits the mean number of tasks that wait for the only processor. A sample has 1/queueWeight of
	// that mean, so that one garbage collection does not exceed it.
	serialQueue = 0.5
	queueWeight = 4
	// provenSamples on one processor end the back-off.
	provenSamples = 20
)

// serialLoad finds out by trial whether a load is serial.
type serialLoad struct {
	queue float64
	// passed counts the samples of the current trial. rest counts down from backoff after one has failed.
	passed, rest, backoff int
}

// fits takes a sample, during which there was one processor or not, and reports whether one may be enough.
func (s *serialLoad) fits(l sample, one bool) bool {
	small := l.used < serialCPU && l.written < quietWrites && l.wakeups >= serialWakeups*l.used
	if !one {
		s.rest = max(0, s.rest-1)
		return small && s.rest == 0
	}
	s.queue += (l.queue - s.queue) / queueWeight
	holds := small && s.queue < serialQueue && !l.delayed()
	if !holds && !l.quiet() {
		backoff := min(max(quietSamples, 2*s.backoff), maxBackoff)
		*s = serialLoad{rest: backoff, backoff: backoff}
		return false
	}
	s.passed++
	if s.passed >= provenSamples {
		s.rest, s.backoff = 0, 0
	}
	return holds
}
