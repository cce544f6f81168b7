package tiering

import (
	"cmp"
	"errors"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/ordered"
	"millrace/node/store"
	"millrace/node/tasks"
	"millrace/partition"
	"millrace/partition/remote"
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
	// swept is the start of the first extent at the last sweep, or -1 if there was none.
	swept int64
}

// led is a partition that this broker leads, as of one instant.
type led struct {
	store.Partition
	topic  *catalog.Topic
	policy *policy
	// view is loaded after the leader epoch, so it has every extent that an earlier epoch has listed.
	view *partition.View
}

// policies caches policyOf for one image, because the scheduler visits every tiered topic at each interval.
type policies struct {
	image *catalog.Image
	of    ordered.Map[catalog.ID, *policy]
}

func (s *Service) policyOf(image *catalog.Image, t *catalog.Topic) *policy {
	b, known := s.broker, *s.policies.Load()
	if known.image != image {
		known = policies{image: image}
	}
	p, ok := known.of.Get(t.ID)
	if !ok {
		p = &policy{b.TopicConfig(image, t), b.Layers(image).Int("remote.upload.max.wait.ms"), int64(s.Client.PartBytes()), cmp.Or(b.Config.RemoteExtents, 1024)}
		s.policies.Store(&policies{image, known.of.Set(t.ID, p)})
	}
	return p
}

// lookup finds a led partition. The caller fills in the policy.
func (s *Service) lookup(image *catalog.Image, id partition.ID) (led, bool) {
	at, code := s.broker.Store.Lookup(id.Topic, id.Index)
	t, ok := image.TopicByID(id.Topic)
	if x := image.Importing(id.Topic); code != wire.ErrNone || !ok || x != nil && x.Kind == catalog.Restored {
		return led{}, false
	}
	return led{Partition: at, topic: t, view: at.Log.View()}, true
}

// eachLed visits the led partitions that have objects, or may have.
func (s *Service) eachLed(image *catalog.Image, visit func(led)) {
	for _, t := range image.Topics.All {
		enabled, _ := t.Configs.Get("remote.storage.enable")
		deletes, _ := t.Configs.Get("remote.log.delete.on.disable")
		var p *policy
		for index := range t.Partitions {
			at, ok := s.lookup(image, partition.ID{Topic: t.ID, Index: int32(index)})
			if !ok || enabled != "true" && deletes != "true" && at.view.Remote == nil {
				continue
			}
			if p == nil {
				p = s.policyOf(image, t)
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
			w = &worker{Service: s, id: id, step: tasks.NewLock(s.broker.Host.Tasks), swept: -1}
			// The previous leader may have left orphans. The delay spreads the listings of many partitions.
			w.sweepAt = s.now().Add(tasks.Backoff(s.broker.Host.Random, 20, min(s.sweepInterval(), 10*time.Minute)))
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
	for pause := time.Duration(0); s.Client.Tasks.Sleep(pause); pause = s.interval() {
		image := b.Store.Catalog()
		layers := b.Layers(image)
		s.limits.Store(&[2]int64{layers.Int("remote.log.manager.copy.max.bytes.per.second"), layers.Int("remote.log.manager.fetch.max.bytes.per.second")})
		b.RemoteCache.Tidy()
		if s.standing.Load().err != nil {
			continue
		}
		for local := range b.Store.Shards {
			local.Evict()
		}
		leads := map[partition.ID]bool{}
		s.eachLed(image, func(at led) {
			leads[at.ID] = true
			if w, only := s.use(at.ID); !only || s.now() < w.retryAt || w.next(at) == nil || !s.Client.Tasks.Go("tiering.worker", w.run) {
				w.done()
			}
		})
		s.lock.Do(func() {
			for id, w := range s.workers.All {
				if w.users == 0 && !leads[id] {
					s.workers, s.described = s.workers.Delete(id), s.described.Delete(id.Topic)
				}
			}
		})
	}
}

// run takes steps until none is left, or one fails.
func (w *worker) run() {
	var err error
	for more := true; more && err == nil && !w.Client.Tasks.Stopped(); {
		w.turns.Acquire()
		more = false
		err = w.exclusively(func(at led) error {
			if step := w.next(at); step != nil && w.standing.Load().err == nil {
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
		w.warn(err)
	}
	w.done()
}

// exclusively calls do while no upload of the partition is in flight on this broker.
func (w *worker) exclusively(do func(led) error) (err error) {
	w.step.Do(func() {
		image := w.broker.Store.Catalog()
		at, ok := w.lookup(image, w.id)
		if err = wire.ErrNotLeaderOrFollower; ok && !w.Client.Tasks.Stopped() {
			at.policy = w.policyOf(image, at.topic)
			err = do(at)
		}
	})
	return err
}

// next returns the partition's next step, or nil.
func (w *worker) next(at led) func() error {
	v := at.view
	b := at.policy.backlog(v, w.broker.Host.Clock.Wall().UnixMilli())
	if w.swept < 0 {
		w.swept = firstExtent(v)
	}
	switch enabled := at.policy.Tiering.Enabled; {
	case (b.next.end > 0 || v.Remote != nil) && !w.isDescribed(at):
		return func() error { return w.describe(at) }
	case !enabled && at.policy.Tiering.DeleteOnDisable && v.Remote != nil:
		return func() error { return w.turnOff(at) }
	case v.Remote != nil && v.Remote.Frozen:
		return func() error { return w.change(at, remote.Change{Kind: remote.Unfreeze}) }
	case w.now() >= w.sweepAt || w.swept != firstExtent(v):
		return func() error { return w.sweep(at) }
	case b.next.end > 0:
		return func() error { return w.uploadOrSweep(at, b.next) }
	case b.roll && w.now() >= w.retryAt:
		return func() error {
			w.retryAt = w.now().Add(w.interval()) // a busy partition must not be rolled after each batch
			return core.AwaitEntry(w.Client.Tasks, at.Shard, at.Shard.Roll(at.ID))
		}
	}
	if merged := at.policy.merge(v); merged.end > 0 {
		return func() error {
			w.sweepSoon()
			return w.upload(at, merged)
		}
	}
	return nil
}

func firstExtent(v *partition.View) int64 {
	if v.Remote == nil {
		return -1
	}
	return v.Remote.Extents[0].Start
}

func (w *worker) sweepSoon() { w.sweepAt = min(w.sweepAt, w.now().Add(60*w.interval())) }

// uploadOrSweep is upload, with a sweep to come if that leaves orphans.
func (w *worker) uploadOrSweep(at led, s span) error {
	err := w.upload(at, s)
	if err != nil || at.Log.View().Remote.End() < s.end {
		w.sweepSoon()
	}
	return err
}

func (w *worker) upload(at led, s span) error {
	e, err := at.Log.Upload(w.Client, at.ID.RemoteDir(), at.LeaderEpoch, s.start, s.end, s.wall)
	if err != nil {
		return err
	}
	return w.change(at, remote.Change{Kind: remote.Add, Extent: e})
}

func (w *worker) change(at led, c remote.Change) error {
	return core.AwaitEntry(w.Client.Tasks, at.Shard, at.Shard.ChangeRemote(at.ID, at.LeaderEpoch, c))
}
