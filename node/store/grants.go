package store

import (
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/diskhealth"
)

const (
	// minTakeoverDelay is the least time for which one replica of two must be silent before the other continues alone. It
	// exceeds a stall of one second by the time to reconnect.
	minTakeoverDelay = 1300 * time.Millisecond
	// grantTimeout limits the wait for a change of grants, and grantRetry is the pause after one.
	grantTimeout = time.Second
	grantRetry   = 20 * time.Millisecond
	// handOverGrantsTimeout limits each of the two waits for grants in a graceful shutdown.
	handOverGrantsTimeout = 1500 * time.Millisecond
)

// pairOptions returns the options of a shard with two replicas, or nil for any other.
func (s *Set) pairOptions(id uint64, members []shard.Member) *shard.PairOptions {
	if id == 0 || len(members) != 2 {
		return nil
	}
	return &shard.PairOptions{
		Incarnation: s.identity.Incarnation, Disks: s.pairDisks,
		Silence: max(minTakeoverDelay, s.o.TakeoverDelay), SilenceAtStart: max(minTakeoverDelay, s.o.SessionTimeout),
		Grant: func(id uint64) (catalog.Grant, bool) {
			p, _ := s.pairOf(s.metadata.published.Peek(), id)
			return p.grant, p.peerFit
		},
	}
}

// pairDisks implements shard.PairOptions.Disks.
func (s *Set) pairDisks(node int32) shard.PairDisks {
	d := shard.PairDisks{Own: s.Disk().Latency}
	if s.cluster == nil {
		return d
	}
	if r, ok := s.cluster.disks.Peek().Get(ordered.Int(node)); ok {
		d.Known, d.Peer = s.host.Clock.Now().Sub(r.At) <= diskhealth.MaxReportAge, r.Load.Latency
	}
	return d
}

// pairView is what the catalog and the peer's announcements say about a local shard with two replicas.
type pairView struct {
	grant catalog.Grant
	own   uint64
	// peerYields is set if the other replica's broker is reachable, but is shutting down or has less disk space than
	// produce requests need. peerFit is set if it is reachable, registered and neither.
	peerYields, peerFit bool
	// peerLost is set if its directory was declared lost.
	peerLost bool
}

// pairOf returns false for a shard that uses no grant.
func (s *Set) pairOf(image *catalog.Image, id uint64) (pairView, bool) {
	listed, ok := image.Shard(id)
	if !ok || !image.UsesGrant(listed) || s.cluster == nil {
		return pairView{}, false
	}
	p := pairView{grant: listed.Grant, own: s.Moves.OwnReplica(listed)}
	peer := listed.Members[0]
	if peer.Replica == p.own {
		peer = listed.Members[1]
	}
	state, reachable := s.cluster.view.Peek().alive.Get(ordered.Int(peer.Node))
	stopping := state.leaving && !state.disk.Stalled && !state.disk.Withdrawn // those are announced in the same way
	p.peerYields = stopping || (state.full && s.space.Current.Peek().Produce)
	// A broker that has not registered since a recovery might still receive a grant that the recovery has lost.
	p.peerFit = reachable && !p.peerYields && !recovery.AbsentSinceRecovery(image, peer.Node)
	p.peerLost = image.DeclaredLost(peer.Directory)
	return p, p.own != 0
}

// eachPair calls visit for the local shards that use a grant.
func (s *Set) eachPair(image *catalog.Image, visit func(*shard.Shard, pairView)) {
	for id, local := range s.shards.Load().All {
		if id == 0 || len(local.Members()) != 2 {
			continue
		}
		if p, ok := s.pairOf(image, local.ID()); ok {
			visit(local, p)
		}
	}
}

// wantsClaim reports whether a replica should ask to continue alone.
func wantsClaim(p pairView, status *shard.Status) bool {
	switch {
	case !p.grant.Eligible(p.own), status.Retired(), status.Pair.Alone, status.Pair.Releasing:
		return false
	case p.grant.Holder == p.own:
		return true // after its restart or a failed release; whatever it lacks, the other replica may not lead
	case !status.Pair.Complete, awaitsPeer(p, status):
		return false
	}
	// A peer that yields first transfers its leadership.
	return status.Pair.PeerAbsent || p.peerLost || (p.peerYields && status.Serving)
}

