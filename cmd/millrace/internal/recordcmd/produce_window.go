package recordcmd

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
)

// These limit the records that wait for their acknowledgement.
const (
	bufferedBytes = 64 << 20
	minWindow     = 50_000
	maxWindow     = 400_000
)

// bufferLimits returns the client's limits for a topic whose largest batch has so many bytes.
func bufferLimits(largest int32) []kgo.Opt {
	return []kgo.Opt{
		kgo.ProducerBatchMaxBytes(largest), kgo.MaxBufferedRecords(maxWindow),
		kgo.MaxBufferedBytes(max(bufferedBytes, 2*int(largest))),
	}
}

// window returns how many records may be unacknowledged: the minimum, and what the cluster acknowledges in a second.
// More records keep a fast cluster busy through a slow write, but would time out behind a quota or a slow link.
func window(acknowledged int64, elapsed time.Duration) int {
	return min(minWindow+int(float64(acknowledged)/max(elapsed.Seconds(), 1)), maxWindow)
}

// awaitWindow waits until more records may be sent, or the run has ended.
func (t *tally) awaitWindow(ctx context.Context) {
	_ = ctxtime.Retry{Pause: time.Millisecond, MaxPause: 8 * time.Millisecond}.Do(ctx, func() (bool, error) {
		t.mu.Lock()
		defer t.mu.Unlock()
		hasRoom := len(t.waiting.since) < window(t.done.Load(), time.Since(t.waiting.began))
		return t.ended || t.first != nil || hasRoom, nil
	})
}
