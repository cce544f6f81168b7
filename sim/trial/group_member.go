package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The values of ActorPlan.Kind for consumer groups.
const (
	kindMember  = "member"
	kindZombie  = "zombie"
	kindWatcher = "watcher"
)

// runMember is the task of a member of a group.
func (w *consumerGroups) runMember(i int, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	g := w.group(a.Member.Group)
	x := &memberState{group: g, actor: i, plan: a.Member}
	g.members = append(g.members, x)
	w.members++
	defer func() { w.members-- }()
	for !x.retired && !g.settled {
		x.runIncarnation(fmt.Sprint(name, "-", x.incarnation), d, a)
		x.incarnation++
		if t.stop {
			continue
		}
		t.host.Clock.Sleep(time.Duration(d.Skewed(1, 1500)) * time.Millisecond)
	}
	t.changed.Wake()
}

// begin starts a new incarnation of the member, and returns its client.
func (x *memberState) begin(name string, d *sim.Draws, a ActorPlan) *client.Client {
	t, p := x.group.t, x.plan
	x.protocol, x.rejoined = p.Protocol, false
	if p.Migrates && d.Chance(0.5) {
		x.protocol = client.Consumer
	}
	assignor := p.Assignor
	if p.Migrates && x.protocol != client.Consumer {
		assignor = ""
	}
	o := client.MemberOptions{
		Group:     p.Group,
		Protocol:  x.protocol,
		Instance:  p.Instance,
		Topics:    p.Topics,
		Assignor:  assignor,
		Session:   p.Session,
		Rebalance: p.Rebalance,
		Taken:     x.onAssigned,
		Renewed:   x.onRenewed,
		Sent:      x.sent,
	}
	if x.protocol == client.Consumer && p.Pattern != "" {
		o.Pattern, o.Topics, o.Matching = p.Pattern, nil, p.Topics
	}
	if p.Slow > 0 {
		o.Slow = func() time.Duration { return time.Duration(d.Skewed(1, int64(p.Slow))) }
	}
	c := t.newClient(name, a)
	x.m = client.NewMember(c, o)
	f := client.NewFetcher(c, client.FetchOptions{
		Sessions:          a.Sessions,
		MaxWait:           time.Duration(d.Skewed(1, 200)) * time.Millisecond,
		MinBytes:          1,
		MaxBytes:          1 << 20,
		PartitionMaxBytes: int32(d.Skewed(1000, 1<<20)),
	})
	x.r = &reader{clientID: 100*(x.actor+1) + x.incarnation, client: c, fetcher: f}
	return c
}

// runIncarnation heartbeats, consumes and commits until the member leaves, crashes or is fenced, or the group has
// settled.
func (x *memberState) runIncarnation(name string, d *sim.Draws, a ActorPlan) {
	g, t := x.group, x.group.t
	c := x.begin(name, d, a)
	defer c.Close()
	beat, nextRefresh := t.host.Clock.Now(), t.host.Clock.Now()
	for {
		if now := t.host.Clock.Now(); now >= nextRefresh {
			nextRefresh = now.Add(2 * time.Second)
			_ = x.m.Look() // refresh metadata; a persistent error also shows in the next requests
		}
		if now := t.host.Clock.Now(); now >= beat || !x.m.Joined {
			beat = now.Add(x.plan.Session / 10)
			if err := x.m.Step(); err != nil {
				t.world.Note("oracle: group %s: %v: %v", g.name, x, err)
				t.checkMember(x, "heartbeat", err)
				g.countOutcome("heartbeat", err)
				if t.stop && client.IsCode(err, wire.ErrUnreleasedInstanceId) && x.replaced() {
					x.retired = true
					return
				}
				t.host.Clock.Sleep(time.Duration(d.Skewed(5, 300)) * time.Millisecond)
			}
		}
		if x.m.Fenced != nil {
			x.retired = t.stop || d.Chance(0.3)
			return
		}
		x.consume()
		x.rejoinOnce()
		switch {
		case g.checkSettled(x):
			x.end(d)
			return
		case !t.stop && d.Chance(x.plan.Restless) && x.disrupt(d):
			return
		}
		t.pause(d, a)
	}
}

// rejoinOnce makes a restarted static member of the classic protocol rejoin once after the load. The coordinator
// restores such a member's old assignment without a rebalance, even if its subscription has grown.
func (x *memberState) rejoinOnce() {
	if !x.group.t.stop || !x.m.Joined || x.rejoined {
		return
	}
	x.rejoined = true
	returned := x.incarnation > 0 && x.plan.Instance != "" && x.protocol != client.Consumer
	if x.group.t.exempt(checks.ExemptStaticSubscription, returned) {
		x.m.JoinAgain()
	}
}

