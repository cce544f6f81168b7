package trial

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/net/server"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
)

// Plan describes a run: the cluster, its clients and its faults. All other random choices, such as scheduling and I/O
// timing, derive from Seed. The field names are the JSON format of plan files and must not change.
type Plan struct {
	Seed   uint64
	Nodes  int // 1, or 3 and more
	Target int // minimum number of acknowledged records before the load ends
	World  WorldPlan
	Broker BrokerPlan
	// Beyond, if not nil, ends the run with unrecoverable data loss; see majority_loss.go.
	Beyond *MajorityLossPlan `json:",omitempty"`
	// Other, if not nil, replaces Broker on every second start of each broker.
	Other  *BrokerPlan `json:",omitempty"`
	Topics []TopicPlan
	Actors []ActorPlan
	// Compacted lists the compacted topics with their clients; see compacted.go.
	Compacted []CompactedPlan `json:",omitempty"`
	// Transactions, if not nil, are transactional producers; see transactions.go.
	Transactions *TransactionsPlan `json:",omitempty"`
	// Moves are partition reassignments, in the order of their requests; see reassign.go.
	Moves []ReassignmentPlan `json:",omitempty"`
	// Builds are membership changes, in order; see membership.go.
	Builds  []MembershipChangePlan `json:",omitempty"`
	Crashes []CrashPlan
	// Lulls are idle periods; see idle.go.
	Lulls []IdlePeriodPlan `json:",omitempty"`
	// Faults are injected concurrently with Crashes; see faults.go.
	Faults []FaultPlan `json:",omitempty"`
	// Plight, if not nil, is a degraded-mode scenario after the load; see degraded.go.
	Plight *DegradedPlan `json:",omitempty"`
	// Lasting, if not nil, is a persistent fault that is injected after the load; see lasting.go.
	Lasting *LastingPlan `json:",omitempty"`
	// Upgrade, if not nil, is an upgrade of the cluster; see upgrade.go.
	Upgrade *UpgradePlan `json:",omitempty"`
	// Streams, if not nil, is a streams group; see streams.go.
	Streams *StreamsPlan `json:",omitempty"`
	// Schemas, if not nil, are clients of the Schema Registry and conditional producers; see schemas.go.
	Schemas *SchemasPlan `json:",omitempty"`
	// Procedures are scripts of an operator or an application; see procedures.go.
	Procedures []ProcedurePlan `json:",omitempty"`
	// Queues, if not nil, are share groups; see queues.go.
	Queues *QueuesPlan `json:",omitempty"`
	// Mirror, if not nil, is a second cluster; see mirror.go.
	Mirror *MirrorPlan `json:",omitempty"`
	// Tiering, if not nil, is an object store; see tiering.go.
	Tiering *TieringPlan `json:",omitempty"`
	// Tables, if not nil, are Iceberg tables; see tables.go.
	Tables *TablesPlan `json:",omitempty"`
	// Routes, if not nil, replicates topics through a bucket; see routes.go.
	Routes *RoutesPlan `json:",omitempty"`
	// WALVolumes are the disk layouts of the brokers, by id; see wal_volumes.go. Other brokers have one volume.
	WALVolumes []sim.WALLayout `json:",omitempty"`
	// Hardware, if not nil, limits the volumes and the network of every broker.
	Hardware *sim.Hardware `json:",omitempty"`
	// Rest, if not nil, checks that the healed cluster comes to rest; see rest.go.
	Rest *RestPlan `json:",omitempty"`
	// Limits lowers fixed sizes of the brokers, by their names in package limits; see plan_limits.go.
	Limits map[string]int `json:",omitempty"`
	// Age, if not nil, ends the run with an old cluster; see age.go.
	Age *AgePlan `json:",omitempty"`
	// Scenarios are events that affect the whole cluster; see scenarios.go.
	Scenarios []string `json:",omitempty"`
	// Avoided names the exemptions that restricted this plan when it was generated. It only feeds their counters.
	Avoided []string `json:",omitempty"`
	// Reseed, if not nil, changes the world's random streams in the middle of the run.
	Reseed *ReseedPlan `json:",omitempty"`
}

// ReseedPlan makes a run diverge from the original at simulated time At. Each Number selects different random choices
// from then on.
type ReseedPlan struct {
	At     time.Duration
	Number uint64
}

