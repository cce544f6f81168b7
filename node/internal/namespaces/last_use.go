package namespaces

import (
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
)

const (
	// usePause separates a broker's proposals, so that the first uses of a day share few changes of the metadata.
	usePause = 50 * time.Millisecond
	// useRetry is the wait after a failed proposal, and useTimeout the limit on one.
	useRetry   = time.Second
	useTimeout = 2 * time.Second
	// maxUsesPerCommand keeps an entry of the metadata below 256 KiB.
	maxUsesPerCommand = 10_000
)

// useRecorder writes each topic's first write and first read of a day to the cluster metadata (decision 151).
type useRecorder struct {
	broker *core.Broker
	tasks  *core.OnDemand
	wake   *host.Queue[struct{}]
	lock   tasks.Lock
	// pending has the uses that the metadata lacked when they were noted, until it is seen to have them.
	pending ordered.Map[catalog.ID, catalog.UseDays]
}

// newUseRecorder is for Feature.Init.
func newUseRecorder(b *core.Broker) *useRecorder {
	return &useRecorder{
		broker: b, tasks: core.NewOnDemand(b), wake: host.NewQueue[struct{}](b.Host.Tasks, 1, nil),
		lock: tasks.NewLock(b.Host.Tasks),
	}
}

// isNews reports whether a use would change the metadata.
func isNews(image *catalog.Image, topic catalog.ID, days catalog.UseDays) bool {
	known, counted := image.Uses.Get(topic)
	return counted && known.Merge(days) != known.UseDays
}

// note is Feature.Used. It takes no lock for a use that is recorded already, which nearly all are.
func (r *useRecorder) note(image *catalog.Image, use catalog.TopicUse) {
	if !isNews(image, use.Topic, use.UseDays) {
		return
	}
	r.lock.Do(func() {
		days, _ := r.pending.Get(use.Topic)
		r.pending = r.pending.Set(use.Topic, days.Merge(use.UseDays))
	})
	r.wake.TryPut(struct{}{})
}

// reconciled starts the task once the cluster counts uses, and wakes it for counts that need their date.
func (r *useRecorder) reconciled(image *catalog.Image) {
	if image.Uses.Len() == 0 {
		return
	}
	r.tasks.Start("namespaces.uses", r.run)
	if image.HasUndatedUses() {
		r.wake.TryPut(struct{}{})
	}
}

func (r *useRecorder) run() {
	group := r.tasks.Tasks()
	for {
		pause := usePause
		if r.record() != nil {
			pause = useRetry
		}
		if !group.Sleep(pause) {
			return
		}
		// Another broker's election as the controller does not change the image, so undated counts need a timer too.
		deadline := host.Never
		if image := r.broker.Store.Catalog(); image.HasUndatedUses() {
			deadline = r.broker.Host.Clock.Now().Add(useRetry)
		}
		if len(r.unrecorded()) > 0 {
			continue
		}
		if _, open := r.wake.TakeUntil(nil, deadline); !open {
			return
		}
	}
}

// unrecorded returns the pending uses that the metadata still lacks, and discards the others.
func (r *useRecorder) unrecorded() (uses []catalog.TopicUse) {
	r.lock.Do(func() {
		// The image is read under the lock, since an older one may not count a topic that was just noted.
		image := r.broker.Store.Catalog()
		for id, days := range r.pending.All {
			if isNews(image, id, days) {
				uses = append(uses, catalog.TopicUse{Topic: id, UseDays: days})
			} else {
				r.pending = r.pending.Delete(id)
			}
		}
	})
	return uses
}

// record proposes what the metadata lacks.
func (r *useRecorder) record() error {
	b := r.broker
	commands := slices.Collect(slices.Chunk(r.unrecorded(), maxUsesPerCommand))
	datesCounts := b.Store.Catalog().HasUndatedUses() && b.IsController()
	if len(commands) == 0 && datesCounts {
		commands = append(commands, nil)
	}
	for _, uses := range commands {
		command := catalog.NoteUses{At: b.Store.AgreedWall().UnixMilli(), Topics: uses}
		if err := core.ResultError(b.Store.Change(command, b.Host.Clock.Now().Add(useTimeout))); err != nil {
			return err
		}
	}
	return nil
}

// stop ends the task, and records the uses of the last requests.
func (r *useRecorder) stop() {
	if !r.tasks.Used() {
		return
	}
	r.wake.Close()
	if len(r.unrecorded()) == 0 {
		return
	}
	if err := r.record(); err != nil {
		r.broker.Host.Log.Info("stopping before the last uses of topics were recorded", "error", err)
	}
}
