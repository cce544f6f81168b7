package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/level"
	"millrace/sim/client"
)

// In some plans an operator reassigns partitions under load and faults: to another order, to fewer or more replicas, including
// compacted and internal topics and topics that are deleted meanwhile. Some reassignments are cancelled or replaced. All
// checks hold across reassignments, with a partition as one log. In addition:
//
//	M1  at most one shard accepts records for a partition (homes.go)
//	M2  in the end, no data of a partition remains where the cluster metadata has no replica
//	M3  a data directory that was declared lost neither acknowledges nor votes (membership_silent.go)
//	M4  files that two shards share are never modified
//	M5  metadata shows the old replicas or the new ones, in their order
//
// Without faults, a reassignment finishes within a minute.

// reassigner is the workload of Plan.Moves.
type reassigner struct {
	noHooks
	t      *trial
	client *client.Client
	places *places
}

// newReassigner returns a workload for every plan, since a cluster also reassigns partitions by itself.
func newReassigner(t *trial) workload { return &reassigner{t: t, places: t.oracle.places} }

func (m *reassigner) start() {
	if len(m.t.plan.Moves) == 0 {
		return
	}
	m.t.spawn("mover", func() {
		m.client = m.t.newClient("mover", ActorPlan{})
		m.run()
		m.client.Close()
	})
}

// run carries out the moves of the plan.
func (m *reassigner) run() {
	t := m.t
	for _, p := range t.plan.Moves {
		for t.oracle.acked < p.After || !upgradedTo(t, level.Four) {
			if t.stop {
				return
			}
			t.host.Clock.Sleep(5 * time.Millisecond)
		}
		m.move(p)
	}
}

// move is one move of the plan, with what follows it.
func (m *reassigner) move(p MovePlan) {
	t := m.t
	topic := p.Topic
	if topic == latestTopic {
		topic = t.oracle.latest
	}
	if err := m.client.Refresh(topic); err != nil || m.client.Topic(topic) == nil {
		t.world.Note("admin: %s is not reassigned: %v", topic, err)
		return
	}
	at := m.places.at(topic, p.Partition%int32(len(m.client.Topic(topic).Partitions)))
	if at == nil || !m.ask(at, p.First, p.Replicas) {
		return
	}
	if p.Strike != nil {
		m.strike(at, p.Strike)
	}
	if p.Then == "" {
		return
	}
	for end := t.host.Clock.Now().Add(p.Wait); t.host.Clock.Now() < end && !t.stop; {
		t.host.Clock.Sleep(min(p.Wait, 5*time.Millisecond))
	}
	if !t.stop {
		m.list(p.First + 1)
		m.ask(at, p.First, p.Other)
	}
}

// ask asks for a list of replicas, or for the end of a move when it is nil, until a broker has answered. False says that the
// partition does not move, or may not.
func (m *reassigner) ask(at *place, first int, wanted []int32) bool {
	t := m.t
	for try := range 20 {
		replicas := staying(t, wanted)
		if len(replicas) < len(wanted) { // the next disk that is lost may be the only one that has the partition
			return false
		}
		addr := t.brokers[(first+try)%len(t.brokers)].addr()
		at = m.places.at(at.topic, at.key.partition) // another topic may have the name by now
		known := func(id int32) bool { return t.brokers[id-1].started && !t.brokers[id-1].leaves }
		at.asked(replicas)
		err := client.Reassign(m.client, addr, at.topic, at.key.partition, replicas)
		at.answered(replicas, err)
		m.places.met(t, at, replicas)
		t.world.Note("admin: reassign %s-%d to %v: %v", at.topic, at.key.partition, replicas, err)
		switch {
		case err == nil && replicas == nil:
			t.world.Struck("move cancelled")
			return true
		case err == nil:
			t.world.Struck("move asked for")
			return true
		case client.IsCode(err, wire.ErrNoReassignmentInProgress) && replicas == nil, client.IsCode(err, wire.ErrUnknownTopicOrPartition):
			return false
		case client.IsCode(err, wire.ErrInvalidReplicaAssignment) && !all(replicas, known): // a broker that nobody has heard of yet
		case m.tooEarly(err):
		default:
			t.check(at.topic, "reassign", err)
		}
		if t.stop {
			return false
		}
		t.host.Clock.Sleep(20 * time.Millisecond)
	}
	return false
}

func all[T any](list []T, is func(T) bool) bool {
	return !slices.ContainsFunc(list, func(x T) bool { return !is(x) })
}

// list asks any broker what is on its way. What it says must have been asked for.
func (m *reassigner) list(broker int) {
	t := m.t
	all, err := client.Reassignments(m.client, t.brokers[broker%len(t.brokers)].addr())
	if !m.tooEarly(err) {
		t.check("moves", "list reassignments", err)
	}
	for _, r := range all {
		m.places.listed(t, r)
	}
}

// tooEarly says that a broker may not have had moves when the client connected to it, or may not have heard that the upgrade is
// finished. Versions hold for a connection, so the next request gets another one.
func (m *reassigner) tooEarly(err error) bool {
	if m.t.plan.Upgrade == nil || !client.IsCode(err, wire.ErrUnsupportedVersion) {
		return false
	}
	m.client.Close()
	return true
}

