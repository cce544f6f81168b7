package trial

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/node"
	"millrace/node/config"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/internal/checks"
	"millrace/wal"
)

const (
	featureWALVolumes = "WAL volumes"
	reachedWrongWAL   = "(WAL volumes) start refused"
	// spareRetries limits the starts on the spare machine that are repeated after a disk error.
	spareRetries = 50
)

// addWALVolumes gives most brokers a second volume, and chooses which of the two stalls and fills.
func addWALVolumes(d *sim.Draws, p *Plan) {
	for i := range p.Nodes {
		own := i == 0 || d.Chance(0.7)
		p.WALVolumes = append(p.WALVolumes, sim.WALLayout{OwnVolume: own, Faulty: own && d.Chance(0.5)})
	}
}

// walLayout returns a broker's layout. Brokers that join later repeat those of the first ones.
func (p *Plan) walLayout(id int) sim.WALLayout {
	if len(p.WALVolumes) == 0 {
		return sim.WALLayout{}
	}
	return p.WALVolumes[(id-1)%len(p.WALVolumes)]
}

func validateWALVolumes(p *Plan) error {
	if slices.Contains(p.WALVolumes, sim.WALLayout{Faulty: true}) {
		return errors.New("a faulty WAL volume needs OwnVolume")
	}
	return nil
}

func fewerWALVolumes(p *Plan) []*Plan {
	return without(p, min(len(p.WALVolumes), 1), func(c *Plan, _, _ int) { c.WALVolumes = nil })
}

func describeWALVolumes(p *Plan) (lines []string) {
	for i, l := range p.WALVolumes {
		switch {
		case l.Faulty:
			lines = append(lines, fmt.Sprintf("n%d has a WAL volume; only that one stalls or fills", i+1))
		case l.OwnVolume:
			lines = append(lines, fmt.Sprintf("n%d has a WAL volume; only its data volume stalls or fills", i+1))
		}
	}
	return lines
}

// walOperator takes a snapshot of a broker's volumes during the load. After the final shutdown it starts that broker on a
// spare machine with volumes that do not belong together (V1).
type walOperator struct {
	noHooks
	t        *trial
	broker   *broker
	snapshot *sim.Image
	// joined is broker.joins at the time of the snapshot.
	joined  bool
	refused int
}

func newWALOperator(t *trial) workload {
	if len(t.plan.WALVolumes) == 0 {
		return nil
	}
	return &walOperator{t: t}
}

// candidates returns the live brokers that have a WAL volume.
func (w *walOperator) candidates() []*broker {
	oneVolume := func(b *broker) bool { return !w.t.plan.walLayout(b.id).OwnVolume }
	return slices.DeleteFunc(slices.Clone(w.t.liveBrokers()), oneVolume)
}

func (w *walOperator) start() {
	t := w.t
	d := t.world.Draws("wal operator")
	candidates := w.candidates()
	if len(candidates) == 0 {
		return
	}
	w.broker = sim.Pick(d, candidates...)
	acked := int(d.Below(int64(t.plan.Target) + 1))
	t.spawn("wal operator", func() {
		if t.waitDuringLoad(time.Hour, func() bool { return t.oracle.acked >= acked && w.broker.up() }) {
			w.snapshot, w.joined = w.broker.node.CopyDisk(), w.broker.joins
		}
	})
}

func (w *walOperator) coverage(counts map[string]int) {
	if w.refused > 0 {
		counts[reachedWrongWAL] += w.refused
	}
}

