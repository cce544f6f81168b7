package node

import (
	"time"

	"millrace/net/wire"
	"millrace/node/balance"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/node/store"
)

const (
	// surveyEvery is how often the catalog's leader asks all brokers what they hold.
	surveyEvery = 30 * time.Second
	// planEvery bounds how often it plans while moves end and others wait for them.
	planEvery = time.Second
	// surveyTime bounds how long it waits for one of them.
	surveyTime = 2 * time.Second
	// emptyFor is how long a shard stays that has no partitions.
	emptyFor = 10 * time.Minute
	// mostAtOnce is how many partitions one command moves.
	mostAtOnce = 1000
)

// Calls between nodes about what they hold.
const (
	callLoad     = store.FirstCall + 4 // the answer is a balance.Load
	callBalanced = store.FirstCall + 5 // a balanceQuestion for the catalog's leader; the answer is a ToldBalance
)

// balancer moves partitions while this node leads the catalog; otherwise it rests. A cluster of one broker, or below level 4, has
// nothing to balance: its balancer waits for another image.
type balancer struct {
	broker          *Broker
	stopping, ended *host.Future[struct{}]
	// survey is the last one; it has no loads while another node leads.
	survey *host.Snapshot[survey]
	// requested is the last request to balance now; requests wakes the task for it.
	requested *host.Snapshot[balanceRequest]
	requests  *host.Watchers

	// The rest belongs to the task. There is when a broker was seen last; both are read by key only.
	there  map[int32]host.Instant
	meters map[int32]*balance.Meters
	// empty are the shards without partitions, and since when. Read by key only.
	empty map[uint64]host.Instant
	// planned are the moves that were under way at the last plan, more says that their end may allow others.
	planned ordered.Map[catalog.PartitionID, *catalog.Move]
	more    bool
}

// survey is what the brokers have told.
type survey struct {
	loads []balance.Load
	at    host.Instant
}

func startBalancer(b *Broker) *balancer {
	t := &balancer{
		broker: b, stopping: host.NewFuture[struct{}](b.host.Tasks), ended: host.NewFuture[struct{}](b.host.Tasks),
		survey: host.NewSnapshot(b.host.Tasks, &survey{}), there: map[int32]host.Instant{}, meters: map[int32]*balance.Meters{},
		requested: host.NewSnapshot(b.host.Tasks, &balanceRequest{}), requests: host.NewWatchers(b.host.Tasks),
	}
	b.host.Tasks.Go("node.balancer", t.run)
	return t
}

func (t *balancer) stop() {
	t.stopping.Set(struct{}{})
	t.ended.Get()
}

func (t *balancer) over() bool { _, over := t.stopping.Try(); return over }

// run is the task.
func (t *balancer) run() {
	b := t.broker
	defer t.ended.Set(struct{}{})
	w := b.host.Tasks.NewWaiter()
	t.stopping.Watch(w)
	b.set.WatchCatalog(w)
	defer b.set.UnwatchCatalog(w)
	t.requests.Add(w)
	defer t.requests.Remove(w)
	var surveyAt, planAt host.Instant
	seen, served := b.set.Catalog(), t.requested.Load()
	for !t.over() {
		now, image := b.host.Clock.Now(), b.set.Catalog()
		if !balances(image) {
			w.Wait()
			continue
		}
		if image.Brokers != seen.Brokers || image.Resources != seen.Resources { // a broker has come, or is to be drained
			surveyAt = min(surveyAt, now.Add(planEvery))
		}
		if image.Topics.Len() > seen.Topics.Len() && len(t.options(image).LeaderRacks) > 0 { // placement ignores the preferred racks
			surveyAt = min(surveyAt, now.Add(planEvery))
		}
		if request := t.requested.Load(); request != served {
			served, surveyAt = request, now
		}
		seen = image
		fresh := now >= surveyAt
		if fresh {
			surveyAt = now.Add(surveyEvery)
			if t.leads() {
				t.ask(image)
				t.sweep(image, now)
			} else {
				t.rest()
			}
		}
		ended := t.more && image.Moves != t.planned // so that others can begin
		if len(t.there) > 0 && (fresh || ended && now >= planAt) {
			t.plan()
			planAt = b.host.Clock.Now().Add(planEvery)
		} else if ended {
			w.WaitUntil(min(planAt, surveyAt))
			continue
		}
		w.WaitUntil(surveyAt)
	}
}

// balances says that there is something to balance.
func balances(image *catalog.Image) bool {
	return image.Level() >= level.Four && image.Brokers.Len() > 1
}

func (t *balancer) leads() bool { return t.broker.set.Controller() == t.broker.config.NodeID }

// rest forgets everything: who leads next, or again, begins anew.
func (t *balancer) rest() {
	if len(t.there) == 0 {
		return
	}
	clear(t.there)
	clear(t.meters)
	clear(t.empty)
	t.more = false
	t.survey.Store(&survey{})
}