// WorldPlan holds the scheduler's options and the background faults of the simulated network, disks and clocks.
type WorldPlan struct {
	Keep       float64 // probability that a task keeps running at a yield; 0 derives it from the seed
	Priorities bool
	// With Priorities, task priorities change at Changes random points within the first Over yields.
	Changes   int    `json:",omitempty"`
	Over      uint64 `json:",omitempty"`
	Spurious  float64
	Net       sim.NetProfile
	SlowDisks float64
	DiskTimes int64 // factor by which syncs are slower than usual
	FailSyncs float64
	Clogs     int
	WallJumps int
	FullDisks int // number of periods in which the first broker's disk is nearly full
	Drift     int64
	Drifts    []int64 `json:",omitempty"` // clock drift of brokers 2 and up, in parts per million
	// BufferedDirectIO gives all nodes file systems that accept direct I/O and use the page cache anyway.
	BufferedDirectIO bool `json:",omitempty"`
	// Steps limits the number of yields in the run; 0 selects the default of Plan.maxYields.
	Steps uint64 `json:",omitempty"`
}

// TopicPlan describes a topic that the basic producers and consumers use.
type TopicPlan struct {
	Name       string
	Partitions int32
	Replicas   int16
	Configs    []string // alternating config names and values
	// Empties allows the admin actor to delete records. Generated plans also set retention only on such topics.
	Empties bool
	// AppendTime must be set if Configs has message.timestamp.type=LogAppendTime.
	AppendTime bool
}

// ActorPlan describes one simulated client. Which fields apply depends on Kind.
type ActorPlan struct {
	Kind       string // "producer", "consumer", "admin", "looker", "offsets", or a kind* constant
	Idempotent bool
	Acks       int16
	Depth      int   // maximum number of outstanding batches
	Records    int64 // maximum records per batch
	Bytes      int64 // maximum bytes per record (producer) or per fetch (consumer)
	Pause      time.Duration
	Sticky     bool // the producer rarely switches partitions
	Retries    bool `json:",omitempty"` // a non-idempotent producer resends after a retriable error
	// Rules selects whose error handling a producer imitates: the Java client's (the default) or "librdkafka". InFlight
	// limits its in-flight requests per broker; 0 means 5. Delivery is its delivery timeout; 0 means deliveryTimeout.
	Rules      client.Rules  `json:",omitempty"`
	InFlight   int           `json:",omitempty"`
	Delivery   time.Duration `json:",omitempty"`
	Timeout    time.Duration `json:",omitempty"` // request timeout; 0 means requestTimeout
	Sessions   bool
	Back       float64       // probability of seeking backward after a fetch
	Jump       float64       `json:",omitempty"` // probability of seeking to the end after a fetch
	Rejoin     float64       `json:",omitempty"` // probability, after a fetch, of restarting as a new client at the end of the log
	Stalls     float64       `json:",omitempty"` // probability of stalling before reading a response
	Lazy       time.Duration // delay before reading each chunk of a large response
	Codec      int
	OldVersion bool   // use random API versions instead of the highest
	Epochs     bool   // include the known leader epoch in requests
	First      int    // zero-based index of the first bootstrap broker
	Rack       string `json:",omitempty"`
	// Member holds the settings of a consumer group member; see group_plan.go.
	Member *MemberPlan `json:",omitempty"`
}

// CrashPlan describes one broker crash. A plan's crashes happen in sequence.
type CrashPlan struct {
	// Node is the id of the broker that crashes, or currentLeader. With All, every other broker crashes along with it.
	Node int
	All  bool
	// After is the number of records acknowledged between the previous crash and the arming of the crash point At.
	// AtStart instead arms it when the broker restarts from the previous crash, so that it interrupts recovery.
	After   int
	AtStart bool
	At      sim.CrashPoint
	Down    time.Duration
}

// drawBasicPlan generates what every plan has: brokers, topics, basic clients, crashes and background faults.
func drawBasicPlan(seed uint64, nodes int) *Plan {
	d := sim.NewDraws(seed, "plan")
	p := &Plan{Seed: seed, Nodes: nodes, Target: 200 + int(d.Below(60))}
	p.World = drawWorld(sim.NewDraws(seed, "plan/world"))
	p.Broker = drawBroker(sim.NewDraws(seed, "plan/broker"))
	p.Topics = drawTopics(sim.NewDraws(seed, "plan/topics"))
	p.Actors = drawActors(sim.NewDraws(seed, "plan/actors"))
	p.Crashes = drawCrashes(sim.NewDraws(seed, "plan/crashes"), p.Target)
	if p.Nodes > 1 {
		p.adaptToCluster(seed)
	}
	p.drawPriorityChanges(sim.NewDraws(seed, "plan/changes"))
	drawRetries(sim.NewDraws(seed, "plan/retries"), p)
	drawRules(sim.NewDraws(seed, "plan/rules"), p)
	return p
}

