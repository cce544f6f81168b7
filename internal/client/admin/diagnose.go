package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/human"
)

// Finding is a problem or a warning with its beginning, as the command line and the console show it.
type Finding struct {
	// Kind is the name of a health.Kind, unless a newer broker has reported it.
	Kind string `json:"kind"`
	// Warning marks a finding that does not make the cluster unhealthy.
	Warning bool   `json:"warning,omitempty"`
	Message string `json:"message"`
	// Since is when it was first seen, at most a sampling interval after it began; zero if unknown.
	Since time.Time `json:"since,omitzero"`
	// SomeSince is set if a problem of partitions has spread: some had it from then on, and all since Since.
	SomeSince time.Time `json:"someSince,omitzero"`
	// Why and Action are empty if neither the broker nor this client knows the kind.
	Why      string          `json:"why"`
	Action   string          `json:"action"`
	Severity health.Severity `json:"severity"`
	Subject  health.Subject  `json:"subject,omitzero"`
	// Examples are the partitions that Message names.
	Examples []string `json:"examples,omitempty"`
}

// DiagnosisQuery is the query whose result Diagnose needs.
func DiagnosisQuery() adminapi.ActivityQuery {
	return adminapi.ActivityQuery{History: true, Load: true, Queues: &adminapi.QueueQuery{Totals: true}}
}

// Diagnose returns the problems and warnings of a health report, and adds the warnings that only a client finds. If traffic is
// uneven and the brokers have no rates yet, it measures for a second.
func (k Client) Diagnose(ctx context.Context, h *health.Report, a Activity) []Finding {
	if len(a) > 1 && !a.Measured() && slices.ContainsFunc(a.Brokers(), func(id int32) bool { return !a.dominantSince(id).IsZero() }) {
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
			a = k.activityOf(ctx, a.Brokers(), DiagnosisQuery())
		}
	}
	warnings := slices.Concat(h.Warnings, a.leaderSkew())
	if len(a.BlockedTopics()) > 0 {
		warnings = k.withOldestTransaction(ctx, warnings)
	}
	all := []Finding{}
	for _, p := range h.Problems {
		all = append(all, a.finding(p, health.Error))
	}
	for _, p := range warnings {
		all = append(all, a.finding(p, health.Warning))
	}
	return all
}

func (a Activity) finding(p health.Problem, severity health.Severity) Finding {
	f := Finding{
		Kind: p.Kind, Warning: severity == health.Warning, Severity: severity, Subject: p.Subject, Examples: p.Examples,
		Message: DescribeProblem(p), Since: a.since(p), Why: p.Cause, Action: p.Action,
	}
	if all := a.spreadSince(p.Kind); all.After(f.Since) {
		if !health.UnderMinISR.Is(p) { // its earlier time is that of a lesser problem
			f.SomeSince = f.Since
		}
		f.Since = all
	}
	return f
}

// spreadSince returns since when all partitions with a kind of problem have had it, or zero if no broker reports that.
// The earliest report counts, since a broker knows nothing from before its start.
func (a Activity) spreadSince(kind string) (since time.Time) {
	for _, r := range a {
		if ms := r.Spread[kind]; ms > 0 && (since.IsZero() || ms < since.UnixMilli()) {
			since = time.UnixMilli(ms).UTC()
		}
	}
	return since
}

// since returns when a problem began, from the brokers' histories unless its feature knows. It is zero if unknown.
func (a Activity) since(p health.Problem) time.Time {
	if health.DiskFilling.Is(p) && p.Subject.Broker != nil {
		return a.fillingSince(*p.Subject.Broker)
	}
	since, key := p.Since, health.FaultKey(p.Kind, p.Subject)
	for _, r := range a {
		if ms := r.Faults[key]; ms > 0 && (since.IsZero() || ms < since.UnixMilli()) {
			since = time.UnixMilli(ms).UTC()
		}
	}
	return since
}

func (a Activity) fillingSince(id int32) (since time.Time) {
	if a[id] == nil {
		return since
	}
	for _, s := range slices.Backward(a[id].Samples) {
		if DiskPercent(&s) < health.FillingPercent {
			break
		}
		since = time.UnixMilli(s.At).UTC()
	}
	return since
}

// Leadership is skewed if one broker receives skewShare of at least skewRate bytes per second, in at least skewPartitions.
const skewShare, skewRate, skewPartitions = 0.9, 3000, 3

// dominantSince returns since when a broker has received nearly all produced bytes, or zero if it does not now.
func (a Activity) dominantSince(id int32) (since time.Time) {
	samples := a[id].Samples
	for i := len(samples) - 1; i > 0; i-- {
		from, to := samples[i-1].At, samples[i].At
		var own, all traffic
		own.add(samples, from, to)
		for _, r := range a {
			all.add(r.Samples, from, to)
		}
		if own.produced <= 0 || own.produced < skewShare*all.produced {
			break
		}
		since = time.UnixMilli(from).UTC()
	}
	return since
}

func (a Activity) leaderSkew() (found []health.Problem) {
	var all adminapi.ActivityLoad
	for _, r := range a {
		if r.Total != nil {
			all.Add(*r.Total)
		}
	}
	for id, r := range a {
		own := r.Total
		if len(a) < 2 || own == nil || own.Busy < skewPartitions || own.Produced < max(skewRate, skewShare*all.Produced) {
			continue
		}
		cause := fmt.Sprintf("producers write to leaders, so it receives %.0f%% of the cluster's %s/s, and limits the throughput",
			100*own.Produced/all.Produced, human.Bytes(int64(all.Produced)))
		p := health.LeaderSkew.Because(health.OnBroker(id), fmt.Sprintf("broker %d leads %d of %d busy partitions", id, own.Busy, all.Busy), cause)
		p.Since = a.dominantSince(id)
		found = append(found, p)
	}
	return found
}

// withOldestTransaction adds the oldest long transaction that the client may describe, with its partitions and its timeout. That
// replaces the coordinator's warning, which lacks them.
func (k Client) withOldestTransaction(ctx context.Context, warnings []health.Problem) []health.Problem {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	open, _ := k.ListTransactions(ctx, nil, []string{"Ongoing"})
	open = slices.DeleteFunc(open, func(t Transaction) bool {
		return t.OpenSeconds == nil || *t.OpenSeconds < health.LongTransactionAge.Seconds()
	})
	if len(open) == 0 {
		return warnings
	}
	t := slices.MinFunc(open, func(a, b Transaction) int { return a.Started.Compare(*b.Started) })
	p := health.OfLongTransaction(t.ID, *t.Started, time.Duration(*t.OpenSeconds*float64(time.Second)))
	p.Cause += " in " + human.Partitions(t.Partitions) + "; " + t.Outlook()
	others := slices.DeleteFunc(warnings, func(w health.Problem) bool { return health.LongTransaction.Is(w) && w.Subject.Transaction == t.ID })
	return append(others, p)
}
