package cleaning

import (
	"errors"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/readindex"
)

// policyTimeout limits the wait of Confirm.
const policyTimeout = 2 * time.Second

// ErrPolicyUnconfirmed means that a deletion must wait, because the local configs may be outdated.
var ErrPolicyUnconfirmed = errors.New("deletions wait until a controller has confirmed the configs")

// DeletionPolicy is what one version of the cluster metadata allows configs to delete. Every deletion by config chooses
// its records by Policies.Local, then calls Confirm, and deletes only what that policy allows too.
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
func (o *Options) settingsUnder(p DeletionPolicy, id catalog.ID) (shard.Settings, bool) {
	t, stored := p.Image.StoredTopic(id)
	if !stored {
		return shard.Settings{}, false
	}
	return o.Settings(p.Image, t), true
}

// Local returns the policy of the local metadata. It may be outdated, so it only serves to choose records.
func (p *Policies) Local() DeletionPolicy { return DeletionPolicy{p.o.Node.Catalog()} }

// Confirm returns a policy with every change that was acknowledged before the call, or ErrPolicyUnconfirmed. It
// fails at once while an earlier confirmation is overdue, so that callers continue their other work without a
// controller.
func (p *Policies) Confirm() (DeletionPolicy, error) {
	left := p.o.Peers.Wait(policyTimeout) - p.Delay()
	if left <= 0 {
		return DeletionPolicy{}, ErrPolicyUnconfirmed
	}
	return p.confirmUntil(p.o.Host.Clock.Now().Add(left))
}

// await is Confirm for a task that has no other work. It fails only if the node stops or fails.
func (p *Policies) await() (DeletionPolicy, error) { return p.confirmUntil(host.Never) }

func (p *Policies) confirmUntil(deadline host.Instant) (DeletionPolicy, error) {
	round := p.next.Load()
	round.requested.Set(struct{}{})
	if _, confirmed := background.AwaitUntil(p.o.Tasks, round.confirmed, deadline); !confirmed {
		return DeletionPolicy{}, ErrPolicyUnconfirmed
	}
	return p.Local(), nil
}

// Delay returns for how long deletions have been waiting for a controller, or 0 if none waits.
func (p *Policies) Delay() time.Duration {
	since := p.since.Load()
	if since == nil {
		return 0
	}
	return p.o.Host.Clock.Now().Sub(*since)
}

// Policies lets concurrent deletions share one read index. A read index writes nothing, so it works on full disks.
type Policies struct {
	o *Options
	// next is the round that callers join. Its read index is requested only after it has been replaced.
	next *host.Snapshot[policyRound]
	// since is when the round in progress began, or nil.
	since *host.Snapshot[host.Instant]
}

// NewPolicies returns Policies that confirm nothing until Run is called.
func NewPolicies(o *Options) *Policies {
	t := o.Host.Tasks
	return &Policies{o: o, next: host.NewSnapshot(t, newPolicyRound(t)), since: host.NewSnapshot[host.Instant](t, nil)}
}

type policyRound struct {
	requested, confirmed *host.Future[struct{}]
}

func newPolicyRound(t host.Tasks) *policyRound {
	return &policyRound{requested: host.NewFuture[struct{}](t), confirmed: host.NewFuture[struct{}](t)}
}

// Run is the task that completes the rounds. It sends nothing until a deletion is due.
func (p *Policies) Run(metadata readindex.Source) {
	for {
		round := p.next.Load()
		if _, requested := background.Await(p.o.Tasks, round.requested); !requested {
			return
		}
		p.next.Store(newPolicyRound(p.o.Host.Tasks))
		p.since.Store(new(p.o.Host.Clock.Now()))
		if !readindex.Await(metadata, p.o.Host, p.o.Tasks, host.Never) {
			return
		}
		p.since.Store(nil)
		round.confirmed.Set(struct{}{})
	}
}
