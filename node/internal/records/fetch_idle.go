package records

import (
	"cmp"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
)

// Idle partitions of a fetch session (decision 72).
//
// A partition is idle if the client has all of its records and offsets. A fetch visits only the other, active ones. An
// idle partition becomes active when a request names it, when its log changes, or when the fetchConditions change.

// fetchConditions is everything that a partition's response depends on, apart from its log and the client's position.
type fetchConditions struct {
	// image has the topics, assignments and ACLs. cluster counts the changes of leaders, ISRs and local replicas.
	image               *catalog.Image
	cluster             uint64
	principal           *access.Who
	rack                string
	version             int16
	committed, follower bool
	// mirrorPeriod changes whenever noteMirror must see all topics again.
	mirrorPeriod int64
	// useDay changes whenever noteReads must see all topics again.
	useDay catalog.Day
}

func (f *fetchRun) conditions() fetchConditions {
	c := fetchConditions{
		image: f.broker.Store.Catalog(), cluster: f.broker.Store.Changes(), principal: f.req.Principal,
		rack: f.rack, version: f.req.Version, committed: f.committed, follower: f.follower,
	}
	c.useDay = f.broker.UseDay(c.image)
	if f.req.ClientID == adminapi.MirrorClientID {
		c.mirrorPeriod = int64(f.req.Arrived) / int64(mirrorRefresh)
	}
	return c
}

// idleState is what a session keeps for a partition that has been idle.
type idleState struct {
	trigger host.Trigger
	// position is the index in fetchSession.idle, or -1 while the partition is active.
	position int
	// topic, at and leads are the result of fetchRun.find under the session's conditions.
	topic *catalog.Topic
	at    store.Partition
	leads bool
}

// activate moves a partition to the end of the active ones, if it is idle.
func (s *fetchSession) activate(p *fetchPartition) {
	if p.idle == nil || p.idle.position < 0 {
		return
	}
	last := len(s.idle) - 1
	moved := s.idle[last]
	s.idle[p.idle.position], moved.idle.position = moved, p.idle.position
	s.idle[last] = nil
	s.idle, p.idle.position = s.idle[:last], -1
	s.active = append(s.active, p)
}

func (s *fetchSession) activateAll() {
	for _, p := range s.idle {
		p.idle.position = -1
	}
	s.active = append(s.active, s.idle...)
	clear(s.idle)
	s.idle = s.idle[:0]
}

// activateChanged activates the partitions whose responses may have changed.
func (s *fetchSession) activateChanged(now fetchConditions) {
	if now != s.conditions {
		s.activateAll()
	}
	var few [8]*host.Trigger
	for _, t := range s.changed.Take(few[:0]) {
		s.activate(t.Value.(*fetchPartition))
	}
}

// begin returns the partitions that a fetch visits first, in the order of their turns.
func (s *fetchSession) begin(now fetchConditions) []*fetchPartition {
	s.activateChanged(now)
	s.conditions = now
	return sortByTurn(s.active)
}

func sortByTurn(list []*fetchPartition) []*fetchPartition {
	slices.SortFunc(list, func(a, b *fetchPartition) int { return cmp.Compare(a.turn, b.turn) })
	return list
}

// close removes the session's triggers from the logs. All of its partitions are then active.
func (s *fetchSession) close() {
	s.activateAll()
	for _, p := range s.active {
		p.unwatch()
	}
}

func (p *fetchPartition) unwatch() {
	if p.idle != nil {
		p.idle.trigger.Disarm()
	}
}

// addChanged adds and reads the idle partitions that have changed since the fetch began. Their lookups were valid then.
func (f *fetchRun) addChanged() {
	s := f.session
	if s == nil || len(s.idle) == 0 {
		return
	}
	s.activateChanged(f.conditions())
	added := sortByTurn(s.active[len(f.items):])
	f.items = slices.Grow(f.items, len(added))
	for _, p := range added {
		was := p.idle
		f.items = append(f.items, fetchItem{
			want: p, topic: was.topic, at: was.at, leads: was.leads, log: was.at.Log, preferred: -1,
		})
		item := &f.items[len(f.items)-1]
		f.watchLog(item)
		f.read(item)
	}
}

// endTurn updates the session after a response. Partitions that returned records go last, so that all get a turn when
// responses are full.
func (f *fetchRun) endTurn() {
	s := f.session
	clear(s.active)
	s.active = s.active[:0]
	for i := range f.items {
		item := &f.items[i]
		if item.bytes > 0 {
			item.want.turn = s.nextTurn()
		}
		if !f.caughtUp(item) || !s.makeIdle(item) {
			s.active = append(s.active, item.want)
		}
	}
}

// caughtUp reports whether further fetches of a partition would return nothing, however long they wait.
func (f *fetchRun) caughtUp(item *fetchItem) bool {
	switch {
	case item.bytes > 0 || item.code != wire.ErrNone || item.log == nil:
		return false
	case item.beyond || item.standIn || item.view.Dropped:
		return false
	case item.want.offset < f.end(item.view) || item.want.offset > item.view.End:
		return false
	case !item.view.Whole: // holes change the result of the lookup
		return false
	case item.leads:
		return true
	case item.at.Shard.Status().Serving: // a leader that was under repair at the lookup
		return false
	}
	return !f.outsideISR(item) && !f.leaderUnknown(item)
}

// makeIdle adds a partition to the idle ones. It returns false if the log has changed since it was read.
func (s *fetchSession) makeIdle(item *fetchItem) bool {
	p := item.want
	if p.idle == nil {
		p.idle = &idleState{trigger: host.Trigger{Set: &s.changed, Value: p}, position: -1}
	}
	item.log.Arm(&p.idle.trigger)
	if item.log.View() != item.view {
		return false
	}
	p.idle.topic, p.idle.at, p.idle.leads = item.topic, item.at, item.leads
	p.idle.position = len(s.idle)
	s.idle = append(s.idle, p)
	return true
}
