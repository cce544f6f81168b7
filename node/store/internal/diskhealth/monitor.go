package diskhealth

import (
	"fmt"
	"time"

	"millrace/internal/storage/diskwatch"
	"millrace/node/host"
	"millrace/node/store/internal/background"
)

const (
	// sampleDiskEvery is how often a node with peers judges its disk, and sampleAloneEvery how often one without does.
	sampleDiskEvery  = 250 * time.Millisecond
	sampleAloneEvery = time.Second
	// reportDiskEvery is how often a node repeats its Report while no disks are being compared.
	reportDiskEvery = time.Second
	// ProbeEvery is the longest interval between two probes.
	ProbeEvery = 5 * time.Second
	// longOperation is the age of a pending operation from which all disks are probed. Peers whose latency is below it
	// count as fast.
	longOperation = 500 * time.Millisecond
	// schedulingFactor times the delay of the monitor's own timer is deducted from a latency: a process that lacks CPU
	// also notices late that a write has completed.
	schedulingFactor = 4
)

// State is the state of the local disk at the last sample. It is immutable.
type State struct {
	Condition
	// The ages of the oldest pending operations: writes, reads, and all others, such as syncs.
	OldestWrite, OldestRead, OldestOther time.Duration
	// UsageHangs is set while a query of the free space is pending. PeersSlow is shard.Options.PeersSlow.
	UsageHangs, PeersSlow bool
	// Latency is what the peers compare their disks with.
	Latency time.Duration
	// Written counts the bytes written since the start. Of two volumes, each sample counts the busier one.
	Written int64
	// Data and WAL describe each volume.
	Data, WAL VolumeActivity
}

// VolumeActivity describes the pending operations of one volume.
type VolumeActivity struct {
	// Oldest is the age of the oldest one. Stalled is set if one hangs.
	Oldest  time.Duration
	Stalled bool
}

// Monitor judges the local disk, and acts on the verdict. Its task never accesses the disk.
type Monitor struct {
	host  host.Host
	tasks *background.Tasks
	o     Options
	node  Node
	parts Parts
	probe *probe
	// walProbe has the tracker of the WAL's volume. It is nil unless the WAL has its own.
	walProbe *probe
	state    *host.Snapshot[State]
	// closed is set when the data directory has been closed. The monitor runs until then, since a shutdown can hang too.
	closed *host.Future[struct{}]
	// recovered is set when the shards have started. Until then the monitor must not access node and parts.
	recovered *host.Future[struct{}]

	// Only the monitor's task may access the remaining fields.
	// measured are the latencies that peers compare themselves with. latencies excludes scheduling delays.
	measured, latencies latencyHistory
	// slowest is diskSample.slowest of the newest latency.
	slowest string
	// rate is the moving average of the bytes written per second.
	rate       int64
	demotion   demotion
	readers    readLoad
	withdrawal withdrawal
	// sinceProbe is the time since a probe was last requested.
	sinceProbe           time.Duration
	reported, handedOver host.Instant
}

// probes returns the probe of each volume, the data volume's first.
func (m *Monitor) probes() []*probe {
	if m.walProbe == nil {
		return []*probe{m.probe}
	}
	return []*probe{m.probe, m.walProbe}
}

// diskSample is a sample of all volumes.
type diskSample struct {
	// Sample has the oldest operations and the sums of all volumes, and the latency that clients notice.
	diskwatch.Sample
	// volumes are in the order of probes. Progress on one says nothing about an operation that hangs on the other.
	volumes []diskwatch.Sample
	// slowest is the directory on the volume that the latency comes from.
	slowest string
}

func (m *Monitor) sample(interval time.Duration) diskSample {
	data := m.probe.tracker.Sample(interval)
	all := diskSample{Sample: data, volumes: []diskwatch.Sample{data}, slowest: m.probe.dir}
	if m.walProbe == nil {
		return all
	}
	log := m.walProbe.tracker.Sample(interval)
	all.volumes = append(all.volumes, log)
	// No acknowledgement waits for a write to the data volume until its queue fills.
	if memory := m.parts.Partitions.Memory(); memory.Queued < memory.QueuedLimit/2 && (data.Latency > 0 || log.Latency > 0) {
		all.Latency = data.TestRead
	}
	if log.Latency >= all.Latency {
		all.Latency, all.slowest = log.Latency, m.walProbe.dir
	}
	all.Written, all.Reading = max(data.Written, log.Written), data.Reading+log.Reading
	for class, op := range log.Oldest {
		if op.Age > all.Oldest[class].Age {
			all.Oldest[class] = op
		}
	}
	return all
}

