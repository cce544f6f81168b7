package rehearsal

import (
	"fmt"
	"time"
)

// checkKeptUp returns an error if the scenario has ended with a backlog of the steady load. Its latencies then depend
// on its length, and describe no steady state.
func (r *Report) checkKeptUp(p Plan) error {
	const maxBacklog = time.Second
	last := r.Seconds[len(r.Seconds)-1].Latency
	due := float64(p.Rate) * r.Duration.Seconds()
	if last.P50 <= maxBacklog || float64(r.acknowledgedBytes()) >= 0.9*due {
		return nil
	}
	return fmt.Errorf("the cluster is overloaded: it acknowledged %.0f%% of the bytes that were due; "+
		"lower the rate, or raise the limits of the volumes or, if they are not busy, of the network",
		100*float64(r.acknowledgedBytes())/due)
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
