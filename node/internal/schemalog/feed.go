package schemalog

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/schemas"
	"millrace/partition"
	"millrace/partition/batch"
)

const (
	// pollInterval is how often a broker without a replica asks the leader for new records.
	pollInterval = time.Second
	// retryPause separates attempts that failed.
	retryPause = 20 * time.Millisecond
	// An attempt takes at most firstTimeout, which doubles with each failure up to maxTimeout.
	firstTimeout = 500 * time.Millisecond
	maxTimeout   = 4 * time.Second
)

// errNoAttemptEnded is the error of a reader whose time ends while the feed is still reading.
var errNoAttemptEnded = fmt.Errorf("%w", schemas.ErrTimeout)

func attemptTimeout(failures int) time.Duration {
	return min(firstTimeout<<min(failures, 8), maxTimeout)
}

// state is an image and the position that it stands for. It is immutable.
type state struct {
	position
	image *schemas.Image
}

// reader is a caller that waits for a current state.
type reader struct {
	deadline host.Instant
	result   *host.Future[*state]
	// failure is the error of the last attempt; nil before the first.
	failure *host.Snapshot[error]
}

// Local returns the image that the broker has now, without waiting.
func (s *Service) Local() *schemas.Image {
	s.use()
	return s.current.Load().image
}

// Latest returns an image with every write that was acknowledged before the call. On an error the image is that of Local,
// and what it lacks may exist. After schemas.ErrNotLoaded it lacks everything.
func (s *Service) Latest(timeout time.Duration) (*schemas.Image, error) {
	at, err := s.latest(s.now().Add(timeout))
	if err == nil || at.Next > 0 || s.confirmed.Load() > 0 {
		return at.image, err
	}
	if errors.Is(err, errNoAttemptEnded) {
		return at.image, fmt.Errorf("%w: %w (%w)", schemas.ErrNotLoaded, schemas.ErrLoading, err)
	}
	return at.image, fmt.Errorf("%w: %w", schemas.ErrNotLoaded, err)
}

// HasSubject reports whether the image of Latest has a version of a subject, even a soft-deleted one.
func (s *Service) HasSubject(subject string, timeout time.Duration) (bool, error) {
	m, err := s.Latest(timeout)
	return err == nil && len(m.Versions(subject, true)) > 0, err
}

func (s *Service) latest(deadline host.Instant) (*state, error) {
	s.use()
	tasks := s.broker.Host.Tasks
	r := &reader{deadline, host.NewFuture[*state](tasks), host.NewSnapshot[error](tasks, nil)}
	if !s.waiting.Post(r) {
		return s.current.Load(), errStopping
	}
	if at, _ := r.result.GetUntil(deadline); at != nil {
		return at, nil
	}
	if err := r.failure.Load(); err != nil {
		return s.current.Load(), *err
	}
	return s.current.Load(), errNoAttemptEnded
}

// use starts the feed unless it runs.
func (s *Service) use() {
	if s.uses.Load() == 0 && s.uses.Add(1) == 1 {
		s.broker.Host.Tasks.Go("registry.reader", (&feed{Service: s}).run)
	}
}

// feed is the task that publishes states. It ends when the data directory is closed.
type feed struct {
	*Service
	readers []*reader
	// failures counts the confirmations that have failed in a row.
	failures int
	watched  *partition.Log
	nextPoll host.Instant
	// hasConfirmed is the task's own copy of Service.confirmed.
	hasConfirmed bool
}

func (f *feed) run() {
	w, set := f.feedWaiter, f.broker.Store
	set.Stopping().Watch(w)
	set.WatchCatalog(w)
	for !f.stopping() {
		f.readers, _ = f.waiting.Drain(f.readers)
		if len(f.readers) == 0 {
			f.failures = 0
			w.WaitUntil(f.follow())
		} else if !f.serve() {
			f.broker.Host.Clock.Sleep(retryPause)
		}
	}
	f.watch(nil)
	set.UnwatchCatalog(w)
	f.waiting.Close()
	f.readers, _ = f.waiting.Drain(f.readers)
	for _, r := range f.readers {
		r.failure.Store(&errStopping)
		r.result.Set(nil)
	}
}

// follow reads what is available without confirmation, and returns when to do so again unless the task is woken.
func (f *feed) follow() host.Instant {
	t, h := historyOf(f.broker.Store.Catalog())
	if t == nil {
		f.watch(nil)
		f.forget()
		return host.Never
	}
	if f.followLocally(h) {
		return host.Never
	}
	if f.now() >= f.nextPoll {
		_ = f.catchUp(f.leader(t), h, false) // the next poll tries again
		f.nextPoll = f.now().Add(pollInterval)
	}
	return f.nextPoll
}

// followLocally reads and watches the local replica. It reports whether there is a readable one.
func (f *feed) followLocally(h history) bool {
	at, ok := f.replica(h)
	if !ok {
		f.watch(nil)
		return false
	}
	f.watch(at.Log)
	return f.catchUp(f.broker.Config.NodeID, h, false) == nil
}