func (m *Monitor) run() {
	clock, w := m.host.Clock, m.host.Tasks.NewWaiter()
	m.closed.Watch(w)
	if !m.watchRecovery(w) {
		return
	}
	for {
		interval := sampleDiskEvery
		if m.node.Alone() {
			interval = sampleAloneEvery
		}
		due := clock.Now().Add(interval)
		w.WaitUntil(due)
		if _, closed := m.closed.Try(); closed {
			return
		}
		if now := clock.Now(); now >= due {
			m.check(now, interval, now.Sub(due))
		}
	}
}

// watchRecovery reports stalls to Options.Blocked until the directory is recovered. It returns false if that fails.
func (m *Monitor) watchRecovery(w host.Waiter) bool {
	m.recovered.Watch(w)
	o, reported := &m.o, ""
	for {
		w.WaitUntil(m.host.Clock.Now().Add(sampleAloneEvery))
		if _, closed := m.closed.Try(); closed {
			return false
		}
		_, recovered := m.recovered.Try()
		reason := ""
		for _, volume := range m.probes() {
			sample := volume.tracker.Sample(sampleAloneEvery)
			for _, op := range sample.Oldest { // of any class: no probe runs yet that could tell a long sync from a hung one
				if op.Age >= o.StallTimeout && !recovered {
					reason = "the disk is stalled or saturated: " + describeStall(volume.dir, op)
				}
			}
		}
		if reason != reported && o.Blocked != nil {
			reported = reason
			o.Blocked(reason)
		}
		if recovered {
			return true
		}
	}
}

func describeStall(dir string, op diskwatch.Pending) string {
	return fmt.Sprintf("%s: the %v has been pending for %v", dir, op.Operation, op.Age.Truncate(time.Second))
}

// check takes one sample. late is by how much the monitor's timer was delayed.
func (m *Monitor) check(now host.Instant, interval, late time.Duration) {
	previous, sample, peers := m.State(), m.sample(interval), m.peerDisks(now)
	if sample.Latency > 0 {
		m.measured.add(sample.Latency)
		m.slowest = sample.slowest
		m.latencies.add(max(sample.Latency-schedulingFactor*late, 0))
	}
	m.rate = (3*m.rate + sample.Written*int64(time.Second/interval)) / 4
	state := m.judge(&sample, peers, interval)
	state.Written = previous.Written + sample.Written
	if m.tasks.Stopped() {
		state.Withdrawn = previous.Withdrawn
		m.state.Store(state)
		return
	}
	if m.parts.Peers != nil {
		state.Stale, state.Withdrawn = m.withdrawal.update(state.Stalled, peers, interval)
	}
	m.state.Store(state)

	pending := max(state.OldestWrite, state.OldestRead, state.OldestOther) >= longOperation
	comparing := pending || (peers.known && Load{m.latencies[0], m.rate}.slowerThan(peers.load))
	m.sinceProbe += interval
	if comparing || peers.comparing || m.sinceProbe >= ProbeEvery {
		m.sinceProbe = 0
		for _, p := range m.probes() {
			p.waiter.Wake()
		}
	}
	changed := state.Condition != previous.Condition
	if m.parts.Peers != nil {
		if changed || comparing || peers.comparing || now.Sub(m.reported) >= reportDiskEvery {
			m.report(state, comparing, now)
		}
		m.stepAside(previous, state, now)
	}
	if changed {
		m.logChange(previous, state)
	}
}

