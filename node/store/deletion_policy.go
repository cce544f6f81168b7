package store

import (
	"errors"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/readindex"
)

// policyTimeout limits the wait of ConfirmPolicy.
const policyTimeout = 2 * time.Second

// ErrPolicyUnconfirmed means that a deletion must wait, because the local configs may be outdated.
var ErrPolicyUnconfirmed = errors.New("deletions wait until a controller has confirmed the configs")

// DeletionPolicy is what one version of the cluster metadata allows configs to delete. Every deletion by config chooses
// its records by LocalPolicy, then calls ConfirmPolicy, and deletes only what that policy allows too.
//
// The order matters. The confirmed policy has every change that was acknowledged before the choice, so a record is
// never deleted by a config that had been replaced when the record was written, or when it became due.
type DeletionPolicy struct {
	Image *catalog.Image
}

// Topic returns a topic whose configs may delete its data. It returns false if the topic is unknown, or if its configs
// await the review after a recovery.
func (p DeletionPolicy) Topic(id catalog.ID) (*catalog.Topic, bool) {
	t, stored := p.Image.StoredTopic(id)
	return t, stored && !p.Image.AwaitsReview(id)
}

// CoversCluster reports whether cluster-wide configs may delete data. They count as reviewed once all topics are.
func (p DeletionPolicy) CoversCluster() bool { return len(p.Image.UnreviewedNames()) == 0 }

// settingsUnder returns the settings of a topic's partitions, or false if the topic is unknown. Options.Settings
// accounts for a pending review.
func (s *Set) settingsUnder(p DeletionPolicy, id catalog.ID) (shard.Settings, bool) {
	t, stored := p.Image.StoredTopic(id)
	if !stored {
		return shard.Settings{}, false
	}
	return s.o.Settings(p.Image, t), true
}

// LocalPolicy returns the policy of the local metadata. It may be outdated, so it only serves to choose records.
func (s *Set) LocalPolicy() DeletionPolicy { return DeletionPolicy{s.Catalog()} }

// ConfirmPolicy returns a policy with every change that was acknowledged before the call, or ErrPolicyUnconfirmed. It
// fails at once while an earlier confirmation is overdue, so that callers continue their other work without a
// controller.
func (s *Set) ConfirmPolicy() (DeletionPolicy, error) {
	left := s.PeerWait(policyTimeout) - s.DeletionsDelay()
	if left <= 0 {
		return DeletionPolicy{}, ErrPolicyUnconfirmed
	}
	return s.confirmPolicyUntil(s.host.Clock.Now().Add(left))
}

// ConfirmClusterConfigs reports whether the local metadata is now confirmed to have every change that was acknowledged
// before the call, and its broker configs may delete data.
func (s *Set) ConfirmClusterConfigs() bool {
	policy, err := s.ConfirmPolicy()
	return err == nil && policy.CoversCluster()
}

// awaitPolicy is ConfirmPolicy for a task that has no other work. It fails only if the node stops or fails.
func (s *Set) awaitPolicy() (DeletionPolicy, error) { return s.confirmPolicyUntil(host.Never) }

func (s *Set) confirmPolicyUntil(deadline host.Instant) (DeletionPolicy, error) {
	round := s.policyReads.next.Load()
	round.requested.Set(struct{}{})
	if _, confirmed := background.AwaitUntil(s.tasks, round.confirmed, deadline); !confirmed {
		return DeletionPolicy{}, ErrPolicyUnconfirmed
	}
	return s.LocalPolicy(), nil
}

// DeletionsDelay returns for how long deletions have been waiting for a controller, or 0 if none waits.
func (s *Set) DeletionsDelay() time.Duration {
	since := s.policyReads.since.Load()
	if since == nil {
		return 0
	}
	return s.host.Clock.Now().Sub(*since)
}

// policyReads lets concurrent deletions share one read index. A read index writes nothing, so it works on full disks.
type policyReads struct {
	// next is the round that callers join. Its read index is requested only after it has been replaced.
	next *host.Snapshot[policyRound]
	// since is when the round in progress began, or nil.
	since *host.Snapshot[host.Instant]
}

type policyRound struct {
	requested, confirmed *host.Future[struct{}]
}

func newPolicyReads(t host.Tasks) policyReads {
	return policyReads{next: host.NewSnapshot(t, newPolicyRound(t)), since: host.NewSnapshot[host.Instant](t, nil)}
}

func newPolicyRound(t host.Tasks) *policyRound {
	return &policyRound{requested: host.NewFuture[struct{}](t), confirmed: host.NewFuture[struct{}](t)}
}

// confirmPolicies is the task that completes the rounds. It sends nothing until a deletion is due.
func (s *Set) confirmPolicies() {
	reads := s.policyReads
	for {
		round := reads.next.Load()
		if _, requested := background.Await(s.tasks, round.requested); !requested {
			return
		}
		reads.next.Store(newPolicyRound(s.host.Tasks))
		reads.since.Store(new(s.host.Clock.Now()))
		if !readindex.Await(s.catalog, s.host, s.tasks, host.Never) {
			return
		}
		reads.since.Store(nil)
		round.confirmed.Set(struct{}{})
	}
}
