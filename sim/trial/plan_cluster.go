package trial

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"millrace/node"
	"millrace/sim"
)

// The values of FaultPlan.Kind. From, To, For, Delay, Times and Rate below are fields of FaultPlan. In a generated
// plan, all faults that destroy data target the same broker, so that every record keeps a majority of intact replicas.
const (
	faultCut       = "cut"        // blocks traffic from From to To, and with Both the reverse too
	faultClog      = "clog"       // holds back traffic from From to To until For has passed
	faultSlowLink  = "slow link"  // adds up to Delay of latency to a link
	faultReset     = "reset"      // resets the connections between From and To
	faultHalfOpen  = "half-open"  // breaks connections so that only From notices
	faultPause     = "pause"      // suspends all tasks of From
	faultSlowDisk  = "slow disk"  // slows disk operations by a factor of Times
	faultStuckDisk = "stuck disk" // blocks all disk operations
	faultDiskError = "disk error" // fails writes and syncs with probability Rate
	faultFullDisk  = "full disk"  // leaves little more free space than the broker's reserve
	faultNoSpace   = "no space"   // leaves only Times bytes free, which may stop the broker
	faultMisdirect = "misdirect"  // sends writes to a wrong position with probability Rate
	faultWall      = "wall clock" // sets the offset of From's wall clock to Delay
	faultLoop      = "crash loop" // cuts From's power Times times, For/Times after each start
	faultRot       = "rot"        // flips Times bits on From's disk
	faultBad       = "bad sector" // makes Times sectors of From's disk unreadable
	faultRotOnRead = "rot on read"
	faultStaleRead = "stale read" // makes reads return overwritten data with probability Rate
	faultLying     = "lying disk" // loses synced writes at a power failure with probability Rate
	faultRestart   = "restart"    // shuts From down gracefully and restarts it
	faultWipe      = "wipe"       // replaces From's disk with an empty one
	faultTransfer  = "transfer"   // transfers the leadership of a random partition, Times times
	faultStale     = "stale"      // replaces From's disk with a copy from the start of the load
	faultLose      = "lose"       // powers From off permanently

	faultSlowNames    = "slow names"    // makes look-ups take Delay, and restarts From at a new address
	faultFailingNames = "failing names" // makes look-ups fail, and restarts From
	faultStaleNames   = "stale names"   // restarts From at a new address, to which its name resolves only after For
	faultSwappedNames = "swapped names" // likewise, but the two brokers of From get each other's address
)

// currentLeader is a placeholder node id for the broker that leads partition 0 of the first topic when a fault begins.
const currentLeader = -1

// FaultPlan describes one fault that is injected during the load.
type FaultPlan struct {
	Kind string
	// The fault begins once After records are acknowledged, or Within after the start of the load, whichever comes
	// first.
	After  int
	Within time.Duration
	// From and To are broker ids. 0 is the clients' node, and -1 is currentLeader.
	From  []int
	To    []int         `json:",omitempty"`
	Both  bool          `json:",omitempty"`
	For   time.Duration `json:",omitempty"`
	Delay time.Duration `json:",omitempty"`
	Times int64         `json:",omitempty"`
	Rate  float64       `json:",omitempty"`
	// Files selects the files that a disk fault corrupts: "segments" or "wal".
	Files string `json:",omitempty"`
}

func validateFaults(p *Plan) (err error) {
	for _, f := range p.Faults {
		err = cmp.Or(err, f.check(p.Nodes))
	}
	return err
}

