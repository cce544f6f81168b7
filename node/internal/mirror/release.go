package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
)

const (
	// releaseEvery is how often the controller asks the source about the groups that wait.
	releaseEvery = 500 * time.Millisecond
	// stillWaiting is the age up to which a request shows that its client has not gone back to the source.
	stillWaiting = 2 * time.Second
)

// releaseRound is one examination of the groups that wait.
type releaseRound struct {
	*syncer
	runner *runner
	// held describes each of them, and occupied has those with members at the source.
	held     map[string]*adminapi.MirrorMovingGroup
	occupied map[string]bool
	// fresh can start without offsets of the source, and stopped once they have them.
	fresh   []string
	stopped []source.Group
	// running are those with members at the source.
	running []describedGroup
}

// releaseGroups is the controller's task that lets waiting groups run once they have stopped at the source.
func (r *runner) releaseGroups() {
	s := &syncer{Service: r.Service, client: r.client(r.group, r.link.Load().Source)}
	s.client.Timeout = probeTimeout
	occupied, stalled := map[string]bool{}, map[string]host.Instant{}
	for r.group.Sleep(releaseEvery) {
		s.link = r.link.Load()
		var waiting []waitingGroup
		if s.link.rolls() && r.broker.IsController() {
			waiting = r.gatherWaiting(r.name, occupied)
		}
		occupied = map[string]bool{}
		x := &releaseRound{syncer: s, runner: r, held: map[string]*adminapi.MirrorMovingGroup{}, occupied: occupied}
		if len(waiting) == 0 {
			s.client.Close()
		} else {
			x.run(waiting)
		}
		stalled = x.timeStalls(stalled)
		var held []adminapi.MirrorMovingGroup
		for _, id := range slices.Sorted(maps.Keys(x.held)) {
			held = append(held, *x.held[id])
		}
		r.held.Store(&held)
	}
}

// timeStalls returns since when each held group has not been seen to run at the source, given the last such result.
func (x *releaseRound) timeStalls(before map[string]host.Instant) map[string]host.Instant {
	since := map[string]host.Instant{}
	for _, id := range slices.Sorted(maps.Keys(x.held)) {
		if !x.occupied[id] && !x.committing(id) {
			since[id] = cmp.Or(before[id], x.now())
			x.held[id].StalledSeconds = x.now().Sub(since[id]).Seconds()
		}
	}
	return since
}

func (x *releaseRound) run(waiting []waitingGroup) {
	_, unreachable := x.client.Metadata([]string{})
	requests, byCoordinator := map[string]waitingGroup{}, map[string][]string{}
	for _, w := range waiting {
		requests[w.Group] = w
		x.held[w.Group] = &adminapi.MirrorMovingGroup{Group: w.Group, State: adminapi.GroupWaiting}
		if unreachable != nil {
			x.keep(unreachable, w.Group)
		} else if coordinator, err := x.client.Coordinator(w.Group); err != nil {
			x.keep(err, w.Group)
		} else {
			byCoordinator[coordinator] = append(byCoordinator[coordinator], w.Group)
		}
	}
	for _, coordinator := range slices.Sorted(maps.Keys(byCoordinator)) {
		ids := byCoordinator[coordinator]
		found, err := x.client.Lookup(coordinator, ids)
		if err != nil {
			x.keep(err, ids...)
			continue
		}
		x.runner.activity.observe(found, x.now())
		for _, id := range ids {
			if i := slices.IndexFunc(found, func(g source.Group) bool { return g.ID == id }); i >= 0 {
				x.examine(requests[id], found[i])
			} else if x.broker.Store.Catalog().HasDocument(groupKey(startsPrefix, x.link.Name, id)) {
				x.examine(requests[id], unlistedGroup(id))
			} else if requests[id].Age <= stillWaiting {
				x.fresh = append(x.fresh, id)
			}
		}
	}
	if synced := x.runner.synced.Load(); synced != nil && synced.moved != nil {
		// The last member may leave before the next round of the sync task, which reports an error.
		_ = x.recordStarts(x.running, synced.moved)
	}
	x.conclude(x.fresh, x.change(x.releaseCommands(x.broker.Store.Catalog(), x.fresh)...))
	if ids := x.copiedGroups(); len(ids) > 0 {
		x.conclude(ids, x.move(ids))
	}
}

