package trial

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

// AutomaticPlan makes a replacement automatic: the broker starts on an empty disk, and no operator declares the old one
// lost.
type AutomaticPlan struct {
	// Delay is how much broker.auto.replace.delay.ms exceeds the session timeout.
	Delay time.Duration
	// Unmounted is for how long the new volume is not mounted.
	Unmounted time.Duration `json:",omitempty"`
	// Second, if not 0, is another broker that gets an empty disk at the same moment. It needs ReturnAfter.
	Second int `json:",omitempty"`
	// ReturnAfter, if not 0, is when an old disk returns after all: that of Second if there is one.
	ReturnAfter time.Duration `json:",omitempty"`
}

// drawAutomatic returns the plan of an automatic replacement of victim, or nil for a manual one.
func drawAutomatic(p *Plan, victim int) *AutomaticPlan {
	d := sim.NewDraws(p.Seed, "plan/automatic replacement")
	if !d.Chance(0.7) {
		return nil
	}
	a := &AutomaticPlan{Delay: time.Duration(d.Between(1000, 4000)) * time.Millisecond}
	due := p.Broker.SessionTimeout + a.Delay
	switch d.Below(4) {
	case 0:
		a.Unmounted = due + time.Duration(d.Between(0, 4000))*time.Millisecond
	case 1: // around the moment of the decision
		a.ReturnAfter = due + time.Duration(d.Between(-1000, 2000))*time.Millisecond
	case 2:
		a.Second = 1 + (victim+int(d.Below(int64(p.Nodes-1))))%p.Nodes
		a.ReturnAfter = due + time.Duration(d.Between(0, 6000))*time.Millisecond
	}
	return a
}

func (a *AutomaticPlan) describe() string {
	text := ", to be replaced automatically"
	if a.Unmounted > 0 {
		text += fmt.Sprintf("; its volume is mounted after %v", a.Unmounted)
	}
	switch {
	case a.Second != 0:
		text += fmt.Sprintf("; so does %s, whose old disk returns after %v", nodeName(a.Second), a.ReturnAfter)
	case a.ReturnAfter > 0:
		text += fmt.Sprintf("; the old disk returns after %v", a.ReturnAfter)
	}
	return text
}

// lostDisk follows one broker from the loss of its disk until it runs again.
type lostDisk struct {
	b         *broker
	directory catalog.ID
	// old is the lost disk, or nil if faults have corrupted it: a copy would hide that from the other checks. fresh is the
	// new disk while the old one is back.
	old, fresh *sim.Image
	// notBefore is the earliest time at which the directory may be declared lost, on the clients' clock.
	notBefore host.Instant
	// returned is set while the broker has its old disk again, and everReturned from then on. checked is set once the
	// replacement was seen.
	returned, everReturned, checked bool
}

// automaticReplacement is the state of one AutomaticPlan.
type automaticReplacement struct {
	*membershipChanges
	plan  *AutomaticPlan
	disks []*lostDisk
	// mountedAt is when the new volumes are mounted.
	mountedAt host.Instant
}

// configure turns automatic replacement on for the brokers that have lost a disk under it.
func (x *membershipChanges) configure(b *broker, c *node.Config) {
	a := x.automatic
	if a == nil || !slices.ContainsFunc(a.disks, func(d *lostDisk) bool { return d.b == b }) {
		return
	}
	c.ClusterID, c.Pinned = x.t.oracle.shards.newest().ClusterID, true
	c.Properties[config.AutoReplace], c.Properties[config.AutoReplaceDelay] = "true", fmt.Sprint(a.delay().Milliseconds())
	c.Blocked = func(reason string) { x.obstacle = reason }
	c.CheckMounts = func() (string, error) {
		if a.mountedAt != 0 {
			return "the volume is not mounted", nil
		}
		return "", nil
	}
}

func (a *automaticReplacement) delay() time.Duration {
	return a.t.plan.Broker.SessionTimeout + a.plan.Delay
}

