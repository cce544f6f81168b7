package trial

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/level"
	"millrace/node"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

// broker is the harness's state for one broker, across all of its restarts.
type broker struct {
	trial   *trial
	id      int
	node    *sim.Node
	running *node.Broker
	h       host.Host

	restartAt host.Instant    // earliest restart time, on the clients' clock
	nextCrash *sim.CrashPoint // crash point to arm at the next start
	// lost, if not empty, says why the broker is no longer expected to work, for example that its disk was replaced.
	// The checks do not wait for it.
	lost string
	disk sim.DiskFaults
	// diskCopy is an earlier copy of the disk's synced contents, for faults that restore a stale disk.
	diskCopy    *sim.Image
	bootsAtCopy int // number of starts when diskCopy was taken
	stopping    bool
	started     bool // at least one start has succeeded
	// joins is set if the broker starts with --join, and hasNodeID if it then also gets an explicit node id. leaves
	// marks a broker that is being or has been decommissioned. operatorManaged means that the membership workload
	// decides when it restarts while it is lost.
	joins, hasNodeID, leaves, operatorManaged bool
	tail                                      tailWaits
	// diskReturns is set if its emptied disk will come back, and declared once declareIfAwaited has acted.
	diskReturns, declared bool
	// onLostStart, if not nil, lets a lost broker start, and is called when it has.
	onLostStart func(*node.Broker)
	// mayBeRefused, if not nil, reports whether the operator has given the cluster a reason to refuse the broker.
	mayBeRefused func() bool
	// startErr is the error with which a lost broker refused to start.
	startErr error
	// siteConfig, if not nil, configures a broker of an additional cluster; see site.go. booting is the host of the
	// latest start.
	siteConfig func() node.Config
	booting    host.Host
}

// boot starts the broker's process unless it is running. A lost broker that starts successfully fails the run.
func (b *broker) boot() {
	if b.node.Running() {
		return
	}
	b.running = nil
	b.node.Boot(func(h host.Host) {
		b.booting = h
		c := b.workloadConfig()
		b.acceptDroppedMetadata(h, &c)
		running, err := node.Start(h, c)
		if err != nil {
			b.exit(fmt.Errorf("start: %w", err))
			return
		}
		if b.onLostStart != nil {
			b.onLostStart(running)
		}
		if b.lost != "" {
			b.trial.violate(checks.D19, "%s rejoined with its old identity although %s", b.node.Name(), b.lost)
			return
		}
		b.running, b.h, b.started = running, h, true
		b.tail.upSince = b.trial.world.Now()
		h.Tasks.Go(watchTask, func() {
			if err := running.Failed().Get(); err != nil {
				b.exit(fmt.Errorf("failed: %w", err))
			}
		})
	})
	if b.nextCrash != nil {
		b.node.Arm(*b.nextCrash)
		b.nextCrash = nil
	}
}

// workloadConfig returns the configuration for the next start, with the adjustments of all workloads.
func (b *broker) workloadConfig() node.Config {
	if b.siteConfig != nil {
		return b.siteConfig()
	}
	c := b.config()
	c.Level = level.Newest
	for _, w := range b.trial.workloads {
		w.configure(b, &c)
	}
	return c
}

// config returns the broker's configuration according to the plan, before workloads adjust it.
func (b *broker) config() node.Config {
	t := b.trial
	c := b.options().config(b.id, t.plan.Nodes)
	c.Lanes += min(max(b.node.Boots()-1, 0), t.plan.Broker.AddedLanes)
	if !b.joins {
		return c
	}
	c.Peers, c.PeerListen = nil, b.node.Name()+":9093"
	if !b.hasNodeID {
		c.NodeID = 0
	}
	c.Join = func() (peers []node.Peer, _ error) {
		for _, x := range t.liveBrokers() {
			if x != b && x.started && len(peers) < maxJoinAddresses {
				peers = append(peers, node.Peer{Node: int32(x.id), Addr: x.node.Name() + ":9093"})
			}
		}
		return peers, nil
	}
	return c
}

// options returns the options of the current start: Plan.Other, if it is set, on even-numbered starts, and otherwise
// Plan.Broker.
func (b *broker) options() *BrokerPlan {
	p := b.trial.plan
	if p.Other == nil || b.node.Boots()%2 == 1 {
		return &p.Broker
	}
	b.trial.world.Struck("start with other options")
	return p.Other
}

const watchTask = "harness: watch"

// exit handles a broker that stops itself with an error. The run fails unless an injected fault explains the error.
func (b *broker) exit(err error) {
	t := b.trial
	t.world.Note("%s ends: %v", b.node.Name(), err)
	switch {
	case b.lost == lostReturned && strings.Contains(err.Error(), "was given up"), b.lost != "" && b.onLostStart == nil:
		b.startErr = err // a lost broker is expected to refuse to start
	case b.mayBeRefused != nil && b.mayBeRefused():
		b.booting.Log.Info("exits", "error", err)
	case t.exempt(checks.ExemptCorruptWAL, b.mayHaveCorruptWAL() && !isFailedWrite(err)):
		b.lost = fmt.Sprintf("its WAL is corrupt: %v", err)
	case t.exempt(checks.ExemptUninformedPeer, b.refusedByPeer(err)):
		// The controller has declared the old disk lost, but the peers that this broker reached do not know yet. A
		// later start will succeed.
		t.world.Struck("start once more with an empty disk")
	case !t.exempt(checks.ExemptDiskError, b.node.Faulty()):
		t.violate(checks.Exit, "%s, start %d: %w", b.node.Name(), b.node.Boots(), err)
		return
	}
	how := sim.Kill
	if t.world.Draws(fmt.Sprintf("end/%d/%d", b.id, b.node.Boots())).Chance(0.3) {
		how = sim.Power // an operator may power-cycle a machine after a disk error
	}
	b.node.Crash(how)
}