func (w *walOperator) at(p phase) bool {
	t, b := w.t, w.broker
	if p != phaseStopped || b == nil {
		return true
	}
	if b.lost != "" { // it has no valid pair of volumes, so another broker takes its place
		others := w.candidates()
		if len(others) == 0 {
			return true
		}
		b = others[0]
		w.broker, w.snapshot = b, nil
	}
	spare := t.world.AddNode("spare")
	spare.SetWALLayout(sim.WALLayout{OwnVolume: true})
	refuses := func(what string, data, log *sim.Image) bool {
		spare.RestoreDisk(data.WithWALOf(log))
		return w.refuses(spare, what, spareRetries)
	}
	current := b.node.CopyDisk()
	if !refuses("an empty WAL volume", current, nil) || !refuses("an empty data volume", nil, current) {
		return false
	}
	for _, other := range t.liveBrokers() {
		if other != b && !refuses("the WAL of "+other.node.Name(), current, other.node.CopyDisk()) {
			return false
		}
	}
	if w.snapshot == nil {
		return true
	}
	// A snapshot may be accepted only if nothing has changed since.
	spare.RestoreDisk(current)
	entries, segments := lastEntries(spare), contentsOf(spare, isSegment)
	spare.RestoreDisk(w.snapshot)
	sameEntries, sameSegments := slices.Equal(entries, lastEntries(spare)), bytes.Equal(segments, contentsOf(spare, isSegment))
	if !sameEntries && !refuses("a snapshot of its WAL volume", current, w.snapshot) {
		return false
	}
	// A founder's directory is refused with --join before its WAL is looked at, so it starts with the flags it had.
	defer func(joins bool) { b.joins = joins }(b.joins)
	b.joins = w.joined
	return t.exempt(checks.ExemptRecentDataSnapshot, sameSegments) ||
		refuses("a snapshot of its data volume", w.snapshot, current)
}

// refuses starts the broker on the spare machine, and checks that it refuses because of its WAL and changes no record.
func (w *walOperator) refuses(spare *sim.Node, what string, retries int) bool {
	t := w.t
	records := func(path string) bool { return isSegment(path) || isLogFile(path) }
	before := contentsOf(spare, records)
	var err error
	done := false
	c := w.broker.workloadConfig()
	delete(c.Properties, config.AutoReplace) // with it, an empty broker waits for its data volume instead of exiting
	spare.Boot(func(h host.Host) {
		h.Transport = spareTransport{h.Transport}
		_, err = node.Start(h, c)
		done = true
	})
	for end := t.host.Clock.Now().Add(time.Minute); !done && t.host.Clock.Now() < end; {
		t.host.Clock.Sleep(10 * time.Millisecond)
	}
	injected := spare.Faulty()
	spare.Crash(sim.Kill)
	causes := []error{datadir.ErrWALMissing, datadir.ErrWALOlder, datadir.ErrWALNewer, datadir.ErrWALForeign, wal.ErrForeign}
	// An injected corruption is found first. A bad sector fails every attempt.
	unreadable := errors.Is(err, wal.ErrCorrupt) || (err != nil && injected && retries == 0)
	corrupt := t.exempt(checks.ExemptCorruptWALCopy, unreadable && t.corruptsWAL())
	switch {
	case !bytes.Equal(before, contentsOf(spare, records)):
		t.violate(checks.V1, "WAL volume: %s changed its records when it was started with %s (error: %v)", w.broker.node.Name(), what, err)
		return false
	case slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) }):
		w.refused++
	case corrupt: // nothing was learned about the volumes, so this does not count as a refusal
	case injected && retries > 0: // a disk error has ended the start before it could be judged
		return w.refuses(spare, what, retries-1)
	default:
		t.violate(checks.V1, "WAL volume: %s was started with %s: got error %v, want a refusal that names the WAL", w.broker.node.Name(), what, err)
		return false
	}
	return true
}

// spareTransport listens on the spare machine, whatever host a broker's configuration names.
type spareTransport struct{ host.Transport }

func (s spareTransport) Listen(addr string) (host.Listener, error) {
	return s.Transport.Listen("spare" + addr[strings.LastIndexByte(addr, ':'):])
}

func isLogFile(path string) bool { return isWAL(path) && strings.HasSuffix(path, ".wal") }

// contentsOf concatenates the names and contents of a node's matching files.
func contentsOf(n *sim.Node, match func(path string) bool) (all []byte) {
	for _, name := range n.Files() {
		if match(name) {
			all = append(append(all, name...), n.Contents(name)...)
		}
	}
	return all
}

// lastEntries returns the index of each shard's last entry in a node's WAL.
func lastEntries(n *sim.Node) (last []uint64) {
	var files [][]byte
	for _, name := range n.Files() {
		if isLogFile(name) {
			files = append(files, n.Contents(name))
		}
	}
	for _, s := range wal.Survey(files) {
		last = append(last, s.Compact+uint64(len(s.Entries)))
	}
	return last
}
