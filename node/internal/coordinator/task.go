package coordinator

import (
	"maps"
	"slices"
	"time"

	"millrace/internal/base/loglimit"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/batch"
)

// task runs the coordinator of one partition.
type task[Q, A any] struct {
	host      host.Host
	limited   *loglimit.Log
	cluster   Cluster
	kind      *Kind[Q, A]
	topic     catalog.ID
	index     int32
	partition *partition[Q, A]
	waiter    host.Waiter

	// While it leads:
	machine  Machine[Q, A]
	life     uint64 // counts the machines
	at       store.Partition
	image    *catalog.Image // the last one that the machine was told
	maxBytes int            // max.message.bytes of the topic
	calls    map[uint64]arrival[Q, A]
	tag      uint64
	open     []openAppend  // in order
	proofs   []proof[Q, A] // in order
	// charged is its share of Kind.Budget, by principal.
	charged map[string]int64
	// told is why the partition could not be loaded, as the log has it.
	told string
}

// openAppend is an append that has no fate yet. pending is nil when the batch could not even be made; then code says why.
type openAppend struct {
	token   uint64
	pending *shard.Pending
	code    wire.ErrorCode
}

func newTask[Q, A any](s *Service[Q, A], topic catalog.ID, index int32) *task[Q, A] {
	w := s.host.Tasks.NewWaiter()
	return &task[Q, A]{host: s.host, cluster: s.cluster, kind: &s.kind, topic: topic, index: index, waiter: w,
		limited: s.limited, charged: map[string]int64{},
		partition: &partition[Q, A]{
			inbox:  host.NewQueue[arrival[Q, A]](s.host.Tasks, 1024, w),
			ended:  host.NewFuture[struct{}](s.host.Tasks),
			waiter: w,
		}}
}

// followerPause is the interval at which the task rechecks whether this node leads its partition, unless the
// service wakes it earlier. replayBackoff is the backoff before it retries a partition that it could not read.
const (
	followerPause = 2 * time.Second
	replayBackoff = time.Second
	// fatePatience is how long requests wait for the fate of their appends after the leadership has ended. After a transfer it is
	// known within a few round trips; a broker that is cut off does not learn it.
	fatePatience = 500 * time.Millisecond
)

func (t *task[Q, A]) run() {
	defer t.partition.ended.Set(struct{}{})
	t.cluster.WatchCatalog(t.waiter)
	defer t.cluster.UnwatchCatalog(t.waiter)
	for {
		pause, early := followerPause, true
		if at, code := t.cluster.Lookup(t.topic, t.index); code == wire.ErrNone {
			switch began, err := t.begin(at); {
			case err != nil:
				if t.told != err.Error() {
					t.told = err.Error()
					t.host.Log.Error("coordinator failed to load its partition; retrying", "topic", t.kind.Topic, "partition", t.index, "error", err)
				}
				pause, early = replayBackoff, false
			case began && !t.lead():
				return
			case began:
				continue
			}
		}
		if !t.refuseUntil(t.host.Clock.Now().Add(pause), early) {
			return
		}
	}
}

// refuseUntil tells who comes that the coordinator is not here, until the deadline or, with early, until its partition is
// led here; false when the node stops. Requests of an earlier leadership whose append is open get their answer here.
func (t *task[Q, A]) refuseUntil(deadline host.Instant, early bool) bool {
	for giveUp := t.host.Clock.Now().Add(fatePatience); ; {
		if _, code := t.cluster.Lookup(t.topic, t.index); early && code == wire.ErrNone {
			return true
		}
		arrived, more := t.partition.inbox.Drain(nil)
		t.refuse(arrived)
		t.settle()
		t.conclude()
		if len(arrived) > 0 {
			continue // the wake may have been for the inbox's end, too
		}
		if more && len(t.calls) > 0 && giveUp < deadline {
			if !t.waiter.WaitUntil(giveUp) {
				t.abandon()
			}
		} else if !more || !t.waiter.WaitUntil(deadline) {
			return more
		}
	}
}

// begin reads the partition; false when it is led elsewhere by now.
func (t *task[Q, A]) begin(at store.Partition) (bool, error) {
	t.abandon()
	t.setImage(t.cluster.Catalog())
	t.life++
	t.machine = t.kind.New(t.image, t.reportTo(t.life))
	if err := replay(t.machine, at.Log); err != nil {
		return false, err
	}
	t.at, t.told = at, ""
	if !t.leads() {
		return false, nil
	}
	t.handle(t.machine.Elect(t.now(), t.image, at.LeaderEpoch))
	return true, nil
}

// setImage switches to newer metadata, which may have another max.message.bytes.
func (t *task[Q, A]) setImage(image *catalog.Image) {
	t.image = image
	if topic, ok := image.TopicByID(t.topic); ok {
		t.maxBytes = t.kind.MaxMessageBytes(image, topic)
	}
}

func (t *task[Q, A]) reportTo(life uint64) Report {
	inbox := t.partition.inbox
	return func(result any) { inbox.Post(arrival[Q, A]{report: result, life: life}) }
}