// awaitsPeer reports whether an eligible replica needs the other, because it has dropped the tail of its WAL. Declaring
// the other's directory lost gives up what only that one had.
func awaitsPeer(p pairView, status *shard.Status) bool {
	return status.Pair.DroppedTail && p.grant.Holder == 0 && !p.peerLost
}

// followGrants is the task that tells the local shards of two replicas about their grants, and claims and releases them.
func (s *Set) followGrants(w host.Waiter) {
	s.WatchCatalog(w)
	s.changes.Add(w)
	told := map[*shard.Shard]pairView{}
	for !s.tasks.StoppedOrFailed() {
		image, previous := s.Catalog(), told
		told = make(map[*shard.Shard]pairView, len(previous))
		c := catalog.ChangeGrants{Node: s.o.Node, Directory: s.identity.Directory, Incarnation: s.identity.Incarnation}
		waiting := false
		s.eachPair(image, func(local *shard.Shard, p pairView) {
			told[local] = p
			if previous[local] != p {
				local.GrantChanged()
			}
			switch status := local.Status(); {
			case status.Pair.Epoch != p.grant.Epoch:
			case status.Pair.Releasable:
				c.Changes = append(c.Changes, catalog.GrantChange{Shard: local.ID(), Epoch: p.grant.Epoch, Release: true})
			case !wantsClaim(p, status):
			case s.mayClaim(image):
				c.Changes = append(c.Changes, catalog.GrantChange{Shard: local.ID(), Epoch: p.grant.Epoch})
			default:
				waiting = true
			}
		})
		switch {
		case len(c.Changes) > 0 && s.Controller() >= 0:
			s.changeGrants(c)
		case waiting:
			w.WaitUntil(s.host.Clock.Now().Add(retryEvery))
		default:
			w.Wait()
		}
	}
}

// mayClaim reports whether this broker serves clients. Otherwise its claim would only keep the other replica from serving.
func (s *Set) mayClaim(image *catalog.Image) bool {
	own, listed := image.Broker(s.o.Node)
	registered := listed && own.Incarnation == s.identity.Incarnation && !own.Fenced
	disk := s.Disk()
	return registered && s.leaving.Load() == 0 && !disk.Stalled && !disk.Withdrawn
}

func (s *Set) changeGrants(c catalog.ChangeGrants) {
	before := s.Catalog()
	s.Change(c, s.peers.Deadline(grantTimeout))
	after := s.Catalog()
	changed, claimed, released := false, 0, 0
	for _, change := range c.Changes {
		was, _ := s.pairOf(before, change.Shard)
		is, ok := s.pairOf(after, change.Shard)
		changed = changed || is.grant.Epoch != change.Epoch
		switch {
		case !ok || is.grant.Holder == was.grant.Holder:
		case is.grant.Holder == is.own:
			claimed++
		case was.grant.Holder == was.own:
			released++
		}
	}
	if claimed > 0 {
		s.host.Log.Info("continuing without the other of two replicas", "shards", claimed)
	}
	if released > 0 {
		s.host.Log.Info("the other of two replicas is in sync again", "shards", released)
	}
	if !changed {
		s.host.Clock.Sleep(grantRetry)
	}
}

// awaitGrants waits, during a graceful shutdown, while a grant with a fit peer is in a state for which pending is true.
func (s *Set) awaitGrants(deadline host.Instant, pending func(pairView) bool) {
	deadline = min(deadline, s.host.Clock.Now().Add(handOverGrantsTimeout))
	for s.host.Clock.Now() < deadline && !s.tasks.StoppedOrFailed() {
		done := true
		s.eachPair(s.Catalog(), func(_ *shard.Shard, p pairView) { done = done && !(p.peerFit && pending(p)) })
		if done {
			return
		}
		s.host.Clock.Sleep(grantRetry)
	}
}
