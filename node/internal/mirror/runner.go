package mirror

import (
	"maps"
	"math"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

const (
	// planEvery is how often the led partitions are compared with the fetchers' assignments.
	planEvery = 200 * time.Millisecond
	// refreshEvery is how often the source is asked for what may have changed without an error.
	refreshEvery = 5 * time.Second
)

// runner is one mirror on one broker.
type runner struct {
	*Service
	name  string
	link  *host.Snapshot[Link]
	group *tasks.Group
	plan  *host.Snapshot[plan]
	rate  *tasks.Rate
	// failures counts the errors after which the source's metadata may be stale, and bytes what was appended.
	failures, bytes *host.Counter
	// synced is the result of the last round of the sync task; nil unless this broker is the active controller.
	synced    *host.Snapshot[syncStatus]
	slowTasks *tasks.Semaphore
	activity  *groupActivity

	sourceCheck sourceCheck

	writers        *source.Writers
	forwardedBytes *host.Counter
	// held describes the groups that wait. It is empty unless this broker is the active controller.
	held *host.Snapshot[[]adminapi.MirrorMovingGroup]
	// hasRolled is set once the tasks of a rolling mirror run. It belongs to the task of run.
	hasRolled bool

	lock       tasks.Lock
	partitions map[partition.ID]*progress
	waiters    map[string]waiter
	// refused has the topics that CheckNewTopic has refused, with the last time.
	refused map[string]host.Instant
}

// plan says what the fetchers do.
type plan struct {
	byLeader map[string][]assignment
	// share is this broker's part of the mirror's rate limit.
	share float64
}

// assignment is a led partition with its source. A fetcher starts afresh when any part changes.
type assignment struct {
	log  *partition.Log
	from source.Partition
	// number is that of the import, and moved is catalog.Partition.Moved.
	number, moved uint64
}

func (s *Service) startRunner(l *Link) *runner {
	t := s.broker.Host.Tasks
	r := &runner{
		Service: s, name: l.Name, link: host.NewSnapshot(t, l), group: tasks.NewGroup(s.broker.Host), plan: host.NewSnapshot(t, &plan{share: 1}),
		failures: host.NewCounter(t), bytes: host.NewCounter(t), synced: host.NewSnapshot[syncStatus](t, nil),
		slowTasks: tasks.NewSemaphore(t, 4), lock: tasks.NewLock(t), partitions: map[partition.ID]*progress{},
		activity: s.newGroupActivity(), forwardedBytes: host.NewCounter(t),
		held: host.NewSnapshot(t, new([]adminapi.MirrorMovingGroup)), waiters: map[string]waiter{},
		refused: map[string]host.Instant{},
	}
	r.writers = source.NewWriters(s.broker.Host, func() *source.Client { return s.client(r.group, l.Source) })
	r.sourceCheck = sourceCheck{lock: tasks.NewLock(t), client: s.client(r.group, l.Source)}
	r.sourceCheck.client.Timeout = sourceCheckTimeout
	r.rate = tasks.NewRate(r.group, r.limit)
	r.group.Go("mirror.runner", r.run)
	r.group.Go("mirror.sync", r.sync)
	return r
}

// limit returns this broker's bytes per second, or 0 without a limit.
func (r *runner) limit() int64 {
	return int64(math.Ceil(float64(r.link.Load().Rate) * r.plan.Load().share))
}

// sourceView is the runner's knowledge of the source's leaders.
type sourceView struct {
	client  *source.Client
	names   []string
	cluster *source.Cluster
	err     error
	// asked is the time of the last request, failures is runner.failures then, and retries counts the requests after errors.
	asked    host.Instant
	failures int64
	retries  int
}

func (r *runner) run() {
	view, fetchers := sourceView{client: r.client(r.group, r.link.Load().Source)}, map[string]*host.Future[struct{}]{}
	view.client.Timeout = 5 * time.Second
	for pause := time.Duration(0); r.group.Sleep(pause); {
		r.tendRolling()
		image := r.broker.Store.Catalog()
		r.refresh(&view, image)
		began := r.now()
		p := r.assign(image, &view)
		r.plan.Store(p)
		for _, leader := range slices.Sorted(maps.Keys(p.byLeader)) {
			if running := fetchers[leader]; running != nil {
				if _, ended := running.Try(); !ended {
					continue
				}
			}
			ended := host.NewFuture[struct{}](r.broker.Host.Tasks)
			fetchers[leader] = ended
			r.group.Go("mirror.fetcher", func() {
				r.newFetcher(leader).run()
				ended.Set(struct{}{})
			})
		}
		pause = min(max(planEvery, 50*r.now().Sub(began)), 2*time.Second)
	}
}

// tendRolling starts the tasks of a rolling mirror when they are first needed, and closes its unused connections.
func (r *runner) tendRolling() {
	if r.hasRolled {
		r.writers.CloseIdle()
	} else if r.link.Load().RollingSince != 0 {
		r.hasRolled = true
		r.group.Go("mirror.release", r.releaseGroups)
		r.group.Go("mirror.attempts", r.voidAttempts)
		r.group.Go("mirror.fences", r.liftFences)
	}
}

// refresh asks for the source's metadata when that is due.
func (r *runner) refresh(v *sourceView, image *catalog.Image) {
	names := []string{}
	for t, x := range topicsOf(image, r.name) {
		if x.Active {
			names = append(names, t.Name)
		}
	}
	age, failures := r.now().Sub(v.asked), r.failures.Load()
	switch {
	case len(names) == 0:
		return
	case !slices.Equal(names, v.names) || age > refreshEvery:
		v.retries = 0
	case failures == v.failures || age < planEvery<<min(v.retries, 3):
		return
	default:
		v.retries++
		v.client.Rotate()
	}
	v.cluster, v.err = v.client.Metadata(names)
	v.names, v.asked, v.failures = names, r.now(), failures
}

// assign finds the source of each led partition.
func (r *runner) assign(image *catalog.Image, v *sourceView) *plan {
	p, total, led := &plan{byLeader: map[string][]assignment{}}, 0, map[partition.ID]bool{}
	for t, x := range topicsOf(image, r.name) {
		forwards := r.hasRolled && r.Forwards(image, t)
		for index := 0; x.Active && index < len(t.Partitions); index++ {
			id := partition.ID{Topic: t.ID, Index: int32(index)}
			at, placed, err := r.imports.Leading(image, id)
			total++
			if err != nil {
				continue
			}
			led[id] = true
			a := assignment{log: at.Log, number: x.Number, moved: placed.Moved}
			if err = v.err; err == nil {
				a.from, err = locate(v.cluster, t, x, id.Index)
			}
			switch m, moving := image.Moves.Get(catalog.PartitionID{Topic: t.ID, Index: id.Index}); {
			case err != nil:
				r.fail(id, err)
			case moving && m.Truncation != nil && !m.Decided:
				r.update(id, func(p *progress) { p.failure, p.note = nil, noteTruncating })
			case at.Log.View().Import.Number == x.Number:
				p.byLeader[a.from.Leader] = append(p.byLeader[a.from.Leader], a)
				if forwards {
					r.planForwarding(at, a.from)
				}
			}
		}
	}
	p.share = 1 / float64(max(image.Brokers.Len(), 1)) // for `mirror verify` after a failover
	if len(led) > 0 {
		p.share = float64(len(led)) / float64(total)
	}
	r.lock.Do(func() { maps.DeleteFunc(r.partitions, func(id partition.ID, _ *progress) bool { return !led[id] }) })
	return p
}
