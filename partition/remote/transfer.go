package remote

import (
	"time"

	"millrace/internal/base/tasks"
	"millrace/internal/storage/retrying"
	"millrace/node/host"
)

const (
	// maxStall is how long a failed part is retried while no part of its transfer finishes.
	maxStall = 5 * time.Minute
	// maxPartBackoff limits the pause between the attempts of a part.
	maxPartBackoff = 10 * time.Second
)

// transfer is a set of part uploads that fail together. Any task may use it.
type transfer struct {
	client   *Client
	finished *host.Counter
	// failed ends all retries.
	failed *host.Future[error]
}

func (c *Client) newTransfer() *transfer {
	return &transfer{c, host.NewCounter(c.host.Tasks), host.NewFuture[error](c.host.Tasks)}
}

// put stores and verifies an object within the upload rate. It retries for five minutes, unless the store refuses,
// the client is closed, or check returns an error. check is called before each attempt, and may be nil.
// data is not modified. The name must never be used for other bytes, because a failed attempt may take effect later.
func (t *transfer) put(name string, data []byte, check func() error) error {
	c := t.client
	upload := c.bucket.NewUpload(name, data)
	var lastProgress host.Instant
	finished := int64(-1)
	for failures := 1; ; failures++ {
		if err := t.admit(upload, len(data), check); err != nil {
			return err
		}
		err := upload.Attempt()
		if err == nil {
			t.finished.Add(1)
			return nil
		}
		now := c.host.Clock.Now()
		if n := t.finished.Load(); n != finished {
			finished, lastProgress = n, now
		}
		if retrying.Permanent(err) || now.Sub(lastProgress) >= maxStall {
			return err
		}
		tasks.Await(c.Tasks, t.failed, c.bucket.Backoff(err, failures, maxPartBackoff))
	}
}

// admit waits for the upload rate, and returns an error if the next attempt must not be made. That wait can be long,
// so the checks follow it.
func (t *transfer) admit(upload *retrying.Upload, bytes int, check func() error) error {
	c := t.client
	if _, failed := t.failed.Try(); !failed && !upload.Stored() && !c.upload.Take(bytes) {
		return tasks.ErrStopped
	}
	switch err, failed := t.failed.Try(); {
	case failed:
		return err
	case c.Tasks.Stopped():
		return tasks.ErrStopped
	case check != nil:
		return check()
	}
	return nil
}
