package node

import (
	"fmt"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/balance"
	"millrace/node/internal/core"
	"millrace/node/internal/reassignment"
	"millrace/node/internal/security"
	"millrace/node/store"
)

// Condition is a readiness check, or information that is reported with them.
type Condition struct {
	// Name identifies the condition; Met is set if it holds.
	Name string `json:"name"`
	Met  bool   `json:"met"`
	// Message describes the current state.
	Message string `json:"message"`
	// Told marks an informational condition, which does not affect readiness.
	Told bool `json:"told,omitempty"`
	// Kind and Action are those of the problem that a cluster's Health has for the same state, if the condition is not met.
	Kind   string `json:"kind,omitempty"`
	Action string `json:"action,omitempty"`
}

// fail marks the condition as not met, because of a problem of a broker.
func (c *Condition) fail(k *health.Kind, broker int32, message string) {
	c.Met, c.Message, c.Kind, c.Action = false, message, k.Name, k.ActionFor(health.OnBroker(broker))
}

// String formats the condition as a line of text.
func (c Condition) String() string {
	mark := "ok "
	switch {
	case !c.Met && c.Told:
		mark = "-- "
	case !c.Met:
		mark = "NO "
	}
	line := fmt.Sprintf("%s %s: %s", mark, c.label(), c.Message)
	if c.Action != "" {
		line += " (what to do: " + c.Action + ")"
	}
	return line
}

// label is the condition's name in text. Name itself is part of the JSON, and cannot change.
func (c Condition) label() string {
	switch c.Name {
	case "staying":
		return "running"
	case "catalog":
		return "controller quorum"
	case "whole":
		return "replicas"
	case "room":
		return "disk space"
	}
	return c.Name
}

// ReadyBy reports whether all conditions that affect readiness are met.
func ReadyBy(conditions []Condition) bool {
	for _, c := range conditions {
		if !c.Met && !c.Told {
			return false
		}
	}
	return true
}

// readiness decides whether the broker should receive clients.
type readiness struct {
	settings *core.Settings
	set      *store.Set
	// caughtUp is nonzero once the broker has caught up with the leaders of all its partitions.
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

// Disk returns a broker's verdict on its disk. It never blocks, and also works during a shutdown.
//
//go:noinline
func Disk(b *Broker) store.DiskCondition { return partsOf(b).core.Store.Disk().Condition }

// Ready reports whether the broker should receive clients.
func (b *Broker) Ready() bool { return ReadyBy(b.Conditions()) }

// Conditions returns the readiness checks. A broker is ready when
//
//   - its data directory has neither failed nor stalled, and it is not stopping,
//   - it knows the controller, and is not fenced,
//   - at some point since its start, all its assigned replicas and its quorum vote were in sync,
//   - it has not fallen behind a leader since, and none of its replicas has lost its log or is from another history.
//
// While all brokers are ready, one may therefore stop. Failures of other brokers do not make this one unready as long as there is
// a controller, and neither does a full disk, since reads continue. Both are reported.
func (b *Broker) Conditions() []Condition {
	return append(partsOf(b).readiness.conditions(), certificateConditions(&partsOf(b).core.Config, partsOf(b).core.Host.Clock.Wall())...)
}

func (r *readiness) conditions() []Condition {
	standing, id := r.set.Readiness(), r.settings.Config.NodeID
	err, failed := r.set.Failed().Try()
	list := []Condition{
		{Name: "healthy", Met: !failed, Message: "the data directory can be written"},
		{Name: "staying", Met: !standing.Leaving, Message: "the node is not about to stop"},
		{Name: "catalog", Met: standing.Controller >= 0, Message: fmt.Sprintf("led by node %d", standing.Controller)},
		{Name: "member", Met: !standing.Fenced, Message: "the node is not fenced"},
	}
	disk := r.set.Disk()
	if disk.Stalled {
		list[0].fail(health.DiskStalled, id, "the disk is stalled: "+disk.Detail)
	}
	if failed {
		list[0] = Condition{Name: "healthy", Message: err.Error()}
	}
	if standing.Leaving {
		list[1].fail(health.BrokerStopping, id, "the node is about to stop")
	}
	if standing.Controller < 0 {
		list[2].fail(health.MetadataQuorum, id, "no controller is reachable: a majority of the nodes must be running"+r.silentPeers())
	}
	if wait := r.set.FollowWait(); wait != "" && standing.Controller < 0 {
		list[2].Message = wait
	}
	if standing.Fenced {
		list[3].Message = "the node is fenced"
	}
	if disk.Withdrawn {
		cause := health.MetadataStale
		if disk.Stalled {
			cause = health.DiskStalled
		}
		list[3].fail(cause, id, "the node refuses clients until its disk responds and its metadata is current")
	}
	if disk.Slow {
		latency := Condition{Name: "disk latency", Told: true}
		latency.fail(health.DiskSlow, id, "the disk is slow: "+disk.Detail)
		list = append(list, latency)
	}
	retired := Condition{Name: "whole", Met: standing.Retired == 0, Told: standing.Retired == 0, Message: "no replica here has lost its log"}
	if standing.Retired > 0 {
		retired.fail(health.ReplicaRetired, id, fmt.Sprintf("%d shards have lost their log here, and are only on the other nodes", standing.Retired))
	}
	if standing.Diverged > 0 {
		retired.Told = false
		retired.fail(health.ReplicaDiverged, id, fmt.Sprintf("the replicas of %d shards here are from another history", standing.Diverged))
	}
	room := Condition{Name: "room", Met: true, Told: true, Message: "the disk has free space"}
	if !r.set.Space().Produce {
		room.fail(health.DiskFull, id, "the disk is nearly full: produces are refused")
	}
	if dir := r.set.DirWithoutInodes(); dir != "" {
		room.fail(health.InodesFull, id, "a volume is nearly out of inodes ("+dir+"): produces are refused")
	}
	if dir := r.set.FullWALDir(); dir != "" {
		room.fail(health.WALFull, id, "the WAL volume is nearly full ("+dir+"): produces are refused")
	}
	return append(list, r.caughtUpCondition(standing), retired, room)
}

// caughtUpCondition compares the local replicas with the catalog's assignment. The running shards are not enough: a broker with
// an empty disk has none.
func (r *readiness) caughtUpCondition(standing store.Readiness) Condition {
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
		c.Message += "; the node is not yet a voter of the controller quorum"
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
	n := balance.Awaited(image, r.settings.Config.NodeID, r.settings.Layers(image).Bool(adminapi.BalanceConfig))
	if n == 0 {
		return 0
	}
	if usage, err := r.set.DiskUsage(); err == nil && !balance.HasRoom(usage.Total, usage.Free) {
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

// silentPeers lists the unreachable peers, as the suffix of a message.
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
	return "; unreachable: " + strings.Join(silent, ", ")
}

// hasCaughtUp latches the first time that the broker has caught up.
func (r *readiness) hasCaughtUp(now bool) bool {
	if now && r.caughtUp.Load() == 0 {
		r.caughtUp.Add(1)
	}
	return r.caughtUp.Load() > 0
}

// certificateConditions report the expiry of certificates. They do not affect readiness: clients reject an expired certificate
// themselves.
func certificateConditions(c *Config, now time.Time) []Condition {
	var list []Condition
	security.EachCertificate(c, func(listener string, end time.Time) {
		text, expiring := security.DescribeCertificate(listener, end, now)
		condition := Condition{Name: "certificate", Met: true, Told: true, Message: text}
		if expiring {
			condition.fail(health.CertificateExpiring, c.NodeID, text)
		}
		list = append(list, condition)
	})
	return list
}
