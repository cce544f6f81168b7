package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The procedure "many partitions" loads three brokers of its own with more than their segment writers can take
// (procedure_width_load.go). Either all disks are equally slow, or one data volume stalls. The broker of that volume
// leads a third of the partitions and follows the rest. The brokers have little memory, so that their queues fill soon.

const (
	wideBrokers    = 3
	widePartitions = 1000
	wideTopic      = "wide"
	wideMemory     = 64 << 20
	// wideInFlightLimit is what that memory allows each shard, and wideSlack covers the entries that cross a limit.
	wideInFlightLimit = wideMemory / 32
	wideSlack         = 512 << 10
	// wideQueueFactor is the most by which the segment writers' queues exceed their limit, which a new leader may do.
	wideQueueFactor = 4
	// wideHandover is the time from a full queue on a stalled volume until no client is sent to its broker. It covers
	// the 1.5 s without progress, the transfer, and the spread of the metadata.
	wideHandover = 2500 * time.Millisecond
)

// width is the state of that procedure.
type width struct {
	t    *trial
	d    *sim.Draws
	site *site
	c    *client.Client
	load wideLoad
	// backlogs has the latest sample of each broker, and fullSince when its queues first exceeded their limit, or 0.
	backlogs  [wideBrokers]node.Backlog
	fullSince [wideBrokers]time.Duration
}

func loadManyPartitions(r *round) {
	x := &width{t: r.t, d: r.d}
	hardware, layout, script := sim.Hardware{Profile: "fast"}, sim.WALLayout{OwnVolume: true}, x.stallOneVolume
	if x.d.Chance(0.5) {
		hardware = sim.Hardware{
			Bandwidth: x.d.Between(4, 16) << 20, IOPS: x.d.Between(300, 1000),
			Latency: time.Duration(x.d.Between(1, 10)) * time.Millisecond,
		}
		layout.OwnVolume, script = x.d.Chance(0.5), x.overloadAllDisks
	}
	x.t.host.Log.Info("many partitions: starts a cluster", "hardware", hardware, "layout", layout)
	x.site = x.t.newSiteOn(func(n *sim.Node) {
		n.SetWALLayout(layout)
		if err := n.SetHardware(hardware); err != nil {
			x.t.world.Fail(err)
		}
	}, "wide-", wideBrokers, configureForWidth)
	defer x.site.destroy()
	x.c = x.site.client("operator")
	defer x.c.Close()
	if x.createTopic() {
		x.watchBacklogs()
		script()
	}
	if x.failed() {
		r.err = errors.New("the cluster has not outlasted its load")
	}
}

// configureForWidth undoes the tiny files and frequent checks of the plan, which 3,000 replicas would make too costly.
func configureForWidth(_ *broker, c *node.Config) {
	*c = node.Config{
		Listen: c.Listen, NodeID: c.NodeID, Peers: c.Peers, Secret: c.Secret, Level: c.Level,
		Lanes: 1, Memory: wideMemory, WALFileBytes: 4 << 20, WALFirstBytes: 1 << 20, WALMaxBytes: 128 << 20,
		CheckpointBytes: 2 << 20, ScrubInterval: -1,
		Properties: map[string]string{balanceConfig: "false", "default.replication.factor": fmt.Sprint(wideBrokers)},
	}
}

func (x *width) failed() bool { return x.t.diagnostics.violated }

func (x *width) createTopic() bool {
	x.c.SetReplicas(wideBrokers)
	return x.t.eventually(checks.D17, "many partitions: the creation of the topic", func() error {
		defer x.c.Turn()
		if x.c.Refresh(wideTopic) != nil {
			return errors.Join(errors.New("the topic is unknown"), x.c.CreateTopic(wideTopic, widePartitions))
		}
		return x.inSync()
	})
}

// inSync returns an error unless the latest metadata shows all replicas in sync.
func (x *width) inSync() error {
	for i, p := range x.c.Topic(wideTopic).Partitions {
		if len(p.InSync) < wideBrokers {
			return fmt.Errorf("partition %d has the ISR %v", i, p.InSync)
		}
	}
	return nil
}

// watchBacklogs checks the memory of each broker until its process ends (P12).
func (x *width) watchBacklogs() {
	for i, b := range x.site.own {
		b.node.Go("harness: backlog", func() {
			for ; !x.failed(); b.booting.Clock.Sleep(50 * time.Millisecond) {
				if b.up() {
					x.noteBacklog(i, node.BacklogOf(b.running))
				}
			}
		})
	}
}

func (x *width) noteBacklog(i int, got node.Backlog) {
	x.backlogs[i] = got
	if got.Queued > got.QueuedLimit && x.fullSince[i] == 0 {
		x.fullSince[i] = x.t.world.Now()
		x.t.world.Reach("(procedures) the segment writers' queues are full")
	}
	// Each broker is the preferred leader of one shard. Staged batches count as queued and as in flight.
	const maxInFlight = wideBrokers * (wideInFlightLimit + wideSlack)
	if maxQueued := wideQueueFactor*got.QueuedLimit + wideBrokers*wideSlack; got.Queued > maxQueued {
		x.t.violate(checks.P12, "many partitions: %d bytes wait for the segment writers of broker %d, want at most %d",
			got.Queued, i+1, maxQueued)
	} else if got.InFlight > maxInFlight {
		x.t.violate(checks.P12, "many partitions: broker %d has %d bytes in flight, want at most %d",
			i+1, got.InFlight, maxInFlight)
	}
}

// timedOut returns how many leaderships the brokers have lost without a transfer.
func (x *width) timedOut() (n int64) {
	for _, b := range x.backlogs {
		n += b.TimedOut
	}
	return n
}

// overloadAllDisks checks that the load alone causes no election (P11).
func (x *width) overloadAllDisks() {
	x.t.host.Clock.Sleep(time.Second)
	before := x.timedOut()
	x.runLoad(12<<20, func() {
		if lost := x.timedOut() - before; lost > 0 {
			x.t.violate(checks.P11, "many partitions: %d leaderships were lost without a transfer, want none", lost)
		}
	})
}

// stallOneVolume checks that a broker whose data volume hangs gives up its leaderships, and returns afterwards (P13).
func (x *width) stallOneVolume() {
	victim := int(x.d.Below(wideBrokers))
	x.site.own[victim].node.HangDisk(sim.Pick(x.d, sim.DiskWrites|sim.DiskSyncs, sim.DiskNames))
	leads := func(p client.Partition) bool { return int(p.Leader) == victim+1 }
	x.runLoad(20<<20, func() {
		full := x.fullSince[victim]
		if full > 0 && x.load.refreshed > full+wideHandover && slices.ContainsFunc(x.load.partitions, leads) {
			x.t.violate(checks.P13, "many partitions: broker %d leads %v after its queues filled, want at most %v",
				victim+1, x.load.refreshed-full, wideHandover)
		}
	})
	x.site.own[victim].node.HangDisk(0)
	if !x.failed() {
		x.t.eventually(checks.P13, "many partitions: the return of the stalled broker", func() error {
			return errors.Join(x.c.Refresh(wideTopic), x.inSync(), x.hasAcknowledged(x.site.own[victim]))
		})
	}
}
