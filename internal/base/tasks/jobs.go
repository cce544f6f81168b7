package tasks

import (
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/host"
)

// pollWait is well below the CLI's shortest request timeout, which is one second.
const pollWait = 500 * time.Millisecond

// keepResult is how long the result of a job stays available after it was last asked for.
const keepResult = time.Minute

// Jobs runs work that takes longer than a request may. The caller polls for the result by a key of its choice.
type Jobs[T any] struct {
	group *Group
	lock  Lock
	all   ordered.Map[ordered.String, *job[T]]
	// tidyAt is the number of jobs at which old results are dropped.
	tidyAt int
}

type job[T any] struct {
	result *host.Future[T]
	polled host.Instant
}

// NewJobs returns an empty table, whose jobs run in a group.
func NewJobs[T any](g *Group) *Jobs[T] { return &Jobs[T]{group: g, lock: NewLock(g.host.Tasks)} }

// Has reports whether a key is known.
func (j *Jobs[T]) Has(key string) (known bool) {
	j.lock.Do(func() { _, known = j.all.Get(ordered.String(key)) })
	return known
}

// Poll starts a job unless its key is known, and waits up to pollWait for the result.
func (j *Jobs[T]) Poll(key string, run func() T) (result T, done bool) {
	var one *job[T]
	j.lock.Do(func() {
		now := j.group.host.Clock.Now()
		if one, _ = j.all.Get(ordered.String(key)); one == nil {
			j.tidy(now)
			one = &job[T]{result: host.NewFuture[T](j.group.host.Tasks)}
			j.all = j.all.Set(ordered.String(key), one)
			j.group.Go("tasks.job", func() { one.result.Set(run()) })
		}
		one.polled = now
	})
	return Await(j.group, one.result, pollWait)
}

func (j *Jobs[T]) tidy(now host.Instant) {
	if j.all.Len() < j.tidyAt {
		return
	}
	for key, old := range j.all.All {
		if _, done := old.result.Try(); done && now.Sub(old.polled) > keepResult {
			j.all = j.all.Delete(key)
		}
	}
	j.tidyAt = j.all.Len() * 9 / 8
}
