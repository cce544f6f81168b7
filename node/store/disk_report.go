package store

import (
	"encoding/binary"
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/store/internal/peercall"
)

// DiskCondition is a broker's verdict on its own disk and metadata.
type DiskCondition struct {
	// Stalled is set while an operation hangs, and Slow while the disk is much slower than those of the peers.
	Stalled, Slow bool
	// Stale is set while the broker's metadata stays behind that of its peers.
	Stale bool
	// Demoted is set from when the disk was slow or stalled until it has been normal for some time.
	Demoted bool
	// Withdrawn is set while the broker refuses clients, because it is stalled or stale and others can serve them.
	Withdrawn bool
	// Detail names the data directory and the evidence, if the disk is stalled or slow.
	Detail string
}

// down reports whether the peers treat the broker as if it were unreachable.
func (c DiskCondition) down() bool { return c.Withdrawn && c.Stalled }

// diskReport is what a node sends to its peers about its disk, from feature level 7 on.
type diskReport struct {
	DiskCondition
	load diskLoad
	// comparing asks the peers for current measurements.
	comparing bool
	// index is that of the sender's catalog image.
	index uint64
}

// flags lists the report's flags, the lowest bit first.
func (r *diskReport) flags() [6]*bool {
	return [...]*bool{&r.Stalled, &r.Slow, &r.Stale, &r.Demoted, &r.Withdrawn, &r.comparing}
}

func encodeDiskReport(r diskReport) []byte {
	b := []byte{peercall.Version, 0}
	for i, set := range r.flags() {
		if *set {
			b[1] |= 1 << i
		}
	}
	b = binary.AppendVarint(b, int64(r.load.latency))
	b = binary.AppendVarint(b, r.load.rate)
	b = binary.AppendUvarint(b, r.index)
	b = binary.AppendUvarint(b, uint64(len(r.Detail)))
	return append(b, r.Detail...)
}

func decodeDiskReport(b []byte) (r diskReport, err error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version {
		return r, peercall.ErrMalformed
	}
	flags := f.Byte()
	for i, set := range r.flags() {
		*set = flags&(1<<i) != 0
	}
	r.load = diskLoad{latency: time.Duration(f.Signed()), rate: f.Signed()}
	r.index, r.Detail = f.Unsigned(), string(f.Sized())
	return r, f.Done()
}

// peerDiskReport is a received diskReport.
type peerDiskReport struct {
	diskReport
	from int32
	at   host.Instant
	// hungUntil is until when the peer's disk counts as hung. That outlasts the last report of a hung operation, because
	// the disks of shared storage do not resume in the same instant.
	hungUntil host.Instant
}

// diskReports has the last report of each peer. They are not part of clusterView, whose changes wake many tasks.
type diskReports = ordered.Map[ordered.Int, *peerDiskReport]

func (r *peerDiskReport) handle(c *cluster) {
	p, alive := c.current.alive.Get(ordered.Int(r.from))
	if !alive {
		return
	}
	if previous, ok := c.disks.Peek().Get(ordered.Int(r.from)); ok {
		r.hungUntil = previous.hungUntil
	}
	if early := c.set.o.StallTimeout / earlyStallDivisor; r.load.latency >= max(early, 2*longOperation) {
		r.hungUntil = r.at.Add(early)
	}
	reports := c.disks.Peek().Set(ordered.Int(r.from), r)
	c.disks.Store(&reports)
	if p.disk == r.DiskCondition {
		return
	}
	changed := p.disk.down() != r.down()
	p.disk = r.DiskCondition
	c.current.alive = c.current.alive.Set(ordered.Int(r.from), p)
	if changed {
		c.wakeShards(r.from, p)
	}
}

// wakeShards gives the state of a connected peer to its shards. That ends their quiescence, in which they would not
// notice that the peer has stopped taking part.
func (c *cluster) wakeShards(node int32, p peerState) {
	for _, s := range c.set.shards.Load().All {
		if p.disk.down() {
			s.Suspect(node)
		} else {
			s.Heard(node)
		}
	}
}

// impairedEvent reports whether the local node is stalled or withdrawn. It is announced as a shutdown, which all feature
// levels understand.
type impairedEvent bool

func (e impairedEvent) handle(c *cluster) {
	c.impaired = bool(e)
	c.announce(c.localAnnouncements())
}

// maxReportAge is how long a peer's measurements count.
const maxReportAge = 3 * reportDiskEvery

// peerDisks summarizes the current reports of the peers.
type peerDisks struct {
	// known is set if there is any. load has the upper medians.
	known bool
	load  diskLoad
	// comparing is set if a peer asks for measurements.
	comparing bool
	// index is the highest catalog index of a peer that serves clients.
	index uint64
	// hung lists the peers whose disks hang or did a moment ago, whether or not they have declared a stall yet. mostHung
	// is set if they are the majority.
	hung     []int32
	mostHung bool
	// recovered is set if a peer is demoted, but its disk is normal now.
	recovered bool
}

func (s *Set) peerDisks(now host.Instant) (out peerDisks) {
	if s.cluster == nil {
		return out
	}
	var latencies []time.Duration
	var rates []int64
	for _, r := range s.cluster.disks.Load().All {
		if now.Sub(r.at) > maxReportAge || r.Withdrawn {
			continue
		}
		latencies, rates = append(latencies, r.load.latency), append(rates, r.load.rate)
		out.comparing = out.comparing || r.comparing
		out.index = max(out.index, r.index)
		out.recovered = out.recovered || (r.Demoted && !r.Slow && !r.Stalled)
		if now < r.hungUntil {
			out.hung = append(out.hung, r.from)
		}
	}
	out.mostHung = len(out.hung) > len(latencies)/2
	if n := len(latencies); n > 0 {
		slices.Sort(latencies)
		slices.Sort(rates)
		out.known, out.load = true, diskLoad{latencies[n/2], rates[n/2]}
	}
	return out
}

// diskOf returns a broker's last known condition, which is the zero value if it is not connected.
func (s *Set) diskOf(node int32) DiskCondition {
	if node == s.o.Node {
		return s.Disk().DiskCondition
	}
	if s.cluster == nil {
		return DiskCondition{}
	}
	p, _ := s.cluster.view.Peek().alive.Get(ordered.Int(node))
	return p.disk
}
