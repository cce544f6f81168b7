package trial

import (
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

const (
	reachedRouted      = "(routes) section downloaded"
	reachedRouteChange = "(routes) partition moved to another route"
)

// RoutesPlan replicates topics through a bucket of their own.
type RoutesPlan struct {
	// Routes are the values of replication.route among which topics are spread.
	Routes []string
	// Linger, Timeout, ObjectBytes and PutCost are the broker configs.
	Linger, Timeout      time.Duration
	ObjectBytes, PutCost int
	// Faults is the probability that a request to the bucket fails, is late, or returns wrong bytes. Outages is how often
	// the bucket stops responding.
	Faults  float64 `json:",omitempty"`
	Outages int     `json:",omitempty"`
	// Changes is how often a topic's route is changed under load.
	Changes int `json:",omitempty"`
}

func addRoutes(d *sim.Draws, p *Plan) {
	p.Routes = &RoutesPlan{
		Routes: sim.Pick(d, []string{"mixed"}, []string{"bucket"}, []string{"mixed", "bucket"}, []string{"bucket", "link", "mixed"}),
		Linger: time.Duration(d.Between(10, 60)) * time.Millisecond, Timeout: time.Duration(d.Between(150, 400)) * time.Millisecond,
		ObjectBytes: sim.Pick(d, 1<<10, 16<<10, 256<<10), PutCost: sim.Pick(d, 1, 1, 256),
		Faults: sim.Pick(d, 0, 0.01, 0.05, 0.2), Outages: sim.Pick(d, 0, 0, 1, 3), Changes: sim.Pick(d, 0, 2, 6),
	}
}

func validateRoutes(p *Plan) error {
	if p.Routes != nil && (len(p.Routes.Routes) == 0 || p.Routes.Linger <= 0 || p.Routes.Timeout <= 0) {
		return errors.New("the plan's Routes need Routes, Linger and Timeout")
	}
	return nil
}

func lessRoutes(p *Plan) []*Plan {
	if p.Routes == nil {
		return nil
	}
	steps := []func(*Plan){func(c *Plan) { c.Routes = nil }}
	if p.Routes.Faults > 0 || p.Routes.Outages > 0 {
		steps = append(steps, func(c *Plan) { c.Routes.Faults, c.Routes.Outages = 0, 0 })
	}
	if p.Routes.Changes > 0 {
		steps = append(steps, func(c *Plan) { c.Routes.Changes = 0 })
	}
	var smaller []*Plan
	for _, step := range steps {
		smaller = append(smaller, without(p, 1, func(c *Plan, _, _ int) { step(c) })...)
	}
	return smaller
}

func describeRoutes(p *Plan) []string {
	if p.Routes == nil {
		return nil
	}
	return []string{fmt.Sprintf("topics have replication.route %v; %.0f%% of the bucket's requests fail, and it has %s",
		p.Routes.Routes, 100*p.Routes.Faults, plural(p.Routes.Outages, "outage"))}
}

// replicationRoutes is the workload of a RoutesPlan. The other workloads check the routed topics as they do any others
// (Z1). routes_check.go has what only this one checks.
type replicationRoutes struct {
	noHooks
	t     *trial
	plan  *RoutesPlan
	store *routeStore
}

func newReplicationRoutes(t *trial) workload {
	if t.plan.Routes == nil {
		return nil
	}
	return &replicationRoutes{t: t, plan: t.plan.Routes, store: newRouteStore(t)}
}

func (w *replicationRoutes) configure(b *broker, c *node.Config) {
	c.RouteBucket = routeBucket{w.store.clientFor(b), w.store}
	c.FixedRoutes = !w.limitsRoutes()
	maps.Copy(c.Properties, map[string]string{
		config.RouteURL: "s3://routes", config.RouteLinger: fmt.Sprint(w.plan.Linger.Milliseconds()),
		config.RouteTimeout:     fmt.Sprint(w.plan.Timeout.Milliseconds()),
		config.RouteObjectBytes: fmt.Sprint(w.plan.ObjectBytes), config.RoutePutCost: fmt.Sprint(w.plan.PutCost),
	})
}

// routeConfig returns the config that gives a new topic its route, or nothing.
func (t *trial) routeConfig(topic string) []string {
	if t.plan.Routes == nil {
		return nil
	}
	routes := t.plan.Routes.Routes
	return []string{config.Route, routes[crc32.ChecksumIEEE([]byte(topic))%uint32(len(routes))]}
}

func (w *replicationRoutes) start() {
	t, d := w.t, w.t.world.Draws("routes/outages")
	t.spawn("route changes", w.changeRoutes)
	t.spawn("route bucket outages", func() {
		for left := w.plan.Outages; !t.stop; t.host.Clock.Sleep(200 * time.Millisecond) {
			if left > 0 && d.Chance(0.1) {
				left--
				t.world.Struck("bucket: outage")
				w.store.downUntil = t.world.Now() + time.Duration(d.Skewed(100, 8000))*time.Millisecond
			}
		}
		w.store.faulty, w.store.downUntil = false, math.MaxInt64
	})
}

// changeRoutes gives topics other routes during the load. It does not matter whether a request takes effect.
func (w *replicationRoutes) changeRoutes() {
	t, d := w.t, w.t.world.Draws("routes/changes")
	c := (&site{t: t, name: "routes"}).client("operator")
	defer c.Close()
	for i := range w.plan.Changes {
		due := t.plan.Target * i / w.plan.Changes
		if !t.waitDuringLoad(time.Hour, func() bool { return t.oracle.acked >= due }) {
			return
		}
		topic, route := sim.Pick(d, t.topics...).plan.Name, sim.Pick(d, "link", "mixed", "bucket")
		err := alterConfigs(c, catalog.ResourceTopic, topic, config.Route, route)
		t.world.Note("routes: set %s of %s: %v", route, topic, err)
	}
}

func (w *replicationRoutes) at(p phase) bool {
	if p != phaseRestarted {
		return true
	}
	kind := procedureKind{name: "replication routes", check: checks.Z3, run: w.checkRoute}
	return (&procedure{t: w.t, kind: kind, plan: &ProcedurePlan{}}).execute()
}

func (w *replicationRoutes) coverage(counts map[string]int) {
	if w.store.downloads > 0 {
		counts[reachedRouted] += w.store.downloads
	}
	if w.t.finalMetadata == nil {
		return
	}
	for _, r := range w.t.finalMetadata.Reasons.All {
		if r.Text == catalog.RouteReason {
			counts[reachedRouteChange] += len(r.Moved)
		}
	}
}
