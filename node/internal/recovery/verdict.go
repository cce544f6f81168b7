package recovery

import (
	"slices"

	"millrace/node/catalog"
)

// State is whether a partition is served, and otherwise what would end its outage.
type State uint8

const (
	// Served means that the partition has a leader.
	Served State = iota
	// Resuming means that an election, a takeover or a rescue can give it a leader without an operator.
	Resuming
	// Waiting means that it needs brokers that are down or do not respond, and may have records that the others lack.
	Waiting
	// NeedsAcceptance means that no such broker can return, so it resumes only if an operator accepts a possible loss.
	NeedsAcceptance
	// Misplaced means that its owner lacks the current records after a recovery, but that some broker has a replica.
	Misplaced
	// Unproven means that it keeps a quorum without Evidence.Lost, but that the rest is not known to have all records.
	Unproven
	// Lost means that no replica is left.
	Lost
)

// Assumptions are what a verdict takes for granted beyond the catalog.
type Assumptions struct {
	// Lost are brokers whose data directories count as declared lost, as in a dry run.
	Lost []int32
	// Unreachable are brokers that count as down although they are not fenced yet. Only reports may set it.
	Unreachable []int32
}

// Present returns the members of a shard that are up with their replicas.
func (a Assumptions) Present(image *catalog.Image, listed *catalog.Shard) []catalog.Member {
	return slices.DeleteFunc(image.Present(listed), func(m catalog.Member) bool {
		return slices.Contains(a.Lost, m.Node) || slices.Contains(a.Unreachable, m.Node)
	})
}

// givesUpMember reports whether a shard has a replica in one of the directories that are assumed to be lost.
func (a Assumptions) givesUpMember(image *catalog.Image, listed *catalog.Shard) bool {
	return slices.ContainsFunc(listed.Members, func(m catalog.Member) bool {
		return slices.Contains(a.Lost, m.Node) && isRegistered(image, m)
	})
}

// Evidence is what a broker has observed of a shard.
type Evidence struct {
	Assumptions
	// Led is set if the shard has a reachable leader.
	Led bool
	// Survivors are the responses of the present members. They are needed only if NeedsSurvivors says so.
	Survivors []Survivor
}

// NeedsSurvivors reports whether the catalog is not enough for a shard's verdict.
func (e Evidence) NeedsSurvivors(image *catalog.Image, listed *catalog.Shard) bool {
	if !listed.IsMajority(e.Present(image, listed)) || e.givesUpMember(image, listed) {
		return true
	}
	stopped := listed.Fence != nil || !e.Led
	// Dropped tails can keep a majority of more than two replicas from continuing.
	return stopped && (image.WasRecovered() || len(listed.Members) > 2)
}

// awaitsIntactReplica reports whether so many present members have dropped their tails that the shard needs another.
func awaitsIntactReplica(image *catalog.Image, listed *catalog.Shard, present []catalog.Member, e Evidence) bool {
	dropped := countDroppedTails(e.Survivors)
	continues := e.Led
	if listed.Fence != nil {
		continues = listed.Fence.Clean
	}
	if dropped == 0 || continues || len(listed.Members) <= 2 {
		return false
	}
	voters := slices.DeleteFunc(slices.Clone(present), func(m catalog.Member) bool {
		return slices.ContainsFunc(e.Survivors, func(r Survivor) bool { return r.Replica == m.Replica && r.Lost })
	})
	awaited := slices.ContainsFunc(listed.Members, func(m catalog.Member) bool {
		excused := listed.Fence == nil && image.DeclaredLost(m.Directory) // an election does not wait for it
		return !slices.Contains(voters, m) && !excused
	})
	_, provable := QuorumLost(len(listed.Members), len(voters)-dropped)
	return awaited && !provable
}

// Verdict is the state of a partition with its reasons. The rescuer, the health check, `move explain`, the commands
// that accept a loss and their dry runs all use it, so that they agree (decision 89).
type Verdict struct {
	State State
	// Stranded is set if the partition cannot continue in its shard unless brokers return.
	Stranded bool
	// Missing are the shard's unavailable brokers. Excluded are those of them that may still run with their replica.
	Missing, Excluded []int32
	// Undeclared are the brokers that are unavailable but not declared lost, and may have a copy of the partition.
	Undeclared []int32
	// Best is the replica that would become authoritative. Its Replica is 0 if there is none.
	Best Survivor
	// Clean is set if Best provably has all acknowledged records. MayBeOutdated is set if only changes that a recovery
	// has lost could make it incomplete.
	Clean, MayBeOutdated bool
	// OnlyGaps is set if Best provably has all acknowledged records outside its Gaps, and has some of those.
	OnlyGaps bool
	// Reselecting is set until the controller has replaced an older authoritative replica with Best. Accept no loss
	// meanwhile: a waiting reassignment would copy the older replica at once.
	Reselecting bool
	// Incomplete is set if the shard has a leader, which cannot serve the partition before it is repaired.
	Incomplete bool
	// Selection is what the rescuer may record for a fenced shard now.
	Selection Selection
}

