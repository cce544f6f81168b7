package retrying

import (
	"errors"
	"fmt"
	"time"

	"millrace/internal/base/tasks"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

const (
	// attempts is how often a request is sent before its caller gets a transient error.
	attempts = 3
	// throttledFor is how long a throttled request is repeated, however many attempts that takes.
	throttledFor = 5 * time.Second
	// maxBackoff limits the pause between these attempts, apart from Retry-After.
	maxBackoff = 2 * time.Second
	// maxRetryAfter limits the pause that a store can ask for.
	maxRetryAfter = time.Minute
)

// requestTimeout returns how long a request may make no progress. The second for each MiB covers buffered bytes.
func requestTimeout(bytes int) time.Duration {
	return 10*time.Second + time.Duration(bytes>>20)*time.Second
}

// Permanent reports whether no retry can succeed.
func Permanent(err error) bool {
	return errors.Is(err, tasks.ErrStopped) || errors.Is(err, host.ErrBucketRefused) || errors.Is(err, host.ErrArchived)
}

// aboutExistence reports whether an error is the regular response that an object does or does not exist.
func aboutExistence(err error) bool {
	return errors.Is(err, host.ErrNotExist) || errors.Is(err, host.ErrExist)
}

// request is one call of the store. It returns the number of bytes that it has transferred.
type request func(deadline host.Instant) (bytes int, err error)

// once sends a request and counts it. Its error names the object.
func (b *Bucket) once(kind int, name string, timeout time.Duration, send request) error {
	if b.options.ReadOnly && (kind == kindPut || kind == kindDelete) {
		return ErrReadOnly
	}
	s, began := &b.Stats[kind], b.host.Clock.Now()
	bytes, err := send(began.Add(timeout))
	s.Nanoseconds.Observe(int64(b.host.Clock.Now().Sub(began)))
	switch {
	case err == nil:
		s.Succeeded.Add(1)
		s.Bytes.Add(int64(bytes))
		return nil
	case b.Tasks.Stopped():
		return tasks.ErrStopped
	case aboutExistence(err):
		s.Succeeded.Add(1)
	default:
		s.Failed.Add(1)
	}
	if errors.Is(err, bucketio.ErrFull) {
		b.full.Store(&refusedWrite{err, b.host.Clock.Now()})
	}
	return fmt.Errorf("%s %s: %w", s.Kind, name, err)
}

// do sends a request of at most size bytes, and repeats it after transient errors.
func (b *Bucket) do(kind int, name string, size int, send request) error {
	return b.retry(func() error { return b.once(kind, name, requestTimeout(size), send) })
}

// retry repeats a step a few times after transient errors.
func (b *Bucket) retry(step func() error) error {
	began := b.host.Clock.Now()
	for attempt := 1; ; attempt++ {
		err := step()
		if err == nil || aboutExistence(err) || Permanent(err) {
			return err
		}
		exhausted := attempt >= attempts
		if _, throttled := errors.AsType[*host.ThrottledError](err); throttled {
			exhausted = attempt > 1 && b.host.Clock.Now().Sub(began) >= throttledFor
		}
		if exhausted {
			return err
		}
		if !b.Tasks.Sleep(b.Backoff(err, attempt, maxBackoff)) {
			return tasks.ErrStopped
		}
	}
}

// Backoff returns the pause after some consecutive failures, of which err is the last.
func (b *Bucket) Backoff(err error, failures int, limit time.Duration) time.Duration {
	pause := tasks.Backoff(b.host.Random, failures, limit)
	if throttled, ok := errors.AsType[*host.ThrottledError](err); ok {
		pause += min(throttled.RetryAfter, maxRetryAfter) // a sum, so that the jitter remains
	}
	return pause
}