// drawWorld enables a random subset of the background faults, each with a random intensity.
func drawWorld(d *sim.Draws) WorldPlan {
	var w WorldPlan
	some := func(p, low, high float64) float64 {
		if !d.Chance(p) {
			return 0
		}
		return low + (high-low)*float64(d.Below(1000))/1000
	}
	w.Priorities = d.Chance(0.2)
	w.Spurious = some(0.3, 0.001, 0.05)
	w.SlowDisks = some(0.5, 0.001, 0.1)
	w.DiskTimes = 1
	if d.Chance(0.3) {
		w.DiskTimes = d.Skewed(2, 30)
	}
	w.FailSyncs = some(0.1, 0.0005, 0.005)
	w.Net = sim.NetProfile{
		Refuse:      some(0.3, 0.01, 0.3),
		Reset:       some(0.4, 0.02, 0.3),
		ResetWithin: d.Skewed(2000, 100_000),
		Small:       some(0.5, 0.1, 1),
		Slow:        some(0.3, 0.001, 0.1),
	}
	if d.Chance(0.3) {
		w.Net.Window = d.Skewed(200, 4000)
	}
	if d.Chance(0.3) {
		w.Clogs = 1 + int(d.Below(3))
	}
	if d.Chance(0.15) {
		w.FullDisks = 1 + int(d.Below(2))
	}
	if d.Chance(0.5) {
		w.Drift = d.Between(-5000, 5000)
	}
	return w
}

// BrokerPlan holds the broker's options. Generated sizes and intervals are small, so that files roll and checkpoints
// happen every few operations.
type BrokerPlan struct {
	Lanes                                    int
	WALFileBytes, WALFirstBytes, WALMaxBytes int64
	CheckpointBytes                          int64
	CheckpointInterval                       time.Duration
	CacheBytes                               int64
	SmallestChunkBytes, LargestChunkBytes    int
	IndexInterval                            int
	SegmentBytes                             int64
	RetentionInterval                        time.Duration
	ReserveHigh, ReserveLow                  int64
	OffsetsPartitions                        int
	Racks                                    int           `json:",omitempty"` // number of racks across which the brokers are spread
	FillRate, ScrubRate                      int64         `json:",omitempty"`
	ScrubInterval                            time.Duration `json:",omitempty"`
	// SessionTimeout and PreferredInterval are broker.session.timeout.ms and leader.imbalance.check.interval.seconds.
	SessionTimeout, PreferredInterval time.Duration `json:",omitempty"`
	// CleanInterval is log.cleaner.backoff.ms. CleanMemory limits the memory that compaction uses for keys.
	CleanInterval time.Duration `json:",omitempty"`
	CleanMemory   int64         `json:",omitempty"`
	// AddedLanes is the number of restarts that each add a lane.
	AddedLanes int `json:",omitempty"`
	brokerLimits
	// Properties are additional broker configs, by their Kafka names.
	Properties map[string]string `json:",omitempty"`
}

// brokers returns every set of broker options in the plan: Broker, and Other if it is set.
func (p *Plan) brokers() []*BrokerPlan {
	if p.Other == nil {
		return []*BrokerPlan{&p.Broker}
	}
	return []*BrokerPlan{&p.Broker, p.Other}
}