// replaceAutomatically empties the disks of a plan, and waits until their brokers run and all replicas are restored.
func (x *membershipChanges) replaceAutomatically(b *broker, p *MembershipChangePlan) bool {
	t := x.t
	if !t.awaitOtherCopies(b) || b.lost != "" {
		return true
	}
	a := &automaticReplacement{membershipChanges: x, plan: p.Automatic}
	if a.plan.Unmounted > 0 {
		a.mountedAt = t.host.Clock.Now().Add(a.plan.Unmounted)
	}
	returnAt := t.host.Clock.Now().Add(a.plan.ReturnAfter)
	// The old disk of a founder needs its peer list, so the broker switches to --join only if no disk returns.
	b.nextCrash, b.joins = p.At, b.joins || (p.Named && a.plan.ReturnAfter == 0)
	a.emptyDisks(b)
	x.automatic = a
	// A cluster may need one of two lost disks, so that of the second broker always returns.
	returning := a.disks[len(a.disks)-1]
	if a.plan.ReturnAfter == 0 || returning.old == nil {
		returning = nil
	}
	for _, d := range a.disks {
		d.b.diskReturns = d == returning
	}
	running := x.await("an automatic replacement", func() bool {
		if t.host.Clock.Now() >= a.mountedAt {
			a.mountedAt = 0
		}
		if returning != nil && t.host.Clock.Now() >= returnAt {
			a.returnDisk(returning)
			returning = nil
		}
		return a.poll()
	})
	for _, d := range a.disks {
		d.b.operatorManaged, d.b.declared = false, false
	}
	return running && all(a.disks, func(d *lostDisk) bool { return x.awaitRestoredReplicas(d.b) })
}

// emptyDisks gives first an empty disk, and the plan's second broker too if its disk is fit to return.
func (a *automaticReplacement) emptyDisks(first *broker) {
	t := a.t
	victims := []*broker{first}
	if id := a.plan.Second; id != 0 && id <= len(t.brokers) {
		if b := t.brokers[id-1]; b != first && b.lost == "" && b.started && b.hasIntactDisk() {
			victims = append(victims, b)
			t.world.Struck("two disks emptied at once")
		}
	}
	now := t.host.Clock.Now()
	for _, b := range victims {
		registered, _ := t.oracle.shards.newest().Broker(int32(b.id))
		d := &lostDisk{b: b, directory: registered.Directory, notBefore: a.mountedAt}
		if !t.exempt(checks.ExemptEarlierAbsence, !b.connectedToAll()) {
			// The margin covers the drift between the clocks of the nodes.
			d.notBefore = max(d.notBefore, now.Add(a.delay()*9/10))
		}
		a.disks = append(a.disks, d)
	}
	for _, d := range a.disks {
		b := d.b
		b.node.Crash(sim.Power)
		t.crashes++
		if b.hasIntactDisk() {
			d.old = b.node.CopyDisk()
		}
		b.node.ReplaceDisk()
		b.lost, b.startErr, b.restartAt = lostEmptied, nil, now
		b.operatorManaged, b.hasNodeID = true, true
		b.onLostStart = func(running *node.Broker) { a.started(d, running) }
	}
}

func (b *broker) hasIntactDisk() bool { return b.node.Damaged() == 0 && b.node.Misread() == 0 }

// connectedToAll reports whether all other brokers have a link with b, so that none has begun to count its absence.
func (b *broker) connectedToAll() bool {
	return b.up() && all(b.trial.liveBrokers(), func(x *broker) bool {
		return x == b || (x.up() && x.running.Reached(int32(b.id)) && b.running.Reached(int32(x.id)) && !isFenced(x, b))
	})
}

// isFenced reports whether the metadata of x shows b as fenced, as it does for a link that is open but carries nothing.
func isFenced(x, b *broker) bool {
	registered, ok := node.Newest(x.running).Broker(int32(b.id))
	return !ok || registered.Fenced
}

