package diskhealth

import (
	"time"

	"millrace/internal/storage/diskwatch"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/partition"
)

// Node is the broker whose disk is monitored. Without Parts.Peers, only Alone is called.
type Node interface {
	Alone() bool
	Catalog() *catalog.Image
	Controller() int32
	// Registered reports whether the image lists this start of the broker.
	Registered(*catalog.Image) bool
	// PeerWorks reports whether a peer is connected, and neither stalled nor shutting down.
	PeerWorks(node int32) bool
	// Broadcast sends a report to all linked peers.
	Broadcast(report []byte)
	// SetImpaired announces whether the broker is stalled or withdrawn.
	SetImpaired(bool)
	// Demoted includes a demotion by an operator.
	Demoted() bool
	TransferLeaderships()
}

// Options are those of store.Options. TransferRetry is the interval between two calls of TransferLeaderships.
type Options struct {
	DataDir                     string
	StallTimeout, TransferRetry time.Duration
	Blocked                     func(reason string)
	Withdrawn                   func()
}

// Parts exist once the shards have started. Peers is nil on a single node that accepts no joins.
type Parts struct {
	Partitions *partition.Shared
	Metadata   *shard.Shard
	Peers      *host.Snapshot[Reports]
}

// Observe starts a monitor, and returns h with the disks that it observes.
func Observe(h host.Host, tasks *background.Tasks, node Node, o Options) (*Monitor, host.Host) {
	newProbe := func(disk host.Disk, name, dir string) *probe {
		tracker, w := diskwatch.NewTracker(h.Clock), h.Tasks.NewWaiter()
		return &probe{host: h, tasks: tasks, disk: disk, tracker: tracker, name: name, dir: dir, waiter: w}
	}
	m := &Monitor{
		host: h, tasks: tasks, node: node, o: o, probe: newProbe(h.Disk, datadir.ProbeName, o.DataDir),
		state:  host.NewSnapshot(h.Tasks, &State{}),
		closed: host.NewFuture[struct{}](h.Tasks), recovered: host.NewFuture[struct{}](h.Tasks),
	}
	m.withdrawal.monitor = m
	tracker := m.probe.tracker
	h.Disk = diskwatch.Wrap(h.Disk, tracker)
	if h.WAL != nil {
		observed := *h.WAL
		if observed.OwnVolume {
			dir := datadir.DescribeWALDir(o.DataDir, observed.Path)
			m.walProbe = newProbe(observed.Disk, host.WALName+"/"+datadir.ProbeName, dir)
			tracker = m.walProbe.tracker
		}
		observed.Disk = diskwatch.Wrap(observed.Disk, tracker)
		h.WAL = &observed
	}
	h.Tasks.Go("disk-monitor", m.run)
	return m, h
}

// Start begins to probe and judge the disks. Until then, the monitor only reports stalls to Options.Blocked.
func (m *Monitor) Start(parts Parts) {
	m.parts = parts
	m.recovered.Set(struct{}{})
	for _, p := range m.probes() {
		m.tasks.StartWith("disk-probe", p.waiter, p.run)
	}
}

// Started is set by Start.
func (m *Monitor) Started() *host.Future[struct{}] { return m.recovered }

// Close ends the monitor's task.
func (m *Monitor) Close() { m.closed.Set(struct{}{}) }

// State returns the last verdict. It neither accesses the disk nor yields.
func (m *Monitor) State() *State { return m.state.Peek() }

// Tracker returns the tracker of the data volume's operations.
func (m *Monitor) Tracker() *diskwatch.Tracker { return m.probe.tracker }