// abandon ends an earlier leadership for good: what became of the appends that are still open is not known.
func (t *task[Q, A]) abandon() {
	t.settle()
	for _, tag := range slices.Sorted(maps.Keys(t.calls)) {
		call := t.calls[tag]
		call.answer.Set(t.kind.Refusal(call.request, wire.ErrCoordinatorNotAvailable))
	}
	t.calls, t.open = map[uint64]arrival[Q, A]{}, nil
}

// leads says whether the leader epoch stands in which the partition was read, and the shard still has the partition.
func (t *task[Q, A]) leads() bool {
	place, here := t.at.Shard.Held(t.at.ID)
	status := t.at.Shard.Status()
	return here && status.Serving && place.Lives() && place.LeaderEpoch(status.Term) == t.at.LeaderEpoch
}

// lead answers requests until the leadership ends, or, returning false, until the node stops. What waits for the log then
// waits on, until its fate is known or fatePatience has passed.
func (t *task[Q, A]) lead() bool {
	t.at.Shard.Watch(t.waiter)
	defer t.at.Shard.Unwatch(t.waiter)
	t.charge()
	defer t.release()
	for {
		arrived, more := t.partition.inbox.Drain(nil)
		if !more || !t.leads() {
			t.refuse(arrived)
			t.handle(t.machine.Resign(t.now()))
			t.disprove()
			return more
		}
		// The catalog comes before the requests: a commit may be for a topic that was made again.
		if image := t.cluster.Catalog(); image != t.image {
			t.setImage(image)
			t.handle(t.machine.Follow(t.now(), image))
		}
		for _, a := range arrived {
			t.take(a)
		}
		t.settle()
		t.conclude()
		t.charge()
		if now := t.now(); t.machine.Deadline() <= now.Instant {
			t.handle(t.machine.Expire(now))
			continue
		}
		if len(arrived) > 0 {
			continue // the wake may have been for the inbox's end, too
		}
		t.waiter.WaitUntil(t.machine.Deadline())
	}
}

func (t *task[Q, A]) take(a arrival[Q, A]) {
	switch {
	case a.answer != nil && t.exceedsBudget(a.request):
		a.answer.Set(t.kind.Refusal(a.request, wire.ErrCoordinatorLoadInProgress))
	case a.answer != nil:
		t.tag++
		t.calls[t.tag] = a
		t.handle(t.machine.Step(t.now(), t.tag, a.request))
	case a.life == t.life:
		t.handle(t.machine.Reported(t.now(), a.report))
	}
}

func (t *task[Q, A]) refuse(arrived []arrival[Q, A]) {
	for _, a := range arrived {
		if a.answer != nil {
			a.answer.Set(t.kind.Refusal(a.request, wire.ErrNotCoordinator))
		}
	}
}

// handle does what the machine wants done.
func (t *task[Q, A]) handle(out Output[A]) {
	for _, r := range out.Replies {
		if call, ok := t.calls[r.Tag]; ok {
			delete(t.calls, r.Tag)
			if t.kind.Prove != nil && t.kind.Prove(r.Answer) {
				t.prove(call, r.Answer)
			} else {
				call.answer.Set(r.Answer)
			}
		}
	}
	for _, a := range out.Appends {
		open := openAppend{token: a.Token}
		if a.Marker != nil {
			open.pending = t.at.Shard.EndTransaction(t.at.ID, *a.Marker)
			open.pending.Watch(t.waiter)
			t.open = append(t.open, open)
			continue
		}
		info, err := encode(a.Records, a.Transaction, t.host.Clock.Wall().UnixMilli(), t.maxBytes+a.Allowance)
		if err != nil {
			open.code = err.code
			t.host.Log.Error("coordinator batch was rejected", "topic", t.kind.Topic, "partition", t.index,
				"records", len(a.Records), "error", err)
		} else {
			open.pending = t.append(info, a.Transaction)
			open.pending.Watch(t.waiter)
		}
		t.open = append(t.open, open)
	}
}

func (t *task[Q, A]) append(info batch.Info, of *Transaction) *shard.Pending {
	if of == nil {
		return t.at.Shard.Append(t.at.ID, info, nil, -1)
	}
	joined := of.Transaction
	joined.Unsequenced = true
	return t.at.Shard.AppendTransactional(t.at.ID, info, nil, -1, joined)
}

// settle tells the machine the fate of its appends, in their order, as far as it is known.
func (t *task[Q, A]) settle() {
	for len(t.open) > 0 {
		a := t.open[0]
		result := shard.Result{Error: a.code}
		if a.pending != nil {
			var ok bool
			if result, ok = a.pending.Try(); !ok {
				return
			}
		}
		t.open = t.open[1:]
		if result.Error == wire.ErrNone {
			t.handle(t.machine.Committed(t.now(), a.token, result.BaseOffset))
		} else {
			t.handle(t.machine.Failed(t.now(), a.token, result.Error))
		}
	}
}

func (t *task[Q, A]) now() Now {
	wall := t.host.Clock.Wall()
	now := Now{Instant: t.host.Clock.Now(), WallMillis: wall.UnixMilli()}
	if t.kind.ClockLead != nil {
		now.LeadMillis = t.kind.ClockLead(wall).Milliseconds()
	}
	return now
}
