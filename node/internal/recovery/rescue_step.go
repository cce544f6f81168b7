package recovery

import (
	"slices"

	"millrace/node/catalog"
)

// RescueStep is what the active controller does next for a shard.
type RescueStep uint8

const (
	// RescueNone means that there is nothing to do until the catalog changes.
	RescueNone RescueStep = iota
	// RescueFence fences the shard, once the sessions of its missing brokers have expired and it has no leader.
	RescueFence
	// RescueEvacuate records the Selection of a fenced shard, and reassigns its partitions.
	RescueEvacuate
	// RescueRemove removes an empty shard that has no leader to do so.
	RescueRemove
	// RescueRelocate places the partitions that the shard has not created yet elsewhere.
	RescueRelocate
)

// MayNeedRescue reports whether NextRescueStep can be other than RescueNone while the shard and the brokers stay as
// they are.
func MayNeedRescue(image *catalog.Image, listed *catalog.Shard) bool {
	stopped := !listed.IsMajority(image.Present(listed)) && listed.Partitions > 0 && !image.UsesGrant(listed)
	return listed.Fence != nil || stopped || mayHideOrphans(image, listed) || lacksGrantHolder(image, listed)
}

// NextRescueStep returns the step that the catalog allows for a shard.
func NextRescueStep(image *catalog.Image, listed *catalog.Shard) RescueStep {
	switch {
	case !MayNeedRescue(image, listed):
		return RescueNone
	case listed.Partitions == 0:
		return RescueRemove
	case listed.Fence != nil:
		return RescueEvacuate
	case lacksGrantHolder(image, listed):
		return RescueRelocate
	case mayHaveLostDecision(image, listed), onlyReceives(image, listed):
		return RescueNone
	case hasUnaccountedMember(image, listed):
		// That member may have continued without the others. Also, only a leader reclaims a shard's strays, and a fenced
		// shard never has one again.
		return RescueNone
	}
	// Fencing needs no operator if every majority includes one of the remaining replicas, because they then have every
	// acknowledged entry. That holds even if the missing brokers are only cut off: once the remaining replicas have
	// promised, the others are too few to commit.
	if _, provable := QuorumLost(len(listed.Members), len(image.Present(listed))); provable {
		return RescueFence
	}
	return RescueNone
}

// hasUnaccountedMember reports whether a member has neither returned nor been declared lost since a recovery.
func hasUnaccountedMember(image *catalog.Image, listed *catalog.Shard) bool {
	return slices.ContainsFunc(listed.Members, func(m catalog.Member) bool {
		b, _ := image.Broker(m.Node)
		return AbsentSinceRecovery(image, m.Node) && !image.DeclaredLost(b.Directory)
	})
}

// Selection is the choice of a fenced shard's authoritative replica. Unlike Verdict.Best, it counts only the promises
// that are durable.
type Selection struct {
	// Source is the replica to record in the catalog. Its Replica is 0 if there is none yet.
	Source Survivor
	// Clean is set if Source has every entry and record that the shard has acknowledged.
	Clean bool
	// AllPromised is set if no present member has yet to promise.
	AllPromised bool
}

// selectSource needs either proof that nothing is lost, or an accepted loss and the promises of all present members.
func selectSource(listed *catalog.Shard, survivors []Survivor, present int) (s Selection) {
	f := listed.Fence
	if f == nil {
		return s
	}
	best, clean := BestOfShard(listed, f.Number, survivors)
	pending := func(r Survivor) bool { return r.Fence == 0 && !r.Lost }
	s.AllPromised = len(survivors) == present && !slices.ContainsFunc(survivors, pending)
	selectable := f.Source == 0 || supersedesSource(f, best, survivors)
	switch {
	case clean:
		// More replicas have promised than a majority can leave out, so one of them has the last committed entry. As in
		// a Raft election, the log with the highest term and index then has all committed entries.
		s.Source, s.Clean = best, true
	case s.AllPromised && f.Allows != catalog.LoseNothing && selectable:
		// Records may be lost, and that has been accepted. Waiting for the promise of every remaining replica keeps the
		// loss as small as possible.
		s.Source = best
	}
	return s
}
