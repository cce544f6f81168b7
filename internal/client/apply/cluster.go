package apply

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/internal/system/ctxtime"
)

// Cluster is the cluster to compare with files.
type Cluster struct {
	Admin admin.Client
	// Registry may be nil unless the files have schemas, or have had them.
	Registry Registry
	Caller   Caller
	// Timeout limits each request with its retries, and the wait for changes to become visible.
	Timeout time.Duration
	// HashWorkers limits the processors that hash secrets. 0 means all.
	HashWorkers int

	// acceptsStale lets an export read from brokers that reach no controller.
	acceptsStale bool
}

// current returns a client that avoids brokers with stale metadata. A stale read could end the ownership of a new
// topic, or hide the need for consent.
func (c *Cluster) current() admin.Client {
	if c.acceptsStale {
		return c.Admin
	}
	return c.Admin.Current()
}

// currentOn is current for the configs of one broker.
func (c *Cluster) currentOn(broker int32) admin.Client {
	if c.acceptsStale {
		return c.Admin
	}
	return c.Admin.CurrentOn(broker)
}

// Caller is the client's own identity.
type Caller = changecheck.Caller

const (
	firstPause = 20 * time.Millisecond
	maxPause   = time.Second
)

// retry repeats do while it fails for a transient reason.
func (c *Cluster) retry(ctx context.Context, do func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	var previous error
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := do(limited)
		if errors.Is(err, context.DeadlineExceeded) && errors.Is(previous, admin.ErrUnconfirmed) {
			return previous // it is the cause, wherever the limit has ended the last attempt
		}
		previous = err
		if !isTransient(err) {
			return err
		}
		if ctxtime.Sleep(limited, pause) != nil {
			if errors.Is(ctx.Err(), context.Canceled) {
				return ctx.Err()
			}
			return err
		}
	}
}

func isTransient(err error) bool {
	_, disconnected := errors.AsType[*net.OpError](err)
	return disconnected || kerr.IsRetriable(err) || errors.Is(err, admin.ErrUnconfirmed)
}

func isDenial(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && admin.DeniedResource(code.Code) != ""
}

// brokerError is an error code with the broker's message.
type brokerError struct {
	code    error
	message string
}

func (e brokerError) Error() string { return e.message }

func (e brokerError) Unwrap() error { return e.code }

func responseError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil || message == nil || *message == "" {
		return err
	}
	return brokerError{err, *message}
}

// metadata bypasses the client's cache, and creates no topic. nil asks for all topics.
func (c *Cluster) metadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.AllowAutoTopicCreation = false
	if topics != nil {
		q.Topics = []kmsg.MetadataRequestTopic{}
	}
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return q.RequestWith(ctx, c.current())
}

func clusterID(m *kmsg.MetadataResponse) string {
	if m.ClusterID == nil {
		return ""
	}
	return *m.ClusterID
}
