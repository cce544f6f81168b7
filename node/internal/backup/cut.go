package backup

import (
	"reflect"
	"time"

	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/transactions"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/history"
)

const (
	// leaderWait is how long a backup waits for partitions without a leader, before it saves the others.
	leaderWait = 20 * time.Second
	// maxCutAttempts limits how often commits are held. Attempt n holds them for at most n seconds.
	maxCutAttempts = 5
)

// The phases of a cut. Their order keeps every group at or before the ends of its topics, and gives every record its schema.
const (
	phaseOffsets = iota
	phaseRecords
	phaseSchemas
	phases
)

// phaseOf returns -1 for a topic that is not backed up.
func phaseOf(topic string) int {
	switch topic {
	case core.TransactionsTopic:
		return -1
	case core.OffsetsTopic:
		return phaseOffsets
	case catalog.SchemasTopic:
		return phaseSchemas
	}
	return phaseRecords
}

// cut is the state of a cluster that a backup saves.
type cut struct {
	image *catalog.Image
	// ends lacks the partitions that no leader has reported. offline is set if there are any.
	ends    map[partition.ID]*partitionCut
	offline bool
	// settled means that no commit marker was outstanding, and none was written, while the ends were read.
	settled bool
}

// partitionCut is where a backup ends one partition.
type partitionCut struct {
	ID partition.ID
	// Stable <= End is the last stable offset, and Epoch the leader epoch of offset End-1.
	Start, Stable, End int64
	Epoch              int32
	Queues             []byte `json:",omitempty"`
	// Last has the writer of offset End-1, if that is recorded.
	Last history.History `json:",omitzero"`
}

// cutStep is the request of callCut. With neither Hold nor Release it asks for the ends of the led partitions of a phase.
type cutStep struct {
	// Hold delays commits for at most that long, and Release ends the delay.
	Hold    time.Duration
	Release bool
	Phase   int
}

type cutResponse struct {
	Commits transactions.CommitState
	Ends    []*partitionCut
}

func (s *Service) cutCall() core.LeaderCall[cutStep, cutResponse] {
	return core.NewLeaderCall(s.broker, callCut, func(q *cutStep) cutResponse {
		switch {
		case q.Hold > 0:
			return cutResponse{Commits: s.transactions.HoldCommits(q.Hold)}
		case q.Release:
			return cutResponse{Commits: s.transactions.ReleaseCommits()}
		}
		return cutResponse{Ends: s.ledEnds(q.Phase)}
	})
}

// ledEnds returns the ends of the partitions that this broker has proved to lead since the call began.
func (s *Service) ledEnds(phase int) (ends []*partitionCut) {
	image, proofs := s.broker.Store.Catalog(), map[uint64]*shard.Pending{}
	var led []store.Partition
	for _, t := range image.Topics.All {
		if phaseOf(t.Name) != phase {
			continue
		}
		for index := range t.Partitions {
			at, _, err := s.imports.Leading(image, partition.ID{Topic: t.ID, Index: int32(index)})
			if err != nil {
				continue
			}
			led = append(led, at)
			if proofs[at.Shard.ID()] == nil {
				proofs[at.Shard.ID()] = at.Shard.ReadIndex()
			}
		}
	}
	deadline := s.broker.Host.Clock.Now().Add(2 * time.Second)
	for _, at := range led {
		proof, ok := proofs[at.Shard.ID()].GetUntil(deadline)
		if !ok || proof.Error != wire.ErrNone {
			continue
		}
		// The check follows the read, because a reassignment in between would take the queues away.
		end := cutOf(at)
		if s.stillLeads(at) {
			ends = append(ends, end)
		}
	}
	return ends
}

func (s *Service) stillLeads(at store.Partition) bool {
	now, _, err := s.imports.Leading(s.broker.Store.Catalog(), at.ID)
	return err == nil && now.Log == at.Log
}

func cutOf(at store.Partition) *partitionCut {
	queues := at.Shard.Queues(at.ID) // first, so that no share group is ahead of the end
	v := at.Log.View()
	c := &partitionCut{ID: at.ID, Start: v.LogStart, Stable: v.LastStable, End: v.End, Epoch: v.EpochOf(v.End - 1)}
	c.Last = recordedOnly(v.History().Last())
	if queues != nil {
		c.Queues = queues.Encode(nil)
	}
	return c
}