// mayHaveCorruptWAL reports whether a fault has corrupted the broker's WAL, or every copy of a segment that it needs.
func (b *broker) mayHaveCorruptWAL() bool {
	return b.node.Damaged() > 0 && (b.trial.corruptsWAL() || b.trial.majorityLost)
}

// isFailedWrite reports whether the simulated disk has failed a write or a sync. A broker must survive that, whatever
// else is wrong with its disk.
func isFailedWrite(err error) bool {
	return errors.Is(err, host.ErrNoSpace) || (errors.Is(err, host.ErrIO) && !strings.Contains(err.Error(), "read "))
}

// refusedByPeer reports whether a broker other than the controller has refused the empty disk of a replacement.
func (b *broker) refusedByPeer(err error) bool {
	replacing := b.operatorManaged && b.onLostStart == nil
	return replacing && strings.Contains(err.Error(), " another") && !strings.Contains(err.Error(), "the cluster answers")
}

// up reports whether the broker is running and has finished starting.
func (b *broker) up() bool { return b.node.Running() && b.running != nil }

// state describes the broker for reports.
func (b *broker) state() string {
	s := b.node.Name()
	switch {
	case b.lost != "":
		s += " is lost (" + b.lost + ")"
	case !b.node.Running():
		s += " is down"
	case b.running == nil:
		s += " is starting"
	default:
		s += " is up"
	}
	if b.node.Paused() {
		s += ", paused"
	}
	return s
}

// keepRunning restarts the brokers, other than except, whose downtime has passed. Lost brokers stay down unless
// awaitsRefusal is true.
func (t *trial) keepRunning(except *broker) {
	t.endWaitsForLost()
	for _, b := range t.brokers {
		if b == except || b.node.Running() || (b.lost != "" && !b.awaitsRefusal()) {
			continue
		}
		now := t.host.Clock.Now()
		if b.restartAt == 0 { // no restart was scheduled, as when the broker stopped itself
			b.restartAt = now.Add(20 * time.Millisecond)
		}
		if now >= b.restartAt {
			b.restartAt = 0
			b.boot()
		}
	}
}

// awaitsRefusal reports whether a lost broker should be started in order to check that it refuses to rejoin the
// cluster, or that it waits for an automatic replacement.
func (b *broker) awaitsRefusal() bool {
	return slices.Contains([]string{lostWiped, lostStale, lostRemoved, lostDeclared, lostEmptied, lostReturned}, b.lost) &&
		b.startErr == nil
}

const (
	lostWiped    = "its disk was replaced"
	lostStale    = "its disk was replaced by an old copy"
	lostRemoved  = "it was removed from the cluster"
	lostDeclared = "its disk was declared lost"
	lostEmptied  = "its disk is empty, and awaits automatic replacement"
	lostReturned = "its old disk has returned during an automatic replacement"
)

// liveBrokers returns the brokers that are not lost. Some of them may be down.
func (t *trial) liveBrokers() []*broker {
	var list []*broker
	for _, b := range t.brokers {
		if b.lost == "" {
			list = append(list, b)
		}
	}
	return list
}

// hasFailedBroker reports whether a broker is lost, other than by a decommission.
func (t *trial) hasFailedBroker() bool {
	return slices.ContainsFunc(t.brokers, func(b *broker) bool { return b.lost != "" && !b.leaves })
}

// liveBroker returns the broker that a plan names, or a substitute if brokers were removed.
func (t *trial) liveBroker(id int) *broker {
	live := t.liveBrokers()
	return live[(id-1)%len(live)]
}

// stop shuts the broker down gracefully. It fails the run and returns false if the shutdown hangs or leaks a resource.
func (b *broker) stop() bool {
	t := b.trial
	done, running := false, b.running
	if running == nil {
		t.violate(checks.Exit, "%s has not come up", b.node.Name())
		return false
	}
	b.node.Go("harness: stop", func() {
		if err := running.Stop(); err != nil {
			b.exit(fmt.Errorf("stop: %w", err))
		}
		done = true
	})
	for end := t.host.Clock.Now().Add(time.Minute); !done; {
		if b.lost != "" {
			return true // the broker found injected WAL corruption while stopping
		}
		if t.host.Clock.Now() > end || !b.node.Running() {
			t.violate(checks.Exit, "%s does not stop", b.node.Name())
			return false
		}
		t.host.Clock.Sleep(10 * time.Millisecond)
	}
	// Tasks that the shutdown woke get a second to exit.
	for end := t.host.Clock.Now().Add(time.Second); ; {
		t.host.Clock.Sleep(100 * time.Millisecond)
		leaks := slices.DeleteFunc(b.node.Leaks(), func(leak string) bool { return leak == "task "+watchTask })
		if len(leaks) == 0 {
			break
		}
		if t.host.Clock.Now() >= end {
			t.violate(checks.D16, "%s: leaked after a graceful shutdown: %s", b.node.Name(), leaks[0])
			return false
		}
	}
	return true
}
