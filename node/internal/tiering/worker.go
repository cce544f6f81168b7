package tiering

import (
	"cmp"
	"errors"
	"time"

	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/node/store"
	"millrace/partition"
)

// worker is this broker's work on one partition that it leads.
type worker struct {
	*Service
	id partition.ID
	// step is held while the partition's objects are changed or judged.
	step tasks.Lock

	// Service.lock guards these. The worker is forgotten only while it has no users.
	users   int
	failure error
	// The rest belongs to the worker's task, or to the scheduler while there is none.
	failures         int
	retryAt, sweepAt host.Instant
	// published is what this broker has last written to the partition's list object.
	published listVersion
	position  listPosition
	// rolledAt is when the last small segment was rolled for local.retention.bytes=0, and rollPause the time until the next.
	rolledAt  host.Instant
	rollPause time.Duration
}

// led is a partition that this broker leads, as of one instant.
type led struct {
	store.Partition
	image  *catalog.Image
	topic  *catalog.Topic
	policy *policy
	// view is loaded after the leader epoch, so it has every extent that an earlier epoch has listed.
	view *partition.View
}

// sharedPolicy returns the part of a policy that all topics have in common.
func (s *Service) sharedPolicy(image *catalog.Image) policy {
	b := s.broker
	return policy{maxWaitMs: b.Layers(image).Int("remote.upload.max.wait.ms"), partBytes: int64(s.client.PartBytes()),
		maxExtents: cmp.Or(b.Config.RemoteExtents, 1024), claim: s.bucket.Claim(image)}
}

func (p policy) with(topic config.Topic) *policy {
	p.Topic = topic
	return &p
}

// lookup finds a led partition. The caller fills in the policy.
func (s *Service) lookup(image *catalog.Image, id partition.ID) (led, bool) {
	at, code := s.broker.Store.Lookup(id.Topic, id.Index)
	t, ok := image.TopicByID(id.Topic)
	if code != wire.ErrNone || !ok || isRestoring(image, id.Topic) {
		return led{}, false
	}
	return led{Partition: at, image: image, topic: t, view: at.Log.View()}, true
}

func isRestoring(image *catalog.Image, topic catalog.ID) bool {
	x := image.Importing(topic)
	return x != nil && x.Kind == catalog.Restored
}

// eachLed visits the led partitions that have objects, or may have.
func (s *Service) eachLed(image *catalog.Image, visit func(led)) {
	shared := s.sharedPolicy(image)
	for _, t := range s.broker.Store.LocalTopics(image).Topics.All {
		deletes, _ := t.Configs.Get("remote.log.delete.on.disable")
		configured := buckets.IsTiered(t) || deletes == "true"
		var p *policy
		for index := range t.Partitions {
			at, ok := s.lookup(image, partition.ID{Topic: t.ID, Index: int32(index)})
			if !ok {
				continue
			}
			hasObjects := at.view.Remote != nil || !at.view.Ledger.Empty()
			if !configured && !hasObjects {
				continue
			}
			if p == nil {
				p = shared.with(s.broker.TopicConfig(image, t))
			}
			at.policy = p
			visit(at)
		}
	}
}

// use returns the worker of a partition, and whether the caller is its only user. The caller must call done.
func (s *Service) use(id partition.ID) (w *worker, only bool) {
	s.lock.Do(func() {
		if w, _ = s.workers.Get(id); w == nil {
			w = &worker{Service: s, id: id, step: tasks.NewLock(s.broker.Host.Tasks)}
			// The delay spreads the listings of many partitions.
			w.sweepAt = s.now().Add(tasks.Backoff(s.broker.Host.Random, 20, min(s.buckets.SweepInterval(), 10*time.Minute)))
			s.workers = s.workers.Set(id, w)
		}
		w.users++
		only = w.users == 1
	})
	return w, only
}

func (w *worker) done() { w.lock.Do(func() { w.users-- }) }

// schedule is the scheduler's task.
func (s *Service) schedule() {
	b := s.broker
	for pause := time.Duration(0); s.client.Tasks.Sleep(pause); pause = s.buckets.Interval() {
		image := b.Store.Catalog()
		b.RemoteCache.Tidy()
		if s.bucket.Status().Err != nil {
			continue
		}
		b.Store.Retention.EnforceLocal()
		leads := map[partition.ID]bool{}
		s.eachLed(image, func(at led) {
			leads[at.ID] = true
			w, only := s.use(at.ID)
			hasWork := only && s.now() >= w.retryAt && w.next(at) != nil
			started := hasWork && s.client.Tasks.Go("tiering.worker", w.run)
			if !started {
				w.done()
			}
		})
		s.dropWorkers(leads)
	}
}

// dropWorkers discards the idle workers, except those to keep.
func (s *Service) dropWorkers(keep map[partition.ID]bool) {
	s.lock.Do(func() {
		for id, w := range s.workers.All {
			if w.users == 0 && !keep[id] {
				s.workers, s.described = s.workers.Delete(id), s.described.Delete(id.Topic)
			}
		}
	})
}

// run takes steps until none is left, or one fails.
func (w *worker) run() {
	var err error
	for more := true; more && err == nil && !w.client.Tasks.Stopped(); {
		w.turns.Acquire()
		more = false
		err = w.exclusively(func(at led) error {
			if step := w.next(at); step != nil && w.bucket.Status().Err == nil {
				more = true
				return step()
			}
			return nil
		})
		w.turns.Release()
		if err == nil || errors.Is(err, wire.ErrNotLeaderOrFollower) || errors.Is(err, partition.ErrOffsetOutOfRange) {
			w.failures = 0
			w.lock.Do(func() { w.failure = nil })
			continue
		}
		w.failures++
		w.retryAt = w.now().Add(tasks.Backoff(w.broker.Host.Random, w.failures, 10*time.Second))
		w.lock.Do(func() { w.failure = err })
		w.buckets.Warn(err)
	}
	w.done()
}

// exclusively calls do while no upload of the partition is in flight on this broker.
func (w *worker) exclusively(do func(led) error) (err error) {
	w.step.Do(func() {
		image := w.broker.Store.Catalog()
		at, ok := w.lookup(image, w.id)
		if !ok || w.client.Tasks.Stopped() {
			err = wire.ErrNotLeaderOrFollower
			return
		}
		at.policy = w.sharedPolicy(image).with(w.broker.TopicConfig(image, at.topic))
		err = do(at)
	})
	return err
}
