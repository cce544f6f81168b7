package admin

import (
	"context"
	"maps"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
)

// Activity has the reports of the brokers that responded, by broker.
type Activity map[int32]*adminapi.ActivityReport

// activityTimeout limits the wait for a broker that hangs.
const activityTimeout = 6 * time.Second

// Activity asks all live brokers what they are doing. Brokers that do not respond, or do not know the query, are omitted.
func (k Client) Activity(ctx context.Context, q adminapi.ActivityQuery) Activity {
	ctx, cancel := context.WithTimeout(ctx, activityTimeout)
	defer cancel()
	ids, err := k.brokerIDs(ctx)
	if err != nil {
		return Activity{}
	}
	return k.activityOf(ctx, ids, q)
}

// DiagnosisActivity returns the activity that Diagnose needs. It does not ask brokers that are known to be down.
func (k Client) DiagnosisActivity(ctx context.Context, h *health.Report) Activity {
	ctx, cancel := context.WithTimeout(ctx, activityTimeout/2)
	defer cancel()
	var ids []int32
	for _, b := range h.Brokers {
		if b.Up {
			ids = append(ids, b.Broker)
		}
	}
	return k.activityOf(ctx, ids, DiagnosisQuery())
}

func (k Client) activityOf(ctx context.Context, ids []int32, q adminapi.ActivityQuery) Activity {
	all := Activity{}
	for id, r := range askEach(ctx, ids, func(ctx context.Context, id int32) (*adminapi.ActivityReport, error) {
		return adminapi.InvokeActivity(k.transport(ctx, id), &q)
	}) {
		if r.err == nil {
			all[id] = r.value
		}
	}
	return all
}

// Brokers returns the brokers that responded, sorted.
func (a Activity) Brokers() []int32 { return slices.Sorted(maps.Keys(a)) }

// Measured reports whether all brokers had rates. They do from the second query on, if that comes a second after the first.
func (a Activity) Measured() bool {
	return len(a) > 0 && !slices.ContainsFunc(a.Brokers(), func(id int32) bool { return !a[id].Measured })
}

// Topic returns the load of a topic over all brokers.
func (a Activity) Topic(name string) (sum adminapi.ActivityLoad) {
	for _, r := range a {
		sum.Add(r.Topics[name])
	}
	return sum
}

// GroupLag is a group's lag in records, and the age in seconds of the oldest of them.
type GroupLag struct {
	Group   string  `json:"group"`
	Records int64   `json:"records"`
	Seconds float64 `json:"seconds"`
	// Incomplete is set if the lag of some partitions is unknown, and so is not included.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Lag returns the lag of the groups that have any or may have, by group.
func (a Activity) Lag() map[string]GroupLag {
	all := map[string]GroupLag{}
	for _, r := range a {
		for _, g := range r.Lag {
			all[g.Group] = GroupLag(g)
		}
	}
	return all
}

// LagComplete reports whether the groups of a coordinator that Lag omits are known to have no lag.
func (a Activity) LagComplete(coordinator int32) bool {
	r := a[coordinator]
	return r != nil && !r.LagIncomplete
}

// BlockedTopics returns topics in which an open transaction holds read_committed consumers back.
func (a Activity) BlockedTopics() []string {
	var all []string
	for _, r := range a {
		all = append(all, r.Unstable...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