// WaitsFor returns the brokers that must return, or be declared lost, before the partition resumes. A survivor with
// every acknowledged record waits for none.
func (v *Verdict) WaitsFor() []int32 {
	if v.Clean {
		return nil
	}
	return v.Undeclared
}

// BestNode returns the broker of Best, or -1 if there is none.
func (v *Verdict) BestNode() int32 {
	if v.Best.Replica == 0 {
		return -1
	}
	return v.Best.Node
}

// Judge returns the verdict for the partitions of a shard. JudgeMisplaced overrides it for those that the shard lacks.
func Judge(image *catalog.Image, listed *catalog.Shard, e Evidence) Verdict {
	present := e.Present(image, listed)
	v := absentMembers(image, listed, e.Assumptions)
	v.Selection = selectSource(listed, e.Survivors, len(present))
	v.predictBest(image, listed, e.Survivors)
	takesOver := v.Clean && image.UsesGrant(listed)
	v.Stranded = lacksQuorum(image, listed, present, e) && !takesOver
	if v.Stranded && !v.Clean {
		v.Undeclared = append(v.Undeclared, unresponsive(present, e.Survivors)...)
		v.Undeclared = withAbsentSinceRecovery(image, v.Undeclared, e.Lost)
	}
	v.State = v.state(image, listed, e)
	return v
}

// absentMembers returns a verdict with only its lists of brokers.
func absentMembers(image *catalog.Image, listed *catalog.Shard, a Assumptions) (v Verdict) {
	present := a.Present(image, listed)
	for _, m := range listed.Members {
		if slices.Contains(present, m) {
			continue
		}
		v.Missing = append(v.Missing, m.Node)
		if isRegistered(image, m) {
			v.Excluded = append(v.Excluded, m.Node)
		}
		if !slices.Contains(a.Lost, m.Node) && mayReturn(image, m) {
			v.Undeclared = append(v.Undeclared, m.Node)
		}
	}
	return v
}

// predictBest finds the authoritative replica as if all survivors had promised to obey a fence.
func (v *Verdict) predictBest(image *catalog.Image, listed *catalog.Shard, survivors []Survivor) {
	const fence = 1
	survivors = slices.Clone(survivors)
	for i, r := range survivors {
		if !r.Lost || r.Fence != 0 {
			survivors[i].Fence = fence
		}
	}
	v.Best, v.Clean = BestOfShard(listed, fence, survivors)
	if v.Best.Replica == 0 {
		return
	}
	v.Reselecting = supersedesSource(listed.Fence, v.Best, survivors)
	if v.Clean {
		v.MayBeOutdated = mayHaveContinued(image, listed, v.Missing)
		v.Clean = !v.MayBeOutdated
	} else {
		v.MayBeOutdated = listed.Grant.Holder == catalog.UnknownHolder && len(v.Best.Gaps) == 0
		v.OnlyGaps = isCleanWithoutGaps(listed, v.Best, survivors) && !mayHaveContinued(image, listed, v.Missing)
	}
}

// isCleanWithoutGaps reports whether the best survivor would provably have all acknowledged records after a repair.
func isCleanWithoutGaps(listed *catalog.Shard, best Survivor, survivors []Survivor) bool {
	survivors = slices.Clone(survivors)
	survivors[slices.IndexFunc(survivors, func(r Survivor) bool { return r.Replica == best.Replica })].Gaps = nil
	_, clean := BestOfShard(listed, best.Fence, survivors)
	return clean
}

