package reassignment

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
	"millrace/partition"
)

// stalledAfter is for how long a broker must have copied nothing until its reassignments count as stalled.
const stalledAfter = time.Minute

// sealedTooLong is the pause of writes from which a switch counts as stuck. It normally takes under half a second.
const sealedTooLong = 3 * time.Second

// copying is a sample of this broker's work for reassignments.
type copying struct {
	// lacking are the reassignments whose records it does not have yet, and copied counts all bytes that it has fetched.
	lacking []catalog.Numbered
	copied  int64
	// since is the time of the first sample with these values.
	since host.Instant
}

// missedSources returns the brokers that are down, if a reassignment cannot read its partition without them.
func missedSources(image *catalog.Image, m *catalog.Move, present []int32) []int32 {
	from, listed := image.Shard(m.From)
	if m.Decided || !listed || leaves(from.Fence) {
		return nil
	}
	down := func(member catalog.Member) bool { return !slices.Contains(present, member.Node) }
	if from.Suffice(slices.DeleteFunc(slices.Clone(from.Members), down)) {
		return nil
	}
	return without(m.Was, present)
}

// awaitedBrokers returns the brokers that are down, and without which a reassignment cannot finish.
func (s *Service) awaitedBrokers(image *catalog.Image, m *catalog.Move, present []int32) []int32 {
	down := without(m.Replicas, present)
	if m.Decided || 2*len(down) < len(m.Replicas) {
		// It ends only with the replicas that it adds, but may be able to switch without one that it keeps.
		down = slices.Concat(without(down, m.Was), without(s.broker.Store.MoveWait(image, m).Replicas, present))
	}
	down = slices.Concat(down, missedSources(image, m, present))
	slices.Sort(down)
	return slices.Compact(down)
}

// problems reports the reassignments that wait for brokers.
func (s *Service) problems(image *catalog.Image) (all []health.Problem) {
	if image.Moves.Len() == 0 {
		return nil
	}
	present := s.broker.Cluster.LiveBrokers(image)
	for _, m := range image.Moves.All {
		if down := s.awaitedBrokers(image, m, present); len(down) > 0 {
			addStalled(&all, image, m, health.Subject{}, "reassignments wait for "+human.Brokers(down))
		}
	}
	return all
}

// ownProblems reports the other reassignments that are stuck on this broker.
func (s *Service) ownProblems(image *catalog.Image) (all []health.Problem) {
	for _, m := range image.Moves.All {
		if problem, stuck := waitProblem(image, m, s.broker.Config.NodeID, s.broker.Store.MoveWait(image, m)); stuck {
			addProblem(&all, image, m, problem)
		}
	}
	return append(all, s.idleCopies(image)...)
}

// waitProblem returns the problem of a reassignment that has stopped writes, or lacks space on this broker.
func waitProblem(image *catalog.Image, m *catalog.Move, self int32, wait store.MoveWait) (health.Problem, bool) {
	var p health.Problem
	switch {
	case wait.Sealed && wait.SealedFor >= sealedTooLong:
		p = health.ReassignmentStalled.Because(health.OnBroker(self),
			fmt.Sprintf("partitions on broker %d take no writes, because their reassignments cannot switch", self),
			"the controller quorum or the new replicas failed during the switch")
		p.Action = "start the voters and brokers that are down, which `millrace move list` names; writes then resume"
	case wait.Space:
		p = health.ReassignmentStalled.Because(health.OnBroker(self),
			fmt.Sprintf("reassignments wait for disk space on broker %d", self),
			"their copies pause before the disk is too full for producers")
		p.Action = "enlarge its disk, or choose other brokers with `millrace move start`"
		if catalog.Cancellable(image, m) {
			p.Action += "; `millrace move cancel TOPIC` deletes the partial copies"
		}
	default:
		return p, false
	}
	return p, true
}

// idleCopies reports the reassignments for which this broker copies nothing, without a known reason.
func (s *Service) idleCopies(image *catalog.Image) (all []health.Problem) {
	now, self := s.sampleCopying(image), s.broker.Config.NodeID
	if len(now.lacking) == 0 || s.broker.Host.Clock.Now().Sub(now.since) < stalledAfter {
		return nil
	}
	message := fmt.Sprintf("broker %d has copied nothing for its reassignments for over a minute", self)
	present := s.broker.Cluster.LiveBrokers(image)
	for _, n := range now.lacking {
		m, _ := image.Moves.Get(n.ID)
		if len(s.awaitedBrokers(image, m, present)) == 0 && !s.broker.Store.MoveWait(image, m).Space {
			addStalled(&all, image, m, health.OnBroker(self), message)
		}
	}
	return all
}

func addStalled(all *[]health.Problem, image *catalog.Image, m *catalog.Move, about health.Subject, message string) {
	problem := health.ReassignmentStalled.Problem(about, message)
	if !catalog.Cancellable(image, m) {
		problem.Message += "; they cannot be cancelled"
		problem.Action = "see `millrace move list`; start the brokers that they wait for, raise the throttle, " +
			"or choose other brokers with `millrace move start`"
	}
	addProblem(all, image, m, problem)
}

func addProblem(all *[]health.Problem, image *catalog.Image, m *catalog.Move, problem health.Problem) {
	if t, visible := image.TopicByID(m.ID.Topic); visible {
		health.TopicPartition{Topic: t.Name, Index: int(m.ID.Index)}.AddTo(all, problem)
	}
}

// sampleCopying records and returns this broker's progress. Any task may call it: a lost update only delays a warning.
func (s *Service) sampleCopying(image *catalog.Image) *copying {
	b, last := s.broker, s.copying.Peek()
	if image.Moves.Len() == 0 && len(last.lacking) == 0 {
		return last
	}
	var unstarted []catalog.Numbered
	started := false
	now := &copying{copied: b.Store.Metrics().Filled.Load(), since: b.Host.Clock.Now()}
	for _, m := range image.Moves.All {
		if !slices.Contains(m.Replicas, b.Config.NodeID) {
			continue
		}
		n := catalog.Numbered{ID: m.ID, Number: m.Number}
		local, exists := b.Store.ReplicaIn(m.To, partition.ID{Topic: m.ID.Topic, Index: m.ID.Index})
		started = started || exists
		if !exists {
			unstarted = append(unstarted, n)
		} else if !local.Whole {
			now.lacking = append(now.lacking, n)
		}
	}
	if !started { // otherwise they may only be waiting for their turn
		now.lacking = unstarted
	}
	if now.copied == last.copied && slices.Equal(now.lacking, last.lacking) {
		return last
	}
	s.copying.Store(now)
	return now
}