// judge decides whether the disk is stalled or slow.
func (m *Monitor) judge(sample *diskSample, peers peerDisks, interval time.Duration) *State {
	age := func(c diskwatch.Class) time.Duration { return sample.Oldest[c].Age }
	state := &State{
		OldestWrite: max(age(diskwatch.DurableWrite), age(diskwatch.Write), age(diskwatch.Probe)),
		OldestRead:  age(diskwatch.Read),
		OldestOther: max(age(diskwatch.Metadata), age(diskwatch.Usage), age(diskwatch.Bulk)),
		UsageHangs:  age(diskwatch.Usage) > 0,
		PeersSlow:   peers.load.Latency >= longOperation || peers.load.Saturated(),
	}
	_, measured := m.measured.estimates()
	// A pending read counts, so that a peer does not take this disk for fast while the reads of both hang.
	state.Latency = max(measured, state.OldestRead)
	latency, _ := m.latencies.estimates()
	slow := peers.known && Load{latency, m.rate}.slowerThan(peers.load)
	inherited := m.readers.update(sample.Reading, interval, slow && peers.recovered && !m.demotion.active())
	// The peers' disks are no measure for this one while they hang too, or while it serves readers that slowed one of them.
	comparable := peers.known && !peers.mostHung && !inherited
	peersFast := comparable && peers.load.Latency < longOperation
	m.findStalls(state, sample, peersFast)
	stalled := state.Stalled
	m.demotion.update(comparable && slow, interval)
	if stalled && peersFast {
		m.demotion.renew()
	}
	state.Demoted = m.demotion.active()
	if !stalled && state.Demoted && m.demotion.score > slowSamples/2 {
		state.Slow = true
		_, latency = m.measured.estimates()
		state.Detail = fmt.Sprintf("%s: a write or read takes %v, and %v on the other brokers",
			m.slowest, latency.Round(time.Millisecond), peers.load.Latency.Round(10*time.Microsecond))
	}
	return state
}

// findStalls judges each volume by its own operations.
func (m *Monitor) findStalls(state *State, sample *diskSample, peersFast bool) {
	previous := m.State()
	wasStalled := [...]bool{previous.Data.Stalled, previous.WAL.Stalled}
	activities := [...]*VolumeActivity{&state.Data, &state.WAL}
	for i, volume := range m.probes() {
		for _, op := range sample.volumes[i].Oldest {
			activities[i].Oldest = max(activities[i].Oldest, op.Age)
		}
		// A stall that was declared early lasts until the operation returns, whatever the peers report meanwhile.
		op, stalled := stalledOperation(&sample.volumes[i], m.o.StallTimeout, peersFast || wasStalled[i])
		if stalled {
			activities[i].Stalled, state.Stalled, state.Detail = true, true, describeStall(volume.dir, op)
		}
	}
}

// report sends a Report to all linked peers.
func (m *Monitor) report(state *State, comparing bool, now host.Instant) {
	m.reported = now
	load := Load{state.Latency, m.rate}
	m.node.Broadcast(encodeReport(Report{state.Condition, load, comparing, m.node.Catalog().Index}))
}

// stepAside gives up the clients and the leaderships that the node should not have in its state.
func (m *Monitor) stepAside(previous, state *State, now host.Instant) {
	if impaired := state.Stalled || state.Withdrawn; impaired != (previous.Stalled || previous.Withdrawn) {
		m.node.SetImpaired(impaired)
	}
	if state.Withdrawn && m.o.Withdrawn != nil {
		m.o.Withdrawn()
	}
	if now.Sub(m.handedOver) >= m.o.TransferRetry && (state.Withdrawn || m.node.Demoted()) {
		m.handedOver = now
		m.node.TransferLeaderships()
	}
}

// logChange logs in other tasks, because the log may be on the disk that hangs.
func (m *Monitor) logChange(previous, state *State) {
	log := m.host.Log
	when := func(happened bool, write func()) {
		if happened {
			m.host.Tasks.Go("disk-state-logger", write)
		}
	}
	when(state.Stalled && !previous.Stalled, func() { log.Error("the disk is stalled", "disk", state.Detail) })
	when(previous.Stalled && !state.Stalled, func() { log.Info("the disk responds again") })
	when(state.Slow && !previous.Demoted, func() {
		log.Warn("the disk is much slower than those of the other brokers; giving up leadership", "disk", state.Detail)
	})
	when(previous.Demoted && !state.Demoted, func() { log.Info("the disk is normal again; accepting leadership") })
	when(state.Withdrawn && !previous.Withdrawn, func() {
		log.Warn("refusing clients until the disk responds and the cluster metadata is current",
			"stalled disk", state.Stalled, "stale metadata", state.Stale)
	})
	when(previous.Withdrawn && !state.Withdrawn, func() { log.Info("accepting clients again") })
}