// consume fetches once from the member's partitions, and commits the new positions.
func (x *memberState) consume() {
	r := x.r
	x.syncAssignment()
	if len(r.cursors) == 0 {
		return
	}
	g, t := x.group, x.group.t
	if _, err := t.poll(r); err != nil {
		t.world.Note("oracle: group %s: %v polls: %v", g.name, x, err)
		return
	}
	var list []*client.Commit
	for i := range r.cursors {
		p := r.cursors[i].position
		tp := client.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		g.read[tp] = max(g.read[tp], p.Offset)
		if x.m.Holds(tp) && r.cursors[i].committed != p.Offset {
			list = append(list, &client.Commit{TopicPartition: tp, Offset: p.Offset, LeaderEpoch: -1})
		}
	}
	if len(list) == 0 {
		return
	}
	x.commit(list)
	for _, c := range list {
		if c.Err == nil {
			if i := r.find(c.TopicPartition); i >= 0 {
				r.cursors[i].committed = c.Offset
			}
		}
	}
}

func (r *reader) find(p client.TopicPartition) int {
	return slices.IndexFunc(r.cursors, func(x readCursor) bool {
		return x.position.Topic == p.Topic && x.position.Partition == p.Partition
	})
}

// syncAssignment drops the cursors of revoked partitions, and adds cursors for newly assigned ones at the group's
// committed offsets.
func (x *memberState) syncAssignment() {
	g, t, r := x.group, x.group.t, x.r
	r.cursors = slices.DeleteFunc(r.cursors, func(y readCursor) bool {
		gone := !x.m.Holds(client.TopicPartition{Topic: y.position.Topic, Partition: y.position.Partition})
		if gone {
			r.fetcher.Drop(y.position)
		}
		return gone
	})
	var missing []client.TopicPartition
	for _, h := range x.m.Owned {
		if r.find(h.TopicPartition) < 0 {
			missing = append(missing, h.TopicPartition)
		}
	}
	if len(missing) == 0 {
		return
	}
	called := t.host.Clock.Now()
	got, err := x.m.Committed(missing)
	if err != nil {
		t.checkMember(x, "offset fetch", err)
		return
	}
	g.recordFetch(x.String(), x.actor, got, called)
	for _, y := range got {
		l := t.log(y.TopicPartition)
		if y.Err != nil || l == nil || !x.m.Holds(y.TopicPartition) {
			continue
		}
		p := &client.Position{Topic: y.Topic, Partition: y.Partition, Offset: max(y.Offset, l.start)}
		if y.Offset >= 0 {
			p.Offset = y.Offset
		}
		r.cursors = append(r.cursors, readCursor{position: p, log: l, sought: true, committed: y.Offset})
		r.fetcher.Add(p)
	}
}

// log returns the oracle's model of a partition of the plan's topics, or nil.
func (t *trial) log(p client.TopicPartition) *partitionLog {
	for _, s := range t.topics {
		if s.plan.Name == p.Topic && int(p.Partition) < len(s.logs) {
			return s.logs[p.Partition]
		}
	}
	return nil
}

// disrupt makes the member leave, crash, stall or change its subscription. It reports whether the incarnation has
// ended.
func (x *memberState) disrupt(d *sim.Draws) bool {
	t := x.group.t
	what := d.Below(6)
	names := []string{
		"member leaves", "member leaves", "member dies", "member dies", "member is silent", "subscription changed",
	}
	x.group.reached[names[what]]++
	switch what {
	case 0, 1:
		err := x.m.Leave(d.Chance(0.5))
		t.checkMember(x, "leave", err)
		return true
	case 2, 3:
		x.m.Forget() // crash: drop all state without leaving the group
		return true
	case 4:
		t.host.Clock.Sleep(x.plan.Session * time.Duration(d.Between(5, 15)) / 10)
	default:
		if x.plan.Pattern == "" && len(x.plan.Topics) > 1 {
			n := d.Between(1, int64(len(x.plan.Topics)))
			x.m.Subscribe(x.plan.Topics[:n])
		}
	}
	return false
}

// replaced reports whether another member with the same group.instance.id has joined the group.
func (x *memberState) replaced() bool {
	return slices.ContainsFunc(x.group.members, func(o *memberState) bool {
		return o != x && o.plan.Instance == x.plan.Instance && o.m != nil && o.m.Joined
	})
}

// end stops the member for good, with or without leaving the group.
func (x *memberState) end(d *sim.Draws) {
	if d.Chance(0.5) {
		if err := x.m.Leave(false); err != nil {
			x.group.t.checkMember(x, "leave", err)
		}
	}
	x.m.Forget()
	x.retired = true
}

// sent saves a request of the member for the zombie to resend.
func (x *memberState) sent(q wire.Message) { x.group.remember(x, q) }
