package node

import (
	"fmt"
	"strings"
	"time"

	"millrace/node/balance"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/reassignment"
	"millrace/node/internal/security"
	"millrace/node/store"
)

// Condition is something that readiness depends on, or that is told beside it.
type Condition struct {
	// Name is a word; Met says that all is well.
	Name string `json:"name"`
	Met  bool   `json:"met"`
	// Message says how it is.
	Message string `json:"message"`
	// Told says that readiness does not depend on it.
	Told bool `json:"told,omitempty"`
}

// String is a line for people.
func (c Condition) String() string {
	mark := "ok "
	switch {
	case !c.Met && c.Told:
		mark = "-- "
	case !c.Met:
		mark = "NO "
	}
	return fmt.Sprintf("%s %s: %s", mark, c.Name, c.Message)
}

// ReadyBy says whether conditions add up to readiness.
func ReadyBy(conditions []Condition) bool {
	for _, c := range conditions {
		if !c.Met && !c.Told {
			return false
		}
	}
	return true
}

// readiness is what decides whether clients should be sent here.
type readiness struct {
	settings *core.Settings
	set      *store.Set
	// caughtUp is not zero once the node has had all that the leaders of its partitions had.
	caughtUp *host.Counter
	host     host.Host
	// lagging is when a probe first saw the node out of sync with a leader.
	lagging *host.Snapshot[lag]
}

// lag is a period in which a node is out of sync.
type lag struct {
	active bool
	since  host.Instant
}

// lagGrace is how long a node that had caught up may be out of sync and stay ready: every election empties the ISR for a moment.
const lagGrace = 3 * time.Second

func newReadiness(b *core.Broker) *readiness {
	return &readiness{
		settings: b.Settings, set: b.Store, host: b.Host, caughtUp: host.NewCounter(b.Host.Tasks), lagging: host.NewSnapshot(b.Host.Tasks, &lag{}),
	}
}

// Ready reports that clients should be sent here.
func (b *Broker) Ready() bool { return ReadyBy(b.Conditions()) }

// Conditions are what readiness depends on. A node is ready when
//
//   - its data directory has not failed, and it is not about to stop,
//   - it knows who leads the catalog, and is not fenced,
//   - it has once since its start had every replica and the vote that the cluster expects of it, all in sync,
//   - it has not fallen behind a leader since, and none of its replicas has lost its log.
//
// So while all nodes are ready, one may stop. The failure of other nodes does not make this one unready as long as the catalog
// has a leader, and neither does a full disk, since reads go on. Both are reported.
func (b *Broker) Conditions() []Condition {
	return append(b.readiness.conditions(), certificateConditions(b.core.Config.Listeners, b.core.Host.Clock.Wall())...)
}

func (r *readiness) conditions() []Condition {
	standing, space := r.set.Standing(), r.set.Space()
	err, failed := r.set.Failed().Try()
	list := []Condition{
		{Name: "healthy", Met: !failed, Message: "the data directory can be written"},
		{Name: "staying", Met: !standing.Leaving, Message: "the node is not about to stop"},
		{Name: "catalog", Met: standing.Controller >= 0, Message: fmt.Sprintf("led by node %d", standing.Controller)},
		{Name: "member", Met: !standing.Fenced, Message: "the cluster counts on this node"},
	}
	if failed {
		list[0].Message = err.Error()
	}
	if standing.Leaving {
		list[1].Message = "the node is about to stop"
	}
	if standing.Controller < 0 {
		list[2].Message = "no leader can be heard: a majority of the nodes must be running" + r.silentPeers()
	}
	if standing.Fenced {
		list[3].Message = "the cluster takes this node for dead"
	}
	retired := Condition{Name: "whole", Met: standing.Retired == 0, Told: standing.Retired == 0, Message: "no replica here has lost its log"}
	if standing.Retired > 0 {
		retired.Message = fmt.Sprintf("%d shards have lost their log here, and are only on the other nodes", standing.Retired)
	}
	room := Condition{Name: "room", Met: space.Produce, Told: true, Message: "the disk has room"}
	if !space.Produce {
		room.Message = "the disk is nearly full: produces are refused"
	}
	return append(list, r.caughtUpCondition(standing), retired, room)
}

// caughtUpCondition compares what the node holds with what the catalog expects of it. The shards that run here do not show that:
// a node with an empty disk runs none.
func (r *readiness) caughtUpCondition(standing store.Standing) Condition {
	image := r.set.Catalog()
	backlog := r.set.Backlog(image)
	missing := backlog.Partitions + r.awaitedReplicas(image)
	c := Condition{
		Name: "caught up", Met: standing.Behind == 0 && missing == 0 && !backlog.Vote,
		Message: fmt.Sprintf("%d of %d shards in sync", standing.Shards-standing.Behind-standing.Retired, standing.Shards),
	}
	if missing > 0 {
		c.Message += fmt.Sprintf("; %d partitions are still being replicated", missing)
	}
	if backlog.Vote {
		c.Message += "; the node is not yet a voter of the metadata quorum"
	}
	lagging := r.lagsForLong(standing.Lagging > 0)
	c.Told = r.hasCaughtUp(c.Met) && !lagging
	return c
}

// awaitedReplicas counts the partitions that have too few replicas and can get one on this node.
func (r *readiness) awaitedReplicas(image *catalog.Image) int {
	if !reassignment.Balances(image) {
		return 0
	}
	n := balance.Awaited(image, r.settings.Config.NodeID, r.settings.Layers(image).Bool(BalanceConfig))
	if n == 0 {
		return 0
	}
	if usage, err := r.host.Disk.Usage(); err == nil && !balance.HasRoom(usage.Total, usage.Free) {
		return 0
	}
	return n
}

// lagsForLong reports whether all probes for lagGrace have seen the node out of sync.
func (r *readiness) lagsForLong(lagging bool) bool {
	was, now := r.lagging.Load(), r.host.Clock.Now()
	if was.active != lagging {
		r.lagging.Store(&lag{lagging, now})
		return false
	}
	return lagging && now.Sub(was.since) >= lagGrace
}

// silentPeers names the other nodes of which nothing is heard, behind what they are missed for.
func (r *readiness) silentPeers() string {
	var silent []string
	for _, p := range r.settings.Config.Peers {
		if p.Node != r.settings.Config.NodeID && !r.set.Alive(p.Node) {
			silent = append(silent, fmt.Sprintf("node %d (%s)", p.Node, p.Addr))
		}
	}
	if len(silent) == 0 {
		return ""
	}
	return "; nothing is heard of " + strings.Join(silent, ", ")
}

// hasCaughtUp remembers that the node has had everything since its start.
func (r *readiness) hasCaughtUp(now bool) bool {
	if now && r.caughtUp.Load() == 0 {
		r.caughtUp.Add(1)
	}
	return r.caughtUp.Load() > 0
}

// certificateWarningPeriod is how long a certificate has to be good for still, so that nobody is told.
const certificateWarningPeriod = 14 * 24 * time.Hour

// certificateConditions tell of certificates that end soon. Clients are served until then, and sent away by themselves after.
func certificateConditions(listeners []Listener, now time.Time) []Condition {
	var list []Condition
	security.EachCertificate(listeners, func(l *Listener, end time.Time) {
		list = append(list, Condition{Name: "certificate", Met: end.Sub(now) >= certificateWarningPeriod, Told: true,
			Message: fmt.Sprintf("that of the listener %s is good until %s", l.Name, end.UTC().Format(time.DateTime))})
	})
	return list
}
