package store

import (
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
)

// Every broker has a replica of the catalog. One, three or five of them, as many as the cluster allows and in different racks,
// are the voters of the controller quorum. The active controller proposes one configuration change after the other until that
// holds.

// confChangeEvery is how often the leader tries again what could not be done.
const confChangeEvery = 500 * time.Millisecond

// VotersChosen is the feature that marks the voters as chosen by an operator. Only voters whose directories are lost are then
// replaced automatically.
const VotersChosen = "millrace.voters.chosen"

// keepVoters is the task that maintains the controller quorum.
func (s *Set) keepVoters(w host.Waiter) {
	s.WatchCatalog(w)
	s.changes.Add(w)
	refused := ""
	for !s.stopped() {
		own, ok := s.shards.Load().Get(0)
		if !ok || !own.Status().Serving {
			w.Wait()
			continue
		}
		change, needed := nextConfChange(s.Catalog(), own.Members(), s.o.Node, s.Alive)
		if !needed {
			w.Wait()
			continue
		}
		answer, ok := own.Reform(change)
		if !ok {
			return
		}
		if why, ok := awaitUntil(s.tasks, answer, s.host.Clock.Now().Add(servedFor)); ok && why != "" && why != refused {
			s.host.Log.Info("controller quorum change postponed", "reason", why)
			refused = why
		}
		s.host.Clock.Sleep(confChangeEvery)
	}
}

// holder is a replica of the catalog as the planner sees it.
type holder struct {
	shard.Member
	// gone says that its directory never comes back, here that the node can be heard.
	gone, here bool
	rack       string
}

// nextConfChange returns the next membership change that the catalog needs, or false if there is none. It is a pure function.
func nextConfChange(image *catalog.Image, members []shard.Member, self int32, alive func(int32) bool) (shard.Reform, bool) {
	for _, m := range image.Controllers {
		if !slices.ContainsFunc(members, func(is shard.Member) bool { return is.Replica == m.Replica }) && m.Node != self && alive(m.Node) {
			return shard.Reform{Learn: []shard.Member{{Replica: m.Replica, Node: m.Node, Directory: m.Directory}}}, true
		}
	}
	var voters, spare, lost []holder
	for _, m := range members {
		h := holder{Member: m}
		_, h.gone = image.Gone.Get(m.Directory)
		b, registered := image.Broker(m.Node)
		if registered {
			h.rack, h.here = b.Rack, alive(m.Node) && !b.Fenced && b.Directory == m.Directory
		}
		switch {
		case m.Learner && h.gone:
			return shard.Reform{Leave: []uint64{m.Replica}}, true
		case !m.Learner && h.gone:
			lost = append(lost, h)
		case !m.Learner:
			voters = append(voters, h)
		case h.here:
			spare = append(spare, h)
		}
	}
	if len(lost) > 0 {
		return replaceVoter(image, voters, spare, lost[0], self)
	}
	if votersChosen(image) {
		return shard.Reform{}, false
	}
	return spreadVoters(voters, spare, self)
}

func votersChosen(image *catalog.Image) bool {
	level, _ := image.Features.Get(ordered.String(VotersChosen))
	return level > 0
}

// successorAway says that a broker without a vote is worth waiting for. One that is fenced may never come back, so it is awaited
// only where the votes are chosen: there a vote that has gone does not return by itself.
func successorAway(image *catalog.Image, voters []holder) bool {
	for _, b := range image.Brokers.All {
		_, gone := image.Gone.Get(b.Directory)
		if !gone && (!b.Fenced || votersChosen(image)) && !slices.ContainsFunc(voters, func(v holder) bool { return v.Node == b.Node }) {
			return true
		}
	}
	return false
}

// replaceVoter gives the vote of a directory that is gone to another replica. The vote goes without a successor only when its node
// has left the cluster and nobody can take it.
func replaceVoter(image *catalog.Image, voters, spare []holder, lost holder, self int32) (shard.Reform, bool) {
	if at := bestSpare(voters, spare, lost.Node); at >= 0 {
		return shard.Reform{Vote: []uint64{spare[at].Replica}, Leave: []uint64{lost.Replica}}, true
	}
	if _, registered := image.Broker(lost.Node); registered || successorAway(image, voters) {
		return shard.Reform{}, false
	}
	change := shard.Reform{Leave: []uint64{lost.Replica}}
	if len(voters)%2 == 0 { // of two that have to agree, each can stop the other
		rests := slices.IndexFunc(voters, func(v holder) bool { return v.Node != self && !v.here })
		if rests < 0 {
			rests = slices.IndexFunc(voters, func(v holder) bool { return v.Node != self })
		}
		if rests >= 0 {
			change.Rest = append(change.Rest, voters[rests].Replica)
		}
	}
	return change, true
}

// spreadVoters gives more replicas a vote when there are enough brokers, and moves a vote into a rack that has none.
func spreadVoters(voters, spare []holder, self int32) (shard.Reform, bool) {
	want := 1
	for want+2 <= min(len(voters)+len(spare), 5) {
		want += 2
	}
	var change shard.Reform
	for now := slices.Clone(voters); len(now) < want; {
		at := bestSpare(now, spare, -1)
		change.Vote = append(change.Vote, spare[at].Replica)
		now, spare = append(now, spare[at]), slices.Delete(slices.Clone(spare), at, at+1)
	}
	if len(change.Vote) > 0 {
		return change, true
	}
	for i, v := range voters {
		shares := v.Node != self && slices.ContainsFunc(voters[:i], func(o holder) bool { return o.rack == v.rack })
		for _, c := range spare {
			if shares && c.rack != "" && !slices.ContainsFunc(voters, func(o holder) bool { return o.rack == c.rack }) {
				return shard.Reform{Vote: []uint64{c.Replica}, Rest: []uint64{v.Replica}}, true
			}
		}
	}
	return shard.Reform{}, false
}

// bestSpare chooses who gets a vote: the node that had it, or else one in a rack without one. -1 when there is nobody.
func bestSpare(voters, spare []holder, node int32) int {
	best, rank := -1, -1
	for i, c := range spare {
		is := 0
		if !slices.ContainsFunc(voters, func(v holder) bool { return v.rack == c.rack }) {
			is = 1
		}
		if c.Node == node {
			is = 2
		}
		if is > rank {
			best, rank = i, is
		}
	}
	return best
}