func (f FaultPlan) check(nodes int) error {
	if len(f.From) == 0 {
		return fmt.Errorf("fault %q has no target", f.Kind)
	}
	if f.Kind == faultSwappedNames && len(f.From) != 2 {
		return fmt.Errorf("fault %q needs two brokers, not %d", f.Kind, len(f.From))
	}
	for _, n := range slices.Concat(f.From, f.To) {
		unknown := n < currentLeader || n > nodes
		unsuitable := (n == 0 && !f.network()) || (n == currentLeader && f.lossy())
		if unknown || unsuitable {
			return fmt.Errorf("fault %q targets node %d of %d", f.Kind, n, nodes)
		}
	}
	if !slices.Contains(faultKinds, f.Kind) {
		return fmt.Errorf("there is no fault %q", f.Kind)
	}
	return nil
}

// network reports whether the fault affects links rather than a node.
func (f FaultPlan) network() bool {
	return slices.Contains([]string{faultCut, faultClog, faultSlowLink, faultReset, faultHalfOpen}, f.Kind)
}

// lossy reports whether the fault destroys or corrupts a broker's data, which other replicas must then supply.
func (f FaultPlan) lossy() bool {
	return slices.Contains([]string{
		faultRot, faultBad, faultRotOnRead, faultMisdirect, faultStaleRead, faultLying, faultWipe, faultStale, faultLose,
	}, f.Kind)
}

var faultKinds = []string{
	faultCut, faultClog, faultSlowLink, faultReset, faultHalfOpen, faultPause, faultSlowDisk, faultStuckDisk,
	faultDiskError, faultFullDisk, faultWall, faultLoop, faultRot, faultBad, faultRotOnRead, faultRestart, faultWipe,
	faultStale, faultLose, faultTransfer, faultNoSpace, faultMisdirect, faultStaleRead, faultLying,
	faultSlowNames, faultFailingNames, faultStaleNames, faultSwappedNames,
}

// adaptToCluster adds to a single-broker plan what a cluster needs: replication factors, racks and crash targets.
func (p *Plan) adaptToCluster(seed uint64) {
	d := sim.NewDraws(seed, "plan/cluster")
	n := int64(p.Nodes)
	if p.World.Drift != 0 {
		for range p.Nodes - 1 {
			p.World.Drifts = append(p.World.Drifts, d.Between(-5000, 5000))
		}
	}
	b := &p.Broker
	b.Lanes = sim.Pick(d, 1, 1, 1, 2) // a second lane doubles the Raft heartbeats, which dominate the cost of a run
	b.SessionTimeout = time.Duration(d.Skewed(1000, 9000)) * time.Millisecond
	b.PreferredInterval = time.Duration(d.Skewed(1, 10)) * time.Second
	b.ScrubInterval = time.Duration(d.Skewed(1000, 20_000)) * time.Millisecond
	b.ScrubRate, b.FillRate = -1, -1
	if d.Chance(0.3) {
		b.ScrubRate = d.Skewed(50<<10, 1<<20)
	}
	if d.Chance(0.3) {
		b.FillRate = d.Skewed(20<<10, 1<<20)
	}
	p.World.Clogs, p.World.FullDisks = 0, 0 // clusters get these faults through Plan.Faults
	if p.Nodes > maxSmallCluster {
		p.Topics[0].Partitions += int32(p.Nodes / 3) // so that most faults hit a broker with replicas
	}
	for i := range p.Topics {
		t := &p.Topics[i]
		t.Replicas = sim.Pick[int16](d, 3, 3, 3, 3, 3, 2, 1)
		if t.Replicas == 3 && p.Nodes >= 5 && d.Chance(0.3) {
			t.Replicas = 5
		}
		if t.Replicas >= 3 && d.Chance(0.3) {
			t.Configs = append(t.Configs, "min.insync.replicas", "2")
		}
	}
	if d.Chance(0.4) {
		b.Racks = 3
	}
	if d.Chance(0.7) {
		p.Actors = append(p.Actors, ActorPlan{
			Kind: "looker", Pause: time.Duration(d.Skewed(500, 20_000)) * time.Microsecond, OldVersion: d.Chance(0.3),
		})
	}
	for i := range p.Actors {
		if p.Actors[i].Kind == "consumer" && d.Chance(0.6) {
			p.Actors[i].Jump, p.Actors[i].Rejoin = float64(d.Skewed(2, 200))/1000, float64(d.Skewed(1, 50))/1000
		}
		if b.Racks > 0 && p.Actors[i].Kind == "consumer" && d.Chance(0.7) {
			p.Actors[i].Rack = rack(int(d.Below(int64(b.Racks))))
		}
		p.Actors[i].First, p.Actors[i].Epochs = int(d.Below(n)), d.Chance(0.5)
	}
	p.spreadCrashes(d)
	if slices.ContainsFunc(p.Topics, func(t TopicPlan) bool { return t.Replicas < 3 }) && d.Chance(0.5) {
		b.SessionTimeout = defaultSession
	}
}