// ask asks all brokers.
func (t *balancer) ask(image *catalog.Image) {
	b := t.broker
	var loads []balance.Load
	for _, r := range image.Brokers.All {
		if t.over() {
			return
		}
		l, ok := t.loadOf(r)
		now := b.host.Clock.Now()
		if _, known := t.there[r.Node]; !known || b.set.Alive(r.Node) && !r.Fenced {
			t.there[r.Node] = now
		}
		if !ok {
			l = balance.Load{Node: r.Node, Silent: max(now.Sub(t.there[r.Node]), 1)}
		} else {
			m := t.meters[r.Node]
			if m == nil {
				m = &balance.Meters{}
				t.meters[r.Node] = m
			}
			m.Rate(&l, time.Duration(now))
		}
		loads = append(loads, l)
	}
	t.survey.Store(&survey{loads, b.host.Clock.Now()})
}

// sweep removes shards that have been empty for some time: a new topic would use them again.
func (t *balancer) sweep(image *catalog.Image, now host.Instant) {
	still := map[uint64]host.Instant{}
	var c catalog.RemoveShards
	for _, s := range image.Shards.All {
		if s.Partitions > 0 {
			continue
		}
		since, ok := t.empty[s.ID]
		if !ok {
			since = now
		}
		if still[s.ID] = since; now.Sub(since) >= emptyFor {
			c.Shards = append(c.Shards, s.ID)
		}
	}
	t.empty = still
	if len(c.Shards) == 0 {
		return
	}
	result := t.broker.set.Change(c, t.broker.host.Clock.Now().Add(surveyTime))
	if result.Error != wire.ErrNone {
		t.broker.host.Log.Warn("empty shards cannot be removed", "shards", len(c.Shards), "error", result.Message)
	}
}

// loadOf asks one broker; false when it does not answer.
func (t *balancer) loadOf(r *catalog.Broker) (balance.Load, bool) {
	b := t.broker
	if r.Node == b.config.NodeID {
		return t.load(), true
	}
	if r.Fenced || !b.set.Alive(r.Node) {
		return balance.Load{}, false
	}
	answer, err := b.set.Links().CallBulk(r.Node, callLoad, nil, b.host.Clock.Now().Add(surveyTime))
	if err != nil {
		return balance.Load{}, false
	}
	defer answer.Release()
	l, err := balance.Decode(answer.Bytes())
	l.Node = r.Node
	return l, err == nil
}

// load is what this node holds. The traffic is what was counted since its start.
func (t *balancer) load() balance.Load {
	b := t.broker
	l := balance.Load{Node: b.config.NodeID}
	if usage, err := b.host.Disk.Usage(); err == nil {
		l.Total, l.Free = usage.Total, usage.Free
	}
	for _, t := range b.set.Catalog().Topics.All {
		holds := balance.TopicLoad{Topic: t.ID}
		for i := range t.Partitions {
			if at, code := b.set.Follow(t.ID, int32(i)); code == wire.ErrNone {
				holds.Partitions = append(holds.Partitions, balance.PartitionLoad{
					Index: int32(i), Bytes: at.Log.View().Bytes, Traffic: at.Traffic.BytesIn.Load() + at.Traffic.BytesOut.Load(),
				})
			}
		}
		if len(holds.Partitions) > 0 {
			l.Topics = append(l.Topics, holds)
		}
	}
	return l
}

// BalanceConfig switches the moves off and on.
const BalanceConfig = "balance.enable"

// plan proposes what is to be moved now.
func (t *balancer) plan() {
	b := t.broker
	t.more = false
	image, code := b.set.ReadCatalog(b.host.Clock.Now().Add(surveyTime))
	if code != wire.ErrNone {
		return
	}
	wall, plan := b.host.Clock.Wall().UnixMilli(), t.options(image).Plan
	if !b.layers(image).Bool(BalanceConfig) {
		plan = balance.Regrow
	}
	p := plan(image, t.survey.Load().loads, wall)
	t.more, t.planned = len(p.Moves)+p.Later+image.Moves.Len() > 0, image.Moves
	for _, c := range byReason(p.Moves) {
		if t.over() {
			return
		}
		c.Token, c.Begun = b.topics.newID(), wall
		result := b.set.Change(c, b.host.Clock.Now().Add(surveyTime))
		if result.Error != wire.ErrNone {
			b.host.Log.Warn("partitions cannot be moved", "reason", c.Reason, "partitions", len(c.Moves), "error", result.Message)
			return
		}
		b.host.Log.Info("partitions move", "reason", c.Reason, "partitions", len(c.Moves))
	}
}

// byReason makes a command for each reason, or several when it is about many partitions, in the order of the first of each.
func byReason(moves []balance.Move) []catalog.MovePartitions {
	var commands []catalog.MovePartitions
	last := map[string]int{}
	for _, m := range moves {
		i, ok := last[m.Reason]
		if !ok || len(commands[i].Moves) >= mostAtOnce {
			i = len(commands)
			last[m.Reason], commands = i, append(commands, catalog.MovePartitions{Reason: m.Reason})
		}
		commands[i].Moves = append(commands[i].Moves, m.Reassignment)
	}
	return commands
}