// askAll takes a step on some brokers. One that does not respond has an empty response.
func (s *Service) askAll(brokers []int32, q cutStep) []cutResponse {
	all := make([]cutResponse, len(brokers))
	_ = s.tasks.Each("backup.snapshot", len(brokers), len(brokers), func(i int) error {
		if response, err := s.cutCall().To(brokers[i], &q, q.Hold+3*time.Second); err == nil {
			all[i] = response
		}
		return nil
	})
	return all
}

// readEnds reads the metadata and the ends of all partitions. It does not hold commits.
func (s *Service) readEnds() (*cut, error) {
	image, err := s.broker.Latest()
	if err != nil {
		return nil, err
	}
	c := &cut{image: image, ends: map[partition.ID]*partitionCut{}}
	for phase := range phases {
		for attempt := 0; c.lacks(phase, s.broker.Store.Catalog()); attempt++ {
			if !s.awaitAttempt(attempt) {
				c.offline = true
				break
			}
			for _, response := range s.askAll(s.broker.RunningBrokers(image), cutStep{Phase: phase}) {
				for _, end := range response.Ends {
					c.ends[end.ID] = end
				}
			}
		}
	}
	return c, nil
}

// awaitAttempt pauses before a repeated request for ends, and reports whether to make it.
func (s *Service) awaitAttempt(attempt int) bool {
	if attempt == 0 {
		return true
	}
	return attempt < 3 && s.tasks.Sleep(50*time.Millisecond)
}

// lacks reports whether a partition of a phase has no end, although its topic still exists.
func (c *cut) lacks(phase int, now *catalog.Image) bool {
	for _, t := range c.image.Topics.All {
		if _, exists := now.TopicByID(t.ID); !exists || phaseOf(t.Name) != phase {
			continue
		}
		for index := range t.Partitions {
			if c.ends[partition.ID{Topic: t.ID, Index: int32(index)}] == nil {
				return true
			}
		}
	}
	return false
}

// takeCut returns a settled cut of all partitions, or the best that the cluster's state allows.
func (s *Service) takeCut() (*cut, error) {
	clock := s.broker.Host.Clock
	deadline := clock.Now().Add(leaderWait)
	for attempt := 1; ; {
		c, err := s.readEnds() // commits are not held while an election is awaited
		late := clock.Now() >= deadline
		if err == nil && (!c.offline || late) {
			c, err = s.tryCut(time.Duration(attempt) * time.Second)
			if err == nil && c.acceptable(attempt, late) {
				return c, nil
			}
			attempt++
		}
		if err != nil && late {
			return nil, err
		}
		if !s.tasks.Sleep(time.Duration(attempt) * 500 * time.Millisecond) {
			return nil, tasks.ErrStopped
		}
	}
}

// acceptable reports whether a backup uses the cut of an attempt, which counts from 1. late means that the wait for
// leaders is over.
func (c *cut) acceptable(attempt int, late bool) bool {
	switch {
	case attempt >= maxCutAttempts:
		return true // holding commits for longer would harm the producers
	case !c.offline:
		return c.settled
	case !late:
		return false // an election may still end
	}
	// A marker for an offline partition cannot be written, so further attempts would hold commits in vain.
	return c.settled || attempt > 1
}

// tryCut reads the ends while commits are held. The hold only makes success likely. The proof is that every coordinator
// reports the same state before and after, which needs no clock.
func (s *Service) tryCut(hold time.Duration) (*cut, error) {
	brokers := s.broker.RunningBrokers(s.broker.Store.Catalog())
	before := s.askAll(brokers, cutStep{Hold: hold})
	c, err := s.readEnds()
	after := s.askAll(brokers, cutStep{Release: true})
	if err != nil {
		return nil, err
	}
	image, err := s.broker.Latest() // the first transaction may have begun meanwhile
	if err != nil {
		return nil, err
	}
	t, used := image.Topic(core.TransactionsTopic)
	c.settled = !used || countIdle(before, after) == len(t.Partitions)
	return c, nil
}

// countIdle returns the number of transaction coordinators that wrote no commit marker between two responses of each broker.
func countIdle(before, after []cutResponse) int {
	idle := map[int32]bool{}
	for i := range before {
		if !reflect.DeepEqual(before[i].Commits, after[i].Commits) {
			continue
		}
		for _, coordinator := range before[i].Commits.Idle {
			idle[coordinator.Partition] = true
		}
	}
	return len(idle)
}