// defaultSession is the default of broker.session.timeout.ms.
const defaultSession = 9 * time.Second

// setSessionTimeout leaves the default unset, because a timeout that is set also delays takeovers.
func setSessionTimeout(c *node.Config, session time.Duration) {
	if session != defaultSession {
		c.Properties["broker.session.timeout.ms"] = fmt.Sprint(session.Milliseconds())
	}
}

// takeoverDelay returns for how long one of two replicas must be silent until the other continues alone.
func takeoverDelay(session time.Duration) time.Duration {
	const shortest = 1300 * time.Millisecond
	if session == defaultSession {
		return shortest
	}
	return max(shortest, session)
}

// spreadCrashes chooses the broker of each crash, and turns some crashes into power failures of the whole cluster.
func (p *Plan) spreadCrashes(d *sim.Draws) {
	for i := range p.Crashes {
		c := &p.Crashes[i]
		c.Node = 1 + int(d.Below(int64(p.Nodes)))
		if d.Chance(0.3) {
			c.Node = currentLeader
		}
		if c.AtStart {
			c.Node = p.Crashes[i-1].Node
		}
		if d.Chance(0.25) {
			c.All, c.At.How = true, sim.Power
		}
		if d.Chance(0.3) {
			c.Down = time.Duration(d.Skewed(300_000, 3_000_000)) * time.Microsecond
		}
	}
}

// drawPriorityChanges makes task priorities change a few times in most plans that use priority scheduling. The changes
// are spread over the typical number of yields for the cluster size.
func (p *Plan) drawPriorityChanges(d *sim.Draws) {
	if !p.World.Priorities || d.Chance(0.2) {
		return
	}
	p.World.Changes = int(d.Skewed(1, 16))
	p.World.Over = max(120_000, 200_000*uint64(p.Nodes-1))
}

// scrubOften shortens the scrub interval, so that injected corruption is found during the run.
func (b *BrokerPlan) scrubOften(d *sim.Draws) {
	b.ScrubInterval = time.Duration(d.Skewed(200, 5000)) * time.Millisecond
	if b.SegmentBytes < 1000 { // with thousands of tiny segments, frequent scrubs would dominate the run
		b.ScrubInterval = max(b.ScrubInterval, time.Second)
	}
}

// unstableSizeLimit returns the batch size above which a batch may be rejected at one time and accepted at another, or
// 0 if there is none. The limit varies if a broker restarts with another segment size, or if the admin actor raises
// max.message.bytes.
func (p *Plan) unstableSizeLimit() int {
	limit := int64(math.MaxInt64)
	if p.Other != nil && p.Other.SegmentBytes != p.Broker.SegmentBytes {
		limit = min(p.Other.SegmentBytes, p.Broker.SegmentBytes)
	}
	for _, t := range p.Topics {
		if i := slices.Index(t.Configs, "max.message.bytes"); i >= 0 && i+1 < len(t.Configs) {
			if n, err := strconv.ParseInt(t.Configs[i+1], 10, 64); err == nil {
				limit = min(limit, n)
			}
		}
	}
	if limit == math.MaxInt64 {
		return 0
	}
	return int(limit)
}