// config returns the configuration of broker id in a cluster of the given size.
func (b *BrokerPlan) config(id, nodes int) node.Config {
	c := node.Config{
		Listen:             fmt.Sprintf("n%d:9092", id),
		NodeID:             int32(id),
		Lanes:              b.Lanes,
		WALFileBytes:       b.WALFileBytes,
		WALFirstBytes:      b.WALFirstBytes,
		WALMaxBytes:        b.WALMaxBytes,
		CheckpointBytes:    b.CheckpointBytes,
		CheckpointInterval: b.CheckpointInterval,
		CacheBytes:         b.CacheBytes,
		SmallestChunkBytes: b.SmallestChunkBytes,
		LargestChunkBytes:  b.LargestChunkBytes,
		IndexInterval:      b.IndexInterval,
		CleanInterval:      b.CleanInterval,
		CleanMemory:        b.CleanMemory,
		SegmentBytes:       b.SegmentBytes,
		RetentionInterval:  b.RetentionInterval,
		ReserveHigh:        b.ReserveHigh,
		ReserveLow:         b.ReserveLow,
		EntryBytes:         b.EntryBytes,
		LargeBatchBytes:    b.LargeBatchBytes,
		SaturationCycle:    b.SaturationCycle,
		SpareBytes:         b.SpareBytes,
		LinkBytes:          b.LinkBytes,
		Server:             server.Options{InFlightRequests: b.InFlightRequests},
		SnapshotChunkBytes: b.SnapshotChunkBytes,
		Properties: map[string]string{
			"offsets.topic.num.partitions": fmt.Sprint(b.OffsetsPartitions),
			balanceConfig:                  "false",
		},
	}
	maps.Copy(c.Properties, b.Properties)
	if nodes > 1 {
		c.Secret = []byte("a secret of the trial")
		c.Properties["offsets.topic.replication.factor"] = "3"
		setSessionTimeout(&c, b.SessionTimeout)
		c.Properties["leader.imbalance.check.interval.seconds"] = fmt.Sprint(int(b.PreferredInterval.Seconds()))
		if b.Racks > 0 {
			c.Rack = rack(id % b.Racks)
		}
		c.FillRate, c.ScrubRate, c.ScrubInterval = b.FillRate, b.ScrubRate, b.ScrubInterval
		for i := range founders(nodes) {
			c.Peers = append(c.Peers, node.Peer{Node: int32(i + 1), Addr: fmt.Sprintf("n%d:9093", i+1)})
		}
	}
	return c
}

func rack(i int) string { return fmt.Sprintf("rack-%d", i) }

func drawBroker(d *sim.Draws) BrokerPlan {
	wal := d.Skewed(64<<10, 512<<10) &^ 4095
	return BrokerPlan{Lanes: int(d.Between(1, 3)),
		WALFileBytes: wal, WALFirstBytes: max(16<<10, wal/4) &^ 4095, WALMaxBytes: wal * d.Between(4, 8),
		CheckpointBytes: d.Skewed(16<<10, wal), CheckpointInterval: time.Duration(d.Skewed(20, 2000)) * time.Millisecond,
		CacheBytes: d.Skewed(4<<10, 1<<20), SmallestChunkBytes: 4096, LargestChunkBytes: 4096 << d.Below(4),
		IndexInterval: int(d.Skewed(64, 4096)), SegmentBytes: d.Skewed(400, 8<<10),
		RetentionInterval: time.Duration(d.Skewed(50, 3000)) * time.Millisecond,
		// The disk reserve must exceed what a broker can write between two checks of its free space.
		ReserveHigh: 2*wal + 4<<20, ReserveLow: wal + 2<<20,
		OffsetsPartitions: int(d.Between(1, 3)),
	}
}

// drawAlternateOptions sets Plan.Other in some plans. It varies only options that an operator may change across a
// restart.
func (p *Plan) drawAlternateOptions(d *sim.Draws) {
	if !d.Chance(0.3) {
		return
	}
	other, o := p.Broker, drawBroker(d)
	other.CheckpointBytes = o.CheckpointBytes
	other.CheckpointInterval = o.CheckpointInterval
	other.CacheBytes = o.CacheBytes
	other.LargestChunkBytes = o.LargestChunkBytes
	other.IndexInterval = o.IndexInterval
	other.SegmentBytes = o.SegmentBytes
	other.RetentionInterval = o.RetentionInterval
	other.WALFileBytes = o.WALFileBytes
	other.WALFirstBytes = o.WALFirstBytes
	other.WALMaxBytes = o.WALMaxBytes
	other.ReserveHigh, other.ReserveLow = max(other.ReserveHigh, o.ReserveHigh), max(other.ReserveLow, o.ReserveLow)
	p.Broker.ReserveHigh, p.Broker.ReserveLow = other.ReserveHigh, other.ReserveLow
	p.Other = &other
}

