package store

import (
	"time"

	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
)

// expiryTimeout limits the wait for the shards' expired records, because a shard that stops may never respond.
const expiryTimeout = 5 * time.Second

// enforceRetention is the task that applies retention.ms and retention.bytes, periodically and on request.
func (s *Set) enforceRetention(w host.Waiter) {
	requested := func() bool {
		requests, _ := s.retentionRequests.Drain(nil)
		return len(requests) > 0
	}
	for {
		s.tasks.Until(w, s.host.Clock.Now().Add(s.o.RetentionEvery), requested)
		if s.tasks.StoppedOrFailed() || !s.awaitClock() {
			return
		}
		s.expireProducers()
		s.deleteExpired(shard.LogRetention, s.awaitPolicy)
	}
}

// EnforceLocalRetention deletes the segments that are in the object store and past their local retention.
func (s *Set) EnforceLocalRetention() { s.deleteExpired(shard.LocalRetention, s.ConfirmPolicy) }

// deleteExpired enforces one kind of retention in all shards, with at most one confirmation.
func (s *Set) deleteExpired(kind shard.RetentionKind, confirm func() (DeletionPolicy, error)) {
	found := s.findExpired(kind)
	if len(found) == 0 {
		return
	}
	policy, err := confirm()
	if err != nil {
		return
	}
	for _, in := range found {
		var confirmed []shard.Expired
		for _, e := range in.expired {
			settings, known := s.settingsUnder(policy, e.Partition.Topic)
			if known {
				e.Settings = settings
				confirmed = append(confirmed, e)
			}
		}
		in.shard.DeleteExpired(kind, confirmed)
	}
}

// expiredInShard has the expired records of one shard's partitions.
type expiredInShard struct {
	shard   *shard.Shard
	expired []shard.Expired
}

func (s *Set) findExpired(kind shard.RetentionKind) (found []expiredInShard) {
	var asked []*shard.Shard
	var responses []*host.Future[[]shard.Expired]
	for _, local := range s.shards.Load().All {
		if response, running := local.FindExpired(kind); running {
			asked = append(asked, local)
			responses = append(responses, response)
		}
	}
	deadline := s.peers.Deadline(expiryTimeout)
	for i, response := range responses {
		expired, responded := response.Try()
		if !responded {
			expired, _ = background.AwaitUntil(s.tasks, response, deadline)
		}
		if len(expired) > 0 {
			found = append(found, expiredInShard{asked[i], expired})
		}
	}
	return found
}