// places are which replicas partitions may have.
type places struct {
	of map[partitionKey]*place
	// named are the newest by the names of their topics, as requests for moves have them. A broker that lags may show older ones.
	named map[string][]*place
	// moved are those that somebody has asked to be moved, in the order of that.
	moved []*place
	// early are the lists that were asked for before any metadata has shown the partition.
	early map[partitionKey][][]int32
}

// place is where a partition may be.
type place struct {
	topic string
	key   partitionKey
	// shown are the lists that a broker may show: the first one, and all that were asked for.
	shown [][]int32
	// doubts are lists that a broker has shown and of which nobody knew then who had decided on them.
	doubts [][]int32
	// may are what the catalog may have, lost says that a request without an answer may come at any time.
	may  []standing
	lost bool
	// moves says that somebody has asked for a move.
	moves bool
}

// standing is a list of replicas, and the one that follows it, if a move is under way.
type standing struct{ now, next []int32 }

// at is the partition that a request for a move means; nil when no metadata has shown it.
func (p *places) at(topic string, partition int32) *place {
	i := slices.IndexFunc(p.named[topic], func(x *place) bool { return x.key.partition == partition })
	if i < 0 {
		return nil
	}
	x := p.named[topic][i]
	if !x.moves {
		x.moves = true
		p.moved = append(p.moved, x)
	}
	return x
}

// add notes a partition that metadata shows for the first time.
func (p *places) add(x *place) {
	p.of[x.key] = x
	p.named[x.topic] = slices.DeleteFunc(p.named[x.topic], func(o *place) bool { return o.key.partition == x.key.partition })
	p.named[x.topic] = append(p.named[x.topic], x)
	for _, replicas := range p.early[x.key] {
		x.mayMove(replicas)
	}
}

// met notes that a request may have met another topic than the one it was for: that was deleted, and its name given again.
func (p *places) met(t *trial, at *place, replicas []int32) {
	image := t.oracle.homes.newest()
	if image == nil {
		return
	}
	topic, ok := image.Topic(at.topic)
	if !ok || wire.UUID(topic.ID) == at.key.topic {
		return
	}
	key := partitionKey{wire.UUID(topic.ID), at.key.partition}
	if x := p.of[key]; x != nil {
		x.mayMove(replicas)
	} else {
		p.early[key] = append(p.early[key], replicas)
	}
}

// mayMove notes a request that was for another topic of the name.
func (x *place) mayMove(replicas []int32) {
	x.asked(replicas)
	x.lost = true
}

// seen takes the replicas that a broker shows.
func (o *oracle) seen(topic string, id wire.UUID, partition int32, replicas []int32) {
	key := partitionKey{id, partition}
	x := o.places.of[key]
	if x == nil {
		x = &place{topic: topic, key: key, shown: [][]int32{replicas}, may: []standing{{now: replicas}}}
		o.places.add(x)
	}
	if _, led := o.epochs[key]; !led {
		x.asked(replicas) // before it is made it may get other replicas at any time
	}
	x.show(o.trial, replicas)
}

func (x *place) shows(replicas []int32) bool {
	return slices.ContainsFunc(x.shown, func(list []int32) bool { return slices.Equal(list, replicas) })
}

// asked notes a request before it is sent.
func (x *place) asked(replicas []int32) {
	if replicas != nil && !x.shows(replicas) {
		x.shown = append(x.shown, replicas)
	}
}

// answered notes what came of it.
func (x *place) answered(replicas []int32, err error) {
	var code wire.ErrorCode
	refused := errors.As(err, &code) && code != wire.ErrRequestTimedOut
	var may []standing
	for _, s := range x.may {
		switch {
		case err == nil && replicas == nil:
			may = append(may, standing{now: s.now})
		case err == nil:
			if may = append(may, standing{s.now, replicas}); s.next != nil {
				may = append(may, standing{s.next, replicas}) // it was there before
			}
		case replicas == nil && code == wire.ErrNoReassignmentInProgress: // it is there, or a broker has asked twice
			if may = append(may, standing{now: s.now}); s.next != nil {
				may = append(may, standing{now: s.next})
			}
		default:
			may = append(may, s)
		}
	}
	x.may, x.lost = may, x.lost || err != nil && !refused && errors.Is(err, client.ErrUnanswered) || code == wire.ErrRequestTimedOut
}

// ends says that a partition may have these replicas when all moves have ended.
func (x *place) ends(replicas []int32) bool {
	return x.lost && x.shows(replicas) || slices.ContainsFunc(x.may, func(s standing) bool {
		if s.next != nil {
			return slices.Equal(s.next, replicas)
		}
		return slices.Equal(s.now, replicas)
	})
}

// listed takes what a broker says of a move. The list has names only: it may mean an earlier topic of the name, or a later one than metadata has shown.
func (p *places) listed(t *trial, r client.Reassignment) {
	for _, x := range p.of { //host:ordered whether there is one
		if x.topic == r.Topic && x.key.partition == r.Partition && !slices.Contains(p.named[r.Topic], x) {
			return
		}
	}
	for _, x := range p.named[r.Topic] {
		if x.key.partition == r.Partition && !t.oracle.homes.deleted(x.key.topic) {
			x.show(t, r.Target())
		}
	}
}

func (x *place) String() string { return fmt.Sprintf("%s-%d", x.topic, x.key.partition) }
