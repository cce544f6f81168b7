package store

import (
	"fmt"
	"slices"
	"time"

	locks "millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/store/internal/rescue"
)

// verdictsAtOnce limits the shards whose members are being asked at the same time.
const verdictsAtOnce = 32

// Judged is the verdict for some partitions of one shard.
type Judged struct {
	recovery.Verdict
	Shard      uint64
	Partitions []catalog.PartitionID
	// NotInShard is set if the verdict is from JudgeMisplaced.
	NotInShard bool
	// Lost describes what the best replica of a stranded shard may lack.
	Lost string
	// onlyHoles, if not nil, are the only partitions that depend on the disks that are assumed to be lost.
	onlyHoles []catalog.PartitionID
}

// IsIntact reports whether the best replica provably has all acknowledged records of one of the partitions.
func (j *Judged) IsIntact(id catalog.PartitionID) bool {
	if !j.OnlyGaps || len(j.Best.Gaps) >= rescue.MaxGaps { // the list may be truncated
		return j.Clean
	}
	return !slices.ContainsFunc(j.Best.Gaps, func(g recovery.Gap) bool { return g.ID == id })
}

// FindStranded lists the shards that lack a quorum without the fenced brokers and those in lost.
func (s *Set) FindStranded(lost []int32, deadline host.Instant) []Judged {
	all := s.judgeShards(s.Catalog(), recovery.Assumptions{Lost: lost}, deadline)
	return slices.DeleteFunc(all, func(j Judged) bool { return !j.Stranded })
}

// Verdicts judges all partitions that have no leader, or have a replica on the brokers in lost. It is for reports, so a
// broker counts as down as soon as it is unreachable. timeout limits each of at most four rounds of requests.
func (s *Set) Verdicts(image *catalog.Image, lost []int32, timeout time.Duration) []Judged {
	a := recovery.Assumptions{Lost: lost}
	for _, b := range image.Brokers.All {
		if !s.Alive(b.Node) {
			a.Unreachable = append(a.Unreachable, b.Node)
		}
	}
	all := s.judgeShards(image, a, s.host.Clock.Now().Add(timeout))
	all = slices.DeleteFunc(all, func(j Judged) bool { return j.State == recovery.Served })
	single := append(s.JudgeMisplaced(image, a, timeout), s.judgeIncomplete(image, a, timeout)...)
	overridden := map[catalog.PartitionID]bool{}
	for _, j := range single {
		overridden[j.Partitions[0]] = true
	}
	for i, j := range all {
		all[i].Partitions = slices.DeleteFunc(j.Partitions, func(id catalog.PartitionID) bool {
			return overridden[id] || (j.onlyHoles != nil && !slices.Contains(j.onlyHoles, id))
		})
	}
	return append(all, single...)
}

// judgeShards collects the evidence for the shards that may not be served, and returns their verdicts.
func (s *Set) judgeShards(image *catalog.Image, a recovery.Assumptions, deadline host.Instant) (all []Judged) {
	var evidence []recovery.Evidence
	byShard := map[uint64]int{}
	for _, listed := range image.Shards.All {
		leader, known := s.Leader(listed.ID)
		e := recovery.Evidence{Assumptions: a, Led: known && !leader.Offline}
		served := e.Led && listed.Fence == nil && !e.NeedsSurvivors(image, listed)
		if listed.Partitions > 0 && !served {
			byShard[listed.ID] = len(all)
			all = append(all, Judged{Shard: listed.ID})
			evidence = append(evidence, e)
		}
	}
	if len(all) == 0 {
		return nil
	}
	_ = locks.NewGroup(s.host).Each("shard-verdict", len(all), verdictsAtOnce, func(i int) error {
		listed, _ := image.Shard(all[i].Shard)
		all[i] = s.judgeShard(image, listed, evidence[i], deadline)
		return nil
	})
	for t := range image.StoredTopics {
		for index, p := range t.Partitions {
			if i, ok := byShard[p.Shard]; ok {
				all[i].Partitions = append(all[i].Partitions, catalog.PartitionID{Topic: t.ID, Index: int32(index)})
			}
		}
	}
	return slices.DeleteFunc(all, func(j Judged) bool { return len(j.Partitions) == 0 })
}

func (s *Set) judgeShard(
	image *catalog.Image, listed *catalog.Shard, e recovery.Evidence, deadline host.Instant,
) Judged {
	if e.NeedsSurvivors(image, listed) {
		e.Survivors = s.rescue.AskSurvivors(listed.ID, e.Present(image, listed), deadline)
	}
	j := Judged{Verdict: recovery.Judge(image, listed, e), Shard: listed.ID}
	if ids := recovery.OnlyHoles(image, listed, e); len(ids) < rescue.MaxGaps { // otherwise a response may be truncated
		j.onlyHoles = ids
	}
	switch {
	case !j.Stranded || j.Clean || j.Best.Replica == 0:
	case j.MayBeOutdated:
		j.Lost = fmt.Sprintf("records that were written without broker %d before the metadata was recovered", j.Best.Node)
	default:
		j.Lost = s.rescue.DescribeLoss(image, &j.Verdict, listed.ID, j.Best)
	}
	return j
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
