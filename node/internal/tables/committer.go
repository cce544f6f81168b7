package tables

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/internal/table/iceberg"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/tables/commit"
)

const (
	// A failing table is retried at least once in its commit interval, within these limits.
	minRetryLimit, maxRetryLimit = 2 * time.Second, 30 * time.Second
	// quietFailures is how long rounds fail, as during an election, before that is logged.
	quietFailures   = 30 * time.Second
	warningInterval = 10 * time.Minute
	// deletedInterval limits the commit interval once the topic is deleted.
	deletedInterval = time.Second
)

// committer is the task that commits to the table of one topic.
type committer struct {
	*Service
	name    string
	topicID catalog.ID
	// waiter starts a round before it is due.
	waiter    host.Waiter
	stopping  *host.Future[struct{}]
	published *host.Snapshot[progress]
	lag       *host.Snapshot[tableLag]
	// wokenFor is the version of a rebuild request, and wokenForDeletion the number of the topic's deletion. They belong to
	// the supervisor.
	wokenFor, wokenForDeletion uint64

	// The other fields belong to the committer's task.
	progress progress
	env      commit.Env
	table    *commit.Table
	ownerID  string
	// oldRules is hasOldRules of the table that was last loaded.
	oldRules bool
	// checkedWarnings are those of the table that was last loaded, or nil while they are undecided.
	checkedWarnings *sourceWarnings
	// shortenedRetention is the snapshot retention for which early expiry was last logged.
	shortenedRetention time.Duration
	// skipUntil is when the table must be loaded again even if the topic has no new records.
	skipUntil   host.Instant
	failures    int
	nextWarning host.Instant
}

// progress is what other tasks see of a committer.
type progress struct {
	status adminapi.TableStatus
	// position is nil while it is unknown.
	position *commit.Position
	// identity is that of the table at the position.
	identity string
	// completeAt is the start of the last round that left nothing out.
	completeAt        host.Instant
	commits, failures int64
	// partitionWarnings say why files are not partitioned as the user has asked.
	partitionWarnings []string
	// keyWarning is that of oldKeysWarning.
	keyWarning string
	// maintenance is the error of the last maintenance.
	maintenance error
}

func (s *Service) startCommitter(t *catalog.Topic) *committer {
	h := s.broker.Host.Tasks
	first := progress{status: adminapi.TableStatus{Topic: t.Name, State: adminapi.TableStarting}, completeAt: s.now()}
	c := &committer{
		Service: s, name: t.Name, topicID: t.ID, env: s.env(), waiter: h.NewWaiter(), stopping: host.NewFuture[struct{}](h),
		progress: first, published: host.NewSnapshot(h, &first), lag: host.NewSnapshot(h, new(tableLag)),
	}
	s.tasks.Tasks().Go("tables.committer", c.run)
	return c
}

func (c *committer) stop() {
	c.stopping.Set(struct{}{})
	c.waiter.Wake()
}

func (c *committer) stopped() bool {
	_, stopped := c.stopping.Try()
	return stopped || c.tasks.Tasks().Stopped()
}

func (c *committer) publish() { c.published.Store(new(c.progress)) }

func (c *committer) run() {
	for !c.stopped() {
		retrying := c.failures > 1
		if retrying {
			c.retries.Acquire()
		}
		c.rounds.Acquire()
		next := c.runRound()
		if builtin, ok := c.env.Catalog.(*builtinCatalog); ok {
			builtin.cached = iceberg.Table{}
		}
		c.rounds.Release()
		if retrying {
			c.retries.Release()
		}
		if c.waiter.WaitUntil(next) {
			c.skipUntil = 0
		}
	}
}

// runRound returns when the next round is due.
func (c *committer) runRound() host.Instant {
	began := c.now()
	image := c.broker.Store.Catalog()
	t, exists := image.StoredTopic(c.topicID)
	if !exists || t.Name != c.name || !config.TableEnabled(t.Configs) || c.stopped() {
		return began.Add(supervisorInterval)
	}
	r := &round{committer: c, topic: t, settings: config.TableOf(t.Configs)}
	r.deletion, _ = image.Deleted.Get(t.ID)
	if r.deletion != nil {
		if !unfinished(image, r.deletion) {
			return began.Add(supervisorInterval)
		}
		r.settings.CommitInterval, c.skipUntil = min(r.settings.CommitInterval, deletedInterval), 0
	}
	interval := r.settings.CommitInterval
	err := r.run()
	if r.deletion != nil {
		err = r.finishDeleted(err)
	}
	if err == nil && !r.more {
		c.progress.completeAt = began
	}
	c.report(err)
	switch {
	case r.more:
		return began
	case err == nil && c.progress.status.Snapshots == 0: // the first rows need not wait for a whole interval
		return began.Add(min(interval, monitorInterval))
	case err == nil || (r.committed && c.failures > 1): // a stuck partition must not multiply the commits of the others
		return began.Add(interval)
	}
	return c.now().Add(tasks.Backoff(c.broker.Host.Random, c.failures+1, min(max(interval, minRetryLimit), maxRetryLimit)))
}

// report publishes and logs the outcome of a round.
func (c *committer) report(err error) {
	status, log := &c.progress.status, c.broker.Host.Log
	was := status.State
	if err == nil {
		c.failures = 0
		status.State, status.Reason = adminapi.TableActive, ""
		c.publish()
		return
	}
	if c.failures == 0 {
		c.nextWarning = c.now().Add(quietFailures)
	}
	c.failures++
	c.progress.failures++
	status.State, status.Reason = adminapi.TableRetrying, c.explain(c.name, err)
	if pauseReason(err) != "" {
		status.State = adminapi.TablePaused
		if was != adminapi.TablePaused {
			log.Warn("a table is paused", "topic", c.name, "reason", status.Reason)
		}
	} else if c.now() >= c.nextWarning && !c.stopped() {
		c.nextWarning = c.now().Add(warningInterval)
		log.Warn("a table cannot be written; retrying", "topic", c.name, "reason", status.Reason)
	}
	c.publish()
}