// lacksQuorum reports whether the present members are too few to elect a leader, or to prove that nothing is missing.
func lacksQuorum(image *catalog.Image, listed *catalog.Shard, present []catalog.Member, e Evidence) bool {
	switch {
	case !listed.IsMajority(present), awaitsIntactReplica(image, listed, present, e):
		return true
	case !image.WasRecovered():
		return false
	case listed.Fence != nil:
		return !listed.Fence.Clean // a member that is present may have an empty replica, which proves nothing
	case e.Led:
		return false
	}
	// A recovery may have lost the shard's fence. The catalog shows that only once a member has repeated it.
	voters := len(present)
	if image.Relisted(listed.ID) {
		voters = len(e.Survivors) // a replica that has yet to start begins with a fence
	}
	for _, r := range e.Survivors {
		if r.Fence != 0 {
			voters--
		}
	}
	lost, _ := QuorumLost(len(listed.Members), voters)
	return lost
}

func (v *Verdict) state(image *catalog.Image, listed *catalog.Shard, e Evidence) State {
	givesUp := e.givesUpMember(image, listed)
	switch {
	case e.Led && listed.Fence == nil && !givesUp:
		return Served
	case !v.Stranded && givesUp && !hasAllRecords(listed, e.Survivors):
		return Unproven
	case !v.Stranded:
		return Resuming
	case !givesUp && isEvacuating(image, listed, v.Best):
		return Resuming
	case v.Clean && (listed.Fence != nil || !mayHaveLostDecision(image, listed)):
		return Resuming
	case len(v.Undeclared) > 0:
		return Waiting
	case v.Best.Replica == 0:
		return Lost
	}
	return NeedsAcceptance
}

// isEvacuating reports whether all partitions may already leave a fenced shard, from its best replica.
func isEvacuating(image *catalog.Image, listed *catalog.Shard, best Survivor) bool {
	f := listed.Fence
	if f == nil || best.Replica == 0 || f.Source != best.Replica {
		return false
	}
	return f.Allows == catalog.LoseAnywhere || (f.Clean && !MayHaveLostEvacuation(image, listed))
}

// hasAllRecords reports whether the survivors overlap every majority, and one of them has no holes.
func hasAllRecords(listed *catalog.Shard, survivors []Survivor) bool {
	valid := slices.DeleteFunc(slices.Clone(survivors), func(r Survivor) bool { return r.Lost || r.DroppedTail })
	_, provable := QuorumLost(len(listed.Members), len(valid))
	return provable && slices.ContainsFunc(valid, func(r Survivor) bool { return len(r.Gaps) == 0 })
}

// JudgeIncomplete returns the verdict for a partition that its leader does not serve, because records are corrupt or
// missing there. Any member that is down may have the only intact copy.
func JudgeIncomplete(image *catalog.Image, listed *catalog.Shard, a Assumptions) Verdict {
	v := absentMembers(image, listed, a)
	v.State, v.Incomplete = Resuming, true
	switch {
	case a.givesUpMember(image, listed):
		v.State = Unproven
	case len(v.Undeclared) > 0:
		v.State = Waiting
	}
	return v
}

// OnlyHoles returns the partitions with holes if the other partitions of a served shard can do without e.Lost, and
// otherwise nil.
func OnlyHoles(image *catalog.Image, listed *catalog.Shard, e Evidence) (ids []catalog.PartitionID) {
	e.Survivors = slices.Clone(e.Survivors)
	for i, r := range e.Survivors {
		for _, g := range r.Gaps {
			ids = append(ids, g.ID)
		}
		e.Survivors[i].Gaps = nil
	}
	if !e.Led || listed.Fence != nil || Judge(image, listed, e).State != Resuming {
		return nil
	}
	return ids
}

// JudgeMisplaced returns the verdict for a partition whose shard lacks its current records, because a recovery has lost
// its reassignment or deletion. searched are the brokers that have looked for a replica, and found reports whether one
// has any. The partition is lost only if every broker has either searched or lost its disk.
func JudgeMisplaced(image *catalog.Image, a Assumptions, searched []int32, found bool) Verdict {
	v := Verdict{State: Lost}
	for _, b := range image.Brokers.All {
		lost := slices.Contains(a.Lost, b.Node) || image.DeclaredLost(b.Directory)
		if lost || HasLostDirectory(image, b.Node) {
			v.Missing = append(v.Missing, b.Node)
		}
		if !lost && !slices.Contains(searched, b.Node) {
			v.Undeclared = append(v.Undeclared, b.Node)
		}
	}
	switch {
	case len(v.Undeclared) > 0:
		v.State = Waiting
	case found:
		v.State = Misplaced
	}
	return v
}

// isRegistered reports whether a member's broker was last seen with the directory that has its replica.
func isRegistered(image *catalog.Image, m catalog.Member) bool {
	b, registered := image.Broker(m.Node)
	return registered && b.Directory == m.Directory
}
