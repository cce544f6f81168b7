package reassignment

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition"
)

// stalledAfter is for how long a broker must have copied nothing until its reassignments count as stalled.
const stalledAfter = time.Minute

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
func awaitedBrokers(image *catalog.Image, m *catalog.Move, present []int32) []int32 {
	down := without(m.Replicas, present)
	if m.Decided || 2*len(down) < len(m.Replicas) {
		down = without(down, m.Was) // a majority decides it, and it then waits only for the replicas that it adds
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
		if down := awaitedBrokers(image, m, present); len(down) > 0 {
			addStalled(&all, image, m, health.Subject{}, "reassignments wait for "+human.Brokers(down))
		}
	}
	return all
}

// ownProblems reports the other reassignments for which this broker makes no progress.
func (s *Service) ownProblems(image *catalog.Image) (all []health.Problem) {
	now, self := s.sampleCopying(image), s.broker.Config.NodeID
	if len(now.lacking) == 0 || s.broker.Host.Clock.Now().Sub(now.since) < stalledAfter {
		return nil
	}
	message := fmt.Sprintf("broker %d has copied nothing for its reassignments for over a minute", self)
	present := s.broker.Cluster.LiveBrokers(image)
	for _, n := range now.lacking {
		if m, _ := image.Moves.Get(n.ID); len(awaitedBrokers(image, m, present)) == 0 {
			addStalled(&all, image, m, health.OnBroker(self), message)
		}
	}
	return all
}

func addStalled(all *[]health.Problem, image *catalog.Image, m *catalog.Move, about health.Subject, message string) {
	if t, visible := image.TopicByID(m.ID.Topic); visible {
		name := health.TopicPartition{Topic: t.Name, Index: int(m.ID.Index)}
		problem := health.ReassignmentStalled.Problem(about, message)
		if !catalog.Cancellable(image, m) {
			problem.Message += "; they cannot be cancelled"
			problem.Action = "see `millrace move list`; start the brokers that they wait for, raise the throttle, " +
				"or choose other brokers with `millrace move start`"
		}
		name.AddTo(all, problem)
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
