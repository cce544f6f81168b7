package rehearsal

import (
	"fmt"
	"time"
)

// maxBacklog is the median latency beyond which a second counts as having a backlog.
const maxBacklog = time.Second

// checkKeptUp returns an error if the scenario has ended with a backlog of the steady load. Its latencies then depend
// on its length, and describe no steady state.
func (r *Report) checkKeptUp(p Plan) error {
	last := r.Seconds[len(r.Seconds)-1].Latency
	due := float64(p.Rate) * r.Duration.Seconds()
	if last.P50 <= maxBacklog || float64(r.acknowledgedBytes()) >= 0.9*due {
		return nil
	}
	return fmt.Errorf("the cluster is overloaded: it acknowledged %.0f%% of the bytes that were due; %s",
		100*float64(r.acknowledgedBytes())/due, overloadAdvice)
}

const overloadAdvice = "lower the rate, or raise the limits of the volumes or, if they are not busy, of the network"

// backlogWarning reports an overload that is too slight for checkKeptUp, or returns "". That check compares the backlog
// with the whole load, so a longer run can pass it with a larger backlog.
func (r *Report) backlogWarning() string {
	first, last := r.Seconds[0].Latency.P50, r.Seconds[len(r.Seconds)-1].Latency.P50
	switch {
	case r.Scenario == Calm && r.latencyGrows(): // in other scenarios, their own work explains a growth
		return fmt.Sprintf("the cluster does not keep up: the median latency grew throughout, from %v to %v; %s",
			first.Round(time.Millisecond), last.Round(time.Millisecond), overloadAdvice)
	case last > maxBacklog:
		return fmt.Sprintf("the producers ended with a backlog of %v, so the latencies describe no steady state; %s",
			last.Round(time.Millisecond), overloadAdvice)
	}
	return ""
}

// latencyGrows reports whether the median latency has risen in each third of the scenario, by more than its jitter.
func (r *Report) latencyGrows() bool {
	const parts, minGrowth = 3, 20 * time.Millisecond
	median := func(part int) time.Duration { return r.Seconds[part*(len(r.Seconds)-1)/parts].Latency.P50 }
	for part := range parts {
		if median(part+1)-median(part) < minGrowth {
			return false
		}
	}
	return true
}

// warnings returns the reasons for which a finished scenario may cost less than the real event.
func (r *Report) warnings() (all []string) {
	warnIf := func(applies bool, text string) {
		if applies {
			all = append(all, text)
		}
	}
	const cached = "its records came from the brokers' caches; raise stored, or lower page-cache"
	switch r.Scenario {
	case Calm:
		replicated := replicationFactor * r.acknowledgedBytes()
		warnIf(r.total(WorkSegments).Written < replicated*3/4,
			"over a quarter of its records had yet to be written to segments, so a lasting load costs more; raise calm")
	case Outage:
		warnIf(r.maxUnderReplicated() == 0, "the broker had no replica; raise partitions")
	case ReplaceDisk, Join, Drain:
		warnIf(r.total(WorkCopies).Written == 0, "no segment was copied; raise partitions or stored")
	case Replay:
		warnIf(r.total(WorkFetches).Read == 0, cached)
	case Compaction:
		warnIf(r.total(WorkCompaction).Read == 0, cached)
	}
	return all
}

func (r *Report) acknowledgedBytes() (n int64) {
	for _, s := range r.Seconds {
		n += s.Bytes
	}
	return n
}

func (r *Report) maxUnderReplicated() (n int) {
	for _, s := range r.Seconds {
		n = max(n, s.UnderReplicated)
	}
	return n
}

// total returns the bytes of one kind of work on all volumes.
func (r *Report) total(work Work) (sum Use) {
	for _, v := range r.Volumes {
		sum.Read += v.Use[work].Read
		sum.Written += v.Use[work].Written
	}
	return sum
}