// keep records the error for which groups stay held.
func (x *releaseRound) keep(why error, ids ...string) {
	x.client.Rotate()
	for _, id := range ids {
		x.held[id].Reason = why.Error()
	}
}

// examine decides about a waiting group that the source knows.
func (x *releaseRound) examine(w waitingGroup, g source.Group) {
	held, seen := x.held[g.ID], x.runner.activity.of(g.ID)
	image, link := x.broker.Store.Catalog(), x.link.compile()
	unrelated := func(o source.Offset) bool { return !link.concerns(image, o.Topic) }
	g.Offsets = slices.DeleteFunc(slices.Clone(g.Offsets), unrelated)
	decided, undecided := x.openStarts(image, g)
	g.Offsets = append(g.Offsets, decided...)
	switch {
	case g.Active:
		x.occupied[g.ID] = true
		m, _ := x.client.Members(g) // the group waits whether or not they can be named
		held.Members, held.Reason = m.Members, "it has members at the source"
		x.running = append(x.running, describedGroup{g, m})
		if mustStop(w.Kind) {
			held.State, held.Reason = adminapi.GroupRefused, refusalText(link.Name, w.Kind)
		}
	case seen.committing(x.now(), true):
		held.Reason = committingText
	case len(undecided) > 0:
		held.Reason = undecidedText(link.Name, g.ID, undecided)
	case x.now().Sub(seen.quietSince) < groupSilence:
		held.Reason = fmt.Sprintf("it must stay empty at the source for %v", groupSilence)
	case w.Age > stillWaiting:
		held.Reason = "it is released with its next request"
	case len(g.Offsets) == 0:
		x.fresh = append(x.fresh, g.ID)
	default:
		x.stopped = append(x.stopped, g)
	}
}

// copiedGroups returns the stopped groups whose records are here, so that one which lags does not delay the others.
func (x *releaseRound) copiedGroups() (ids []string) {
	if len(x.stopped) == 0 {
		return nil
	}
	here := x.gather(x.link.Name)
	for _, g := range x.stopped {
		if failure := x.checkCopied(here, g); failure == nil {
			ids = append(ids, g.ID)
		} else {
			x.held[g.ID].Reason = failure.Error()
		}
	}
	return ids
}

// move copies the final offsets of groups and releases them, as `mirror failover --groups` does.
func (x *releaseRound) move(ids []string) error {
	x.planning.Acquire()
	defer x.planning.Release()
	if err := x.reload(); err != nil || !x.link.rolls() {
		return err
	}
	if x.link.Attempt != nil {
		return errors.New("the mirror is cutting over")
	}
	f, err := x.newFailover(x.link, &adminapi.MirrorFailoverRequest{Planned: true, Groups: "*"})
	if err != nil {
		return err
	}
	f.client, f.movers = x.client, func(id string) bool { return slices.Contains(ids, id) }
	if err := f.moveGroups(); err != nil || len(f.result.Waiting) == 0 {
		return err
	}
	return errors.New(f.result.Waiting[0])
}

// conclude records the outcome of a release.
func (x *releaseRound) conclude(ids []string, err error) {
	if err != nil {
		x.keep(err, ids...)
		return
	}
	for _, id := range ids {
		if x.broker.Store.Catalog().HasDocument(releaseKey(x.link.Name, id)) {
			x.broker.Host.Log.Info("a mirror has released a group", "mirror", x.link.Name, "group", id)
			delete(x.held, id)
		}
	}
}