// returnDisk restarts a broker on its old disk, unless it runs on the new one already.
func (a *automaticReplacement) returnDisk(d *lostDisk) {
	b := d.b
	if b.lost == "" {
		return
	}
	b.node.Crash(sim.Power)
	a.t.crashes++
	if b.hasIntactDisk() { // otherwise the new disk is lost too
		d.fresh = b.node.CopyDisk()
	}
	b.node.RestoreDisk(d.old)
	d.returned, d.everReturned, b.lost = true, true, lostReturned
	a.t.world.Struck("old disk returned during an automatic replacement")
}

// started checks D19 for a broker whose start has succeeded after the loss of its disk.
func (a *automaticReplacement) started(d *lostDisk, running *node.Broker) {
	t, image := a.t, node.Newest(running)
	_, gone := image.Gone.Get(d.directory)
	switch {
	case image.ClusterID != t.oracle.shards.newest().ClusterID:
		t.violate(checks.D19, "%s has created cluster %s on an empty disk", d.b.node.Name(), image.ClusterID)
	case gone == d.returned:
		t.violate(checks.D19, "%s has started although %s; its old directory was declared lost: %v", d.b.node.Name(), d.b.lost, gone)
	}
	d.b.lost, d.b.onLostStart = "", nil
}

// poll checks new replacements, takes away old disks that were refused, and reports whether all brokers have started.
func (a *automaticReplacement) poll() bool {
	image := a.t.oracle.shards.newest()
	for _, d := range a.disks {
		b := d.b
		if _, gone := image.Gone.Get(d.directory); gone && !d.checked {
			d.checked = true
			a.check(image, d)
		}
		if b.startErr != nil { // the old disk was refused, because it came too late
			b.node.Crash(sim.Kill)
			if d.fresh != nil {
				b.node.RestoreDisk(d.fresh)
			} else {
				b.node.ReplaceDisk()
			}
			d.returned, b.lost, b.startErr = false, lostEmptied, nil
		}
	}
	return all(a.disks, func(d *lostDisk) bool { return d.b.onLostStart == nil })
}

// check verifies M7 and M8 in the first image that shows a directory as lost.
func (a *automaticReplacement) check(image *catalog.Image, d *lostDisk) {
	t, name := a.t, d.b.node.Name()
	if t.exempt(checks.ExemptDroppedTail, d.b.declared) {
		return // the operator has decided, and not the controller
	}
	t.world.Struck("broker replaced automatically")
	if early := d.notBefore.Sub(t.host.Clock.Now()); early > 0 {
		t.violate(checks.M7, "the directory of %s was declared lost %v before the end of the delay, or before its volume was mounted", name, early)
	}
	absent := func(m catalog.Member) bool {
		return slices.ContainsFunc(a.disks, func(other *lostDisk) bool {
			return other.directory == m.Directory && (other == d || !other.everReturned)
		})
	}
	for partition, s := range shardsIn(image, d.directory) {
		remaining := slices.DeleteFunc(slices.Clone(s.Members), absent)
		left := len(remaining)
		holderLeft := left == 1 && int(remaining[0].Node) == holderOf(s)
		if 2*left <= len(s.Members) && !holderLeft {
			t.violate(checks.M8, "the directory of %s was declared lost, which leaves %s %d of %d replicas", name, partition, left, len(s.Members))
		}
	}
	for _, other := range a.disks {
		if _, gone := image.Gone.Get(other.directory); gone && other != d && other.checked {
			if at := t.oracle.shards.replicaOnLostDisk(other.b.id); at != "" {
				t.violate(checks.M8, "the directory of %s was declared lost before %s was in sync: %s", name, other.b.node.Name(), at)
			}
		}
	}
}

// shardsIn yields the partitions that exist in a shard with a replica in a directory, by name.
func shardsIn(image *catalog.Image, directory catalog.ID) iter.Seq2[string, *catalog.Shard] {
	return func(yield func(string, *catalog.Shard) bool) {
		for topic := range image.StoredTopics {
			for i, p := range topic.Partitions {
				s, _ := image.Shard(p.Shard)
				inside := slices.ContainsFunc(s.Members, func(m catalog.Member) bool { return m.Directory == directory })
				if inside && !p.Unborn && !yield(fmt.Sprintf("%s-%d", topic.Name, i), s) {
					return
				}
			}
		}
	}
}