func drawTopics(d *sim.Draws) []TopicPlan {
	topics := make([]TopicPlan, d.Between(1, 3))
	for i := range topics {
		t := TopicPlan{
			Name: fmt.Sprintf("t%d", i), Partitions: int32(d.Between(1, 3)), Replicas: 1, Empties: d.Chance(0.5),
		}
		if d.Chance(0.25) {
			t.AppendTime = true
			t.Configs = append(t.Configs, "message.timestamp.type", "LogAppendTime")
		}
		if t.Empties && d.Chance(0.5) {
			t.Configs = append(t.Configs, "retention.bytes", fmt.Sprint(d.Skewed(2000, 50_000)))
		}
		topics[i] = t
	}
	return topics
}

func drawActors(d *sim.Draws) []ActorPlan {
	var actors []ActorPlan
	for i := range d.Between(2, 4) {
		a := ActorPlan{
			Kind:       "producer",
			Idempotent: d.Chance(0.7),
			Acks:       -1,
			Depth:      int(d.Between(1, 8)),
			Records:    d.Skewed(1, 12),
			Bytes:      d.Skewed(20, 1500),
			Pause:      time.Duration(d.Skewed(300, 30_000)) * time.Microsecond,
			OldVersion: d.Chance(0.3),
		}
		if !a.Idempotent {
			a.Acks = sim.Pick[int16](d, -1, -1, 1, 1, 0)
		}
		a.Sticky = d.Chance(0.4)
		if a.Sticky {
			a.Depth += 5
		}
		if a.Acks == 0 {
			a.Pause += 5 * time.Millisecond // with acks=0 there are no responses to slow the producer down
		}
		if i == 0 {
			a.Acks, a.Idempotent = -1, true
		}
		if d.Chance(0.2) {
			a.Codec = int(d.Between(1, 4))
		}
		actors = append(actors, a)
	}
	for range d.Between(1, 3) {
		a := ActorPlan{Kind: "consumer", Back: 0.03, Sessions: d.Chance(0.6), OldVersion: d.Chance(0.3),
			Pause: time.Duration(d.Skewed(1, 20_000)) * time.Microsecond, Bytes: d.Skewed(100, 1<<20)}
		if d.Chance(0.4) {
			a.Lazy = time.Duration(d.Skewed(1000, 50_000)) * time.Microsecond
			a.Bytes, a.Back = 1<<20, 0.5
		}
		actors = append(actors, a)
	}
	if stall := sim.NewDraws(d.Uint64(), "stalls"); stall.Chance(0.3) {
		actors[stall.Below(int64(len(actors)))].Stalls = float64(stall.Skewed(1, 20)) / 1000
	}
	if d.Chance(0.7) {
		actors = append(actors, ActorPlan{
			Kind: "admin", OldVersion: d.Chance(0.3), Pause: time.Duration(d.Skewed(2000, 200_000)) * time.Microsecond,
		})
	}
	if d.Chance(0.5) {
		actors = append(actors, ActorPlan{
			Kind: "offsets", OldVersion: d.Chance(0.3), Pause: time.Duration(d.Skewed(1000, 50_000)) * time.Microsecond,
		})
	}
	return actors
}

func drawCrashes(d *sim.Draws, target int) []CrashPlan {
	crashes := make([]CrashPlan, d.Between(2, 4))
	share := target / (len(crashes) + 1)
	for i := range crashes {
		c := CrashPlan{
			Node:  1,
			After: int(d.Between(1, int64(share))),
			Down:  time.Duration(d.Skewed(1000, 300_000)) * time.Microsecond,
		}
		c.At.How = sim.Pick(d, sim.Power, sim.Power, sim.Power, sim.Kill)
		c.At.Point = sim.Pick(d, sim.PointYield, sim.PointSend, sim.PointSend, sim.PointWrite, sim.PointSync,
			sim.PointSynced, sim.PointName, sim.PointRemoved)
		switch c.At.Point {
		case sim.PointYield:
			c.At.Count = uint64(d.Skewed(1, 20_000))
		case sim.PointName, sim.PointRemoved:
			c.At.Count = uint64(d.Skewed(1, 8))
		default:
			c.At.Count = uint64(d.Skewed(1, 30))
		}
		c.AtStart = i > 0 && d.Chance(0.2)
		crashes[i] = c
	}
	return crashes
}

func (p *Plan) hasActor(kind string) bool {
	return slices.ContainsFunc(p.Actors, func(a ActorPlan) bool { return a.Kind == kind })
}
