package diskhealth

import (
	"encoding/binary"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/host"
	"millrace/node/store/internal/peercall"
)

// Condition is a broker's verdict on its own disk and metadata.
type Condition struct {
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

// Down reports whether the peers treat the broker as if it were unreachable.
func (c Condition) Down() bool { return c.Withdrawn && c.Stalled }

// Report is what a node sends to its peers about its disk.
type Report struct {
	Condition
	Load Load
	// comparing asks the peers for current measurements.
	comparing bool
	// index is that of the sender's catalog image.
	index uint64
}

// flags lists the report's flags, the lowest bit first.
func (r *Report) flags() [6]*bool {
	return [...]*bool{&r.Stalled, &r.Slow, &r.Stale, &r.Demoted, &r.Withdrawn, &r.comparing}
}

func encodeReport(r Report) []byte {
	b := []byte{peercall.Version, 0}
	for i, set := range r.flags() {
		if *set {
			b[1] |= 1 << i
		}
	}
	b = binary.AppendVarint(b, int64(r.Load.Latency))
	b = binary.AppendVarint(b, r.Load.rate)
	b = binary.AppendUvarint(b, r.index)
	b = binary.AppendUvarint(b, uint64(len(r.Detail)))
	return append(b, r.Detail...)
}

// DecodeReport decodes the message that [Node.Broadcast] has sent.
func DecodeReport(b []byte) (r Report, err error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version {
		return r, peercall.ErrMalformed
	}
	flags := f.Byte()
	for i, set := range r.flags() {
		*set = flags&(1<<i) != 0
	}
	r.Load = Load{Latency: time.Duration(f.Signed()), rate: f.Signed()}
	r.index, r.Detail = f.Unsigned(), string(f.Sized())
	return r, f.Done()
}

// PeerReport is a received Report.
type PeerReport struct {
	Report
	From int32
	At   host.Instant
	// hungUntil is until when the peer's disk counts as hung. That outlasts the last report of a hung operation, because
	// the disks of shared storage do not resume in the same instant.
	hungUntil host.Instant
}

// Reports has the last report of each peer. They are not part of the cluster view, whose changes wake many tasks.
type Reports = ordered.Map[ordered.Int, *PeerReport]

// AddTo makes r the last report of its peer. Only the writer of all may call it.
func (r *PeerReport) AddTo(all *host.Snapshot[Reports], stallTimeout time.Duration) {
	if previous, ok := all.Peek().Get(ordered.Int(r.From)); ok {
		r.hungUntil = previous.hungUntil
	}
	if early := stallTimeout / earlyStallDivisor; r.Load.Latency >= max(early, 2*longOperation) {
		r.hungUntil = r.At.Add(early)
	}
	all.Store(new(all.Peek().Set(ordered.Int(r.From), r)))
}

// MaxReportAge is how long a peer's measurements count.
const MaxReportAge = 3 * reportDiskEvery

// peerDisks summarizes the current reports of the peers.
type peerDisks struct {
	// known is set if there is any. load has the upper medians.
	known bool
	load  Load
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

func (m *Monitor) peerDisks(now host.Instant) (out peerDisks) {
	if m.parts.Peers == nil {
		return out
	}
	var latencies []time.Duration
	var rates []int64
	for _, r := range m.parts.Peers.Load().All {
		if now.Sub(r.At) > MaxReportAge || r.Withdrawn {
			continue
		}
		latencies, rates = append(latencies, r.Load.Latency), append(rates, r.Load.rate)
		out.comparing = out.comparing || r.comparing
		out.index = max(out.index, r.index)
		out.recovered = out.recovered || (r.Demoted && !r.Slow && !r.Stalled)
		if now < r.hungUntil {
			out.hung = append(out.hung, r.From)
		}
	}
	out.mostHung = len(out.hung) > len(latencies)/2
	if n := len(latencies); n > 0 {
		slices.Sort(latencies)
		slices.Sort(rates)
		out.known, out.load = true, Load{latencies[n/2], rates[n/2]}
	}
	return out
}
