package store

import (
	"fmt"
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/recovery"
)

// Stranded is a shard with partitions that has lost its quorum.
type Stranded struct {
	Shard      uint64
	Partitions []catalog.PartitionID
	// Missing are the shard's unavailable brokers. Best is the broker whose replica would become authoritative, or -1
	// if there is none.
	Missing []int32
	Best    int32
	// Undeclared are the brokers that are down but not declared lost, and may return with a copy of the partitions.
	Undeclared []int32
	// Clean is set if Best provably has all acknowledged records. Otherwise Lost describes what may be missing.
	Clean bool
	Lost  string
	// Reselecting is set until the controller has replaced an older authoritative replica with Best. Accept no loss
	// meanwhile: a waiting reassignment would copy the older replica at once.
	Reselecting bool
}

// FindStranded lists the shards that lack a quorum without the unreachable brokers and those in lost.
func (s *Set) FindStranded(lost []int32, deadline host.Instant) []Stranded {
	image := s.Catalog()
	byShard := map[uint64]int{}
	var all []Stranded
	for _, listed := range image.Shards.All {
		present := slices.DeleteFunc(image.Present(listed), func(m catalog.Member) bool {
			return slices.Contains(lost, m.Node)
		})
		few, _ := recovery.QuorumLost(len(listed.Members), len(present))
		// After a recovery, a member that is present may have an empty replica, which proves nothing.
		unproven := image.WasRecovered() && listed.Fence != nil && !listed.Fence.Clean
		if listed.Partitions == 0 {
			continue
		}
		if !few && !unproven && !s.lacksVoters(image, listed, present, deadline) {
			continue
		}
		at := Stranded{Shard: listed.ID, Best: -1}
		for _, m := range listed.Members {
			if slices.Contains(present, m) {
				continue
			}
			at.Missing = append(at.Missing, m.Node)
			if !slices.Contains(lost, m.Node) && recovery.MayReturn(image, m) {
				at.Undeclared = append(at.Undeclared, m.Node)
			}
		}
		survivors, _ := s.askSurvivors(listed.ID, present, deadline)
		fence := uint64(1)
		for i := range survivors { // predict the outcome as if all had promised to obey a fence
			if !survivors[i].Lost || survivors[i].Fence != 0 {
				survivors[i].Fence = fence
			}
		}
		if best, clean := recovery.BestOfShard(listed, fence, survivors); best.Replica != 0 {
			at.Best, at.Clean = best.Node, clean
			at.Reselecting = recovery.SupersedesSource(listed.Fence, best, survivors)
			grantUnknown := listed.Grant.Holder == catalog.UnknownHolder && len(best.Gaps) == 0
			if !clean && !grantUnknown {
				at.Lost = s.describeLoss(image, at.Missing, listed.ID, best)
			} else if !clean || recovery.MayHaveContinued(image, listed, at.Missing) {
				at.Clean = false
				at.Lost = fmt.Sprintf("records that were written without broker %d before the metadata was recovered", best.Node)
			}
		}
		if at.Clean && image.UsesGrant(listed) {
			continue // the survivor continues in this shard
		}
		if !at.Clean {
			at.Undeclared = append(at.Undeclared, recovery.Unresponsive(present, survivors)...)
			at.Undeclared = recovery.WithAbsentSinceRecovery(image, at.Undeclared, lost)
		}
		byShard[listed.ID] = len(all)
		all = append(all, at)
	}
	if len(all) == 0 {
		return nil
	}
	for t := range image.StoredTopics {
		for p := range t.Partitions {
			if i, ok := byShard[t.Partitions[p].Shard]; ok {
				all[i].Partitions = append(all[i].Partitions, catalog.PartitionID{Topic: t.ID, Index: int32(p)})
			}
		}
	}
	return slices.DeleteFunc(all, func(at Stranded) bool { return len(at.Partitions) == 0 })
}

// lacksVoters reports whether a recovery has left too few replicas that can vote among a shard's present members. The
// catalog shows that only later, once a member has repeated its fence (lost_fence.go).
func (s *Set) lacksVoters(
	image *catalog.Image, listed *catalog.Shard, present []catalog.Member, deadline host.Instant,
) bool {
	if !image.WasRecovered() || listed.Fence != nil {
		return false
	}
	if leader, known := s.Leader(listed.ID); known && !leader.Offline {
		return false
	}
	survivors, _ := s.askSurvivors(listed.ID, present, deadline)
	voters := len(present)
	if image.Relisted(listed.ID) {
		voters = len(survivors) // a replica that has yet to start begins with a fence
	}
	for _, r := range survivors {
		if r.Fence != 0 {
			voters--
		}
	}
	lost, _ := recovery.QuorumLost(len(listed.Members), voters)
	return lost
}

// AcceptLoss returns the command that recovers the partitions of a shard without the records that only lost brokers
// had.
func (s *Set) AcceptLoss(shard uint64, allows catalog.Loss, who string) catalog.FenceShard {
	image := s.Catalog()
	reason := who
	if listed, ok := image.Shard(shard); ok {
		reason = recovery.LossReason(image, listed, who)
	}
	return catalog.FenceShard{Shard: shard, Begun: s.host.Clock.Wall().UnixMilli(), Allows: allows, Reason: reason}
}