func (f *feed) watch(log *partition.Log) {
	if log == f.watched {
		return
	}
	if f.watched != nil {
		f.watched.Unwatch(f.feedWaiter)
	}
	f.watched = log
	if log != nil {
		log.Watch(f.feedWaiter)
	}
}

// forget publishes the empty registry, because there is no topic.
func (f *feed) forget() {
	if f.current.Load().History != (history{}) {
		f.current.Store(&state{image: &schemas.Image{}})
	}
}

// serve makes one attempt to answer the readers, all of whom arrived before it. It reports whether it succeeded.
func (f *feed) serve() bool {
	if _, h := historyOf(f.broker.Store.Catalog()); f.current.Load().History != h {
		f.followLocally(h) // without a quorum, the readers get this
	}
	if err := f.confirmLatest(); err != nil {
		f.failures++
		now := f.now()
		for _, r := range f.readers {
			r.failure.Store(&err)
		}
		f.readers = slices.DeleteFunc(f.readers, func(r *reader) bool { return r.deadline <= now })
		return false
	}
	if !f.hasConfirmed {
		f.hasConfirmed = true
		f.confirmed.Add(1)
	}
	at := f.current.Load()
	for _, r := range f.readers {
		r.result.Set(at)
	}
	f.readers, f.failures, f.nextPoll = nil, 0, f.now().Add(pollInterval)
	return true
}

func (f *feed) confirmLatest() error {
	image, err := f.confirmedCatalog(f.now().Add(attemptTimeout(f.failures)))
	if err != nil {
		return err
	}
	t, h := historyOf(image)
	if t == nil {
		f.forget()
		return nil
	}
	node := f.leader(t)
	if _, local := f.replica(h); local && (f.failures%2 == 0 || node < 0) { // the local replica may be far behind, or damaged
		node = f.broker.Config.NodeID
	}
	return f.catchUp(node, h, true)
}

// confirmedCatalog returns a catalog image with every change that was acknowledged before the call.
func (s *Service) confirmedCatalog(deadline host.Instant) (*catalog.Image, error) {
	if s.broker.Standalone() {
		return s.broker.Store.Catalog(), nil
	}
	image, code := s.broker.Cluster.ReadCatalog(deadline)
	if code != wire.ErrNone {
		return nil, fmt.Errorf("%w: the cluster has no reachable controller", schemas.ErrTimeout)
	}
	return image, nil
}

// catchUp reads a broker's replica up to the end that it has now. A state that is rebuilt is published only when it is complete.
func (f *feed) catchUp(node int32, h history, confirm bool) error {
	at := f.current.Load()
	fresh := &state{History: h, image: &schemas.Image{}}
	if at.History != h {
		at = fresh
	}
	// Offsets may be missing only while reading one set of files from the start. Otherwise compaction may have removed the
	// tombstone of a record that was already applied.
	rebuilding, end := at.Next == 0, int64(-1)
	var from files
	for !f.stopping() {
		c := f.read(node, &readRequest{at.position, confirm && end < 0, attemptTimeout(f.failures)})
		if err := c.err(); err != nil {
			return err
		}
		if at.Next == 0 {
			from = c.Files
		}
		next, complete, err := f.apply(at, &c)
		gapsAllowed := rebuilding && c.Files == from
		switch {
		case err != nil:
			return fmt.Errorf("%w: %v", schemas.ErrUnavailable, err)
		case c.Diverged, !complete && !gapsAllowed:
			f.rebuilds.Add(1)
			at, rebuilding, end = fresh, true, -1
			continue
		case end < 0:
			end = c.End
		}
		if next.Next < end && next.Next <= at.Next {
			return fmt.Errorf("%w: its replica has no records from offset %d on", schemas.ErrUnavailable, at.Next)
		}
		if at = next; !rebuilding || at.Next >= end {
			f.current.Store(at)
		}
		if at.Next >= end {
			return nil
		}
	}
	return errStopping
}

// apply returns the state after a chunk, and whether the chunk had a record for each of its offsets.
func (f *feed) apply(at *state, c *chunk) (_ *state, complete bool, err error) {
	if c.Next <= at.Next {
		return at, true, nil
	}
	image, count := at.image, int64(0)
	work := func() {
		err = c.records(func(r *batch.Record, committed bool) {
			if r.Offset < at.Next {
				return
			}
			count++
			if committed {
				image = image.Apply(r.Offset, schemas.Record{Key: r.Key, Value: r.Value})
			}
		})
	}
	if len(c.Batches) < 64<<10 { // not worth waiting for a core
		work()
	} else {
		f.broker.Host.Tasks.Compute("registry.apply", len(c.Batches), work)
	}
	return &state{position{at.History, c.Next, c.Epoch}, image}, count == c.Next-at.Next, err
}
