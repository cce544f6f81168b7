package rehearsal

import (
	"math"
	"slices"
	"time"

	"millrace/sim"
)

// never is a time after the end of any run.
const never time.Duration = math.MaxInt64

// meter collects the figures of the period from begin to end. Both are never until they are known.
type meter struct {
	begin, end time.Duration
	seconds    []secondMeter
	volumes    []volumeMeter // by broker
	events     []Event
	redundancy time.Duration
	checked    int64
	// lastCompaction is the end of the last request of a log cleaner.
	lastCompaction time.Duration
	// lastPoll and lastUnderReplicated describe the last poll of the health, which holds until the next.
	lastPoll            time.Duration
	lastUnderReplicated int
}

type secondMeter struct {
	normal, failover samples
	bytes            int64
	underReplicated  int
}

type volumeMeter struct {
	machine *sim.Node
	use     map[Work]Use
	// early are the requests from before the measurement. A saturated volume serves some of them during it.
	early []sim.VolumeRequest
}

// acknowledgement describes one batch of the steady load.
type acknowledgement struct {
	// sent is the time of the first attempt.
	due, sent, at time.Duration
	bytes         int64
	// failover is set if its request waited for a failover. dueInFailover is also set for the backlog of that wait.
	failover, dueInFailover bool
}

// start begins the measurement.
func (m *meter) start(now time.Duration) {
	m.begin = now
	for i, v := range m.volumes {
		for _, r := range v.early {
			if r.End > now {
				r.Start = max(r.Start, now)
				m.volumeRequest(v.machine, r)
			}
		}
		m.volumes[i].early = nil
	}
}

// endWithSecond ends the measurement with the current second at the latest, so that a report has no partial one.
func (m *meter) endWithSecond(now time.Duration) {
	m.end = min(m.end, m.begin+time.Duration(m.index(now)+1)*time.Second)
}

func (m *meter) covers(at time.Duration) bool { return m.begin <= at && at < m.end }

func (m *meter) index(at time.Duration) int { return int((at - m.begin) / time.Second) }

func (m *meter) second(at time.Duration) *secondMeter {
	m.seconds = extend(m.seconds, m.index(at)+1)
	return &m.seconds[m.index(at)]
}

// extend appends zeros to s until it has at least n elements.
func extend[T any](s []T, n int) []T { return append(s, make([]T, max(0, n-len(s)))...) }

func (m *meter) acknowledged(a acknowledgement) {
	if m.covers(a.at) {
		m.second(a.at).bytes += a.bytes
	}
	if a.at < m.begin || a.due >= m.end {
		return
	}
	// A batch that was in flight at the first step counts too: it is the one that waits longest for a killed leader.
	s := m.second(max(a.due, m.begin))
	pauses, latencies := &s.normal, &s.normal
	if a.failover {
		pauses = &s.failover
	}
	if a.dueInFailover {
		latencies = &s.failover
	}
	pauses.pause = max(pauses.pause, a.at-a.sent)
	latencies.latencies = append(latencies.latencies, a.at-a.due)
}

// underReplicated records a poll. On a saturated network, seconds pass between two of them.
func (m *meter) underReplicated(now time.Duration, partitions int) {
	record := func(at time.Duration, n int) {
		if m.covers(at) {
			s := m.second(at)
			s.underReplicated = max(s.underReplicated, n)
		}
	}
	for at := m.lastPoll; at < now; at += time.Second {
		record(at, m.lastUnderReplicated)
	}
	record(now, partitions)
	m.lastPoll, m.lastUnderReplicated = now, partitions
}

func (m *meter) volumeRequest(n *sim.Node, r sim.VolumeRequest) {
	v := &m.volumes[slices.IndexFunc(m.volumes, func(v volumeMeter) bool { return v.machine == n })]
	if m.begin == never {
		v.early = append(v.early, r)
	}
	if !m.covers(r.Start) {
		return
	}
	work := workOf(r)
	if work == WorkCompaction {
		m.lastCompaction = max(m.lastCompaction, r.End)
	}
	use := v.use[work]
	use.Operations += r.Operations
	if r.Read {
		use.Read += r.Bytes
	} else {
		use.Written += r.Bytes
	}
	use.BySecond = extend(use.BySecond, m.index(r.End)+1)
	for i := m.index(r.Start); i <= m.index(r.End); i++ {
		from := m.begin + time.Duration(i)*time.Second
		use.BySecond[i] += min(r.End, from+time.Second) - max(r.Start, from)
	}
	v.use[work] = use
}

// report summarizes the measurement. If a failure has interrupted it, it ends now.
func (m *meter) report(now time.Duration) Report {
	r := Report{Redundancy: m.redundancy, Events: m.events, Records: m.checked}
	r.Volumes, r.Seconds = []Volume{}, []Second{} // not null in JSON
	if m.begin == never {
		return r
	}
	m.underReplicated(now, m.lastUnderReplicated)
	r.Duration = min(now, m.end) - m.begin
	n := int(math.Ceil(r.Duration.Seconds()))
	var normal, failover samples
	for _, s := range extend(m.seconds, n)[:n] {
		normal.add(s.normal)
		failover.add(s.failover)
		r.Seconds = append(r.Seconds, Second{s.normal.summary(), s.failover.summary(), s.bytes, s.underReplicated})
	}
	r.Latency, r.Failover = normal.summary(), failover.summary()
	for i, v := range m.volumes {
		volume := Volume{Broker: i + 1, Use: map[Work]Use{}}
		for _, work := range KindsOfWork() {
			use := v.use[work]
			use.BySecond = extend(use.BySecond, n)[:n]
			for _, busy := range use.BySecond {
				use.Busy += busy
			}
			volume.Use[work] = use
		}
		r.Volumes = append(r.Volumes, volume)
	}
	return r
}

// samples are the measurements of a Latency.
type samples struct {
	latencies []time.Duration
	pause     time.Duration
}

func (s *samples) add(more samples) {
	s.latencies = append(s.latencies, more.latencies...)
	s.pause = max(s.pause, more.pause)
}

func (s *samples) summary() Latency {
	n := len(s.latencies)
	if n == 0 {
		return Latency{Pause: s.pause}
	}
	slices.Sort(s.latencies)
	percentile := func(p int) time.Duration { return s.latencies[(n*p+99)/100-1] }
	return Latency{Batches: n, P50: percentile(50), P99: percentile(99), Max: percentile(100), Pause: s.pause}
}
