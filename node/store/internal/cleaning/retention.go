package cleaning

import (
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
)

// expiryTimeout limits the wait for the shards' expired records, because a shard that stops may never respond.
const expiryTimeout = 5 * time.Second

// Retention deletes expired records.
type Retention struct {
	o        *Options
	policies *Policies
	// requests wakes the task, whose waiter is waiter. An element is true if it must enforce retention now.
	requests *host.Queue[bool]
	waiter   host.Waiter
	// holding is set if expired records may have been kept for tables. nextRelease belongs to ReleaseHolds.
	holding     *host.Snapshot[bool]
	nextRelease host.Instant
}

// NewRetention returns a Retention whose task has not started.
func NewRetention(o *Options, policies *Policies) *Retention {
	t := o.Host.Tasks
	w := t.NewWaiter()
	return &Retention{
		o: o, policies: policies, requests: host.NewQueue[bool](t, 1, w), waiter: w,
		holding: host.NewSnapshot(t, new(bool)),
	}
}

// Start starts the task.
func (r *Retention) Start() { r.o.Tasks.StartWith("retention", r.waiter, r.run) }

// run is the task that applies retention.ms and retention.bytes: periodically, on request, and every few seconds while
// a namespace needs space.
func (r *Retention) run(w host.Waiter) {
	var requested bool
	woken := func() bool {
		requests, _ := r.requests.Drain(nil)
		requested = slices.Contains(requests, true)
		return len(requests) > 0
	}
	clock := r.o.Host.Clock
	for periodicAt := clock.Now().Add(r.o.RetentionEvery); ; {
		until := periodicAt
		if r.o.Node.PeekCatalog().Namespaces.Len() > 0 {
			until = min(until, clock.Now().Add(namespaceCheckEvery))
		}
		r.o.Tasks.Until(w, until, woken)
		if r.o.Tasks.StoppedOrFailed() || !r.o.Node.AwaitClock() {
			return
		}
		image, periodic := r.o.Node.PeekCatalog(), clock.Now() >= periodicAt
		if periodic {
			r.o.Node.ExpireProducers()
		}
		r.rollInNamespaces(image, periodic)
		if periodic || requested || needsSpace(image) {
			r.deleteExpired(shard.LogRetention, r.policies.await)
		}
		if periodic {
			periodicAt = clock.Now().Add(r.o.RetentionEvery)
		}
	}
}

// RunSoon enforces retention ahead of the periodic check. Any task may call it.
func (r *Retention) RunSoon() { r.requests.Post(true) }

// CheckNamespaces is for a change of the namespaces, or of the verdicts on their budgets. Any task may call it.
func (r *Retention) CheckNamespaces() { r.requests.Post(false) }

// FreeDeleted removes the files of deleted records soon, which otherwise wait for the next regular checkpoint.
func (r *Retention) FreeDeleted() { r.o.Node.RequestCheckpoint() }

// EnforceLocal deletes the segments that are in the object store and past their local retention.
func (r *Retention) EnforceLocal() { r.deleteExpired(shard.LocalRetention, r.policies.Confirm) }

// deleteExpired enforces one kind of retention in all shards, with at most one confirmation.
func (r *Retention) deleteExpired(kind shard.RetentionKind, confirm func() (DeletionPolicy, error)) {
	found := r.findExpired(kind)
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
			settings, known := r.o.settingsUnder(policy, e.Partition.Topic)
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

func (r *Retention) findExpired(kind shard.RetentionKind) (found []expiredInShard) {
	var asked []*shard.Shard
	var responses []*host.Future[[]shard.Expired]
	for _, local := range r.o.Shards.Load().All {
		if response, running := local.FindExpired(kind); running {
			asked = append(asked, local)
			responses = append(responses, response)
		}
	}
	deadline := r.o.Peers.Deadline(expiryTimeout)
	for i, response := range responses {
		expired, responded := response.Try()
		if !responded {
			expired, _ = background.AwaitUntil(r.o.Tasks, response, deadline)
		}
		if len(expired) > 0 {
			found = append(found, expiredInShard{asked[i], expired})
		}
	}
	return found
}
