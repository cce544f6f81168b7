package admin

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errNoResponse is the result of a broker that accepts a connection but does not respond, as a paused process does.
var errNoResponse = errors.New("no response")

// reply is one broker's result in askEach.
type reply[T any] struct {
	value T
	err   error
}

// optionalContext limits an optional request to optionalTimeout, and to half of the time that the operation has left.
func optionalContext(ctx context.Context) (context.Context, context.CancelFunc) {
	limit := optionalTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, limit)
}

// detachedContext lets a request outlive its caller, whose cancellation would close a connection that later requests
// need. It still expires, because the client library reconnects to a paused broker for each request that is queued.
func detachedContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), optionalTimeout)
}

// askEach calls ask for all brokers concurrently. It returns when its optionalContext ends, even if ask has not: the client
// library ignores the context of the first request on a connection.
func askEach[T any](ctx context.Context, brokers []int32, ask func(context.Context, int32) (T, error)) map[int32]reply[T] {
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	type result struct {
		broker int32
		reply[T]
	}
	results, all := make(chan result, len(brokers)), map[int32]reply[T]{}
	for _, id := range brokers {
		all[id] = reply[T]{err: errNoResponse}
		go func() {
			value, err := ask(ctx, id)
			results <- result{id, reply[T]{value, err}}
		}()
	}
	for range brokers {
		select {
		case r := <-results:
			if ctx.Err() == nil {
				all[r.broker] = r.reply
			}
		case <-ctx.Done():
			return all
		}
	}
	return all
}

// responsive returns a requestor that prefers the broker that responds first. The client library would choose a random one, and
// wait for its timeout if that one is paused.
func (k Client) responsive(ctx context.Context) requestor {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	brokers := k.Kafka.DiscoveredBrokers()
	responded := make(chan *kgo.Broker, len(brokers))
	for _, b := range brokers {
		go func() {
			ctx, cancel := detachedContext(ctx)
			defer cancel()
			if _, err := b.Request(ctx, kmsg.NewPtrApiVersionsRequest()); err != nil {
				responded <- nil
				return
			}
			responded <- b
		}()
	}
	for range brokers {
		select {
		case b := <-responded:
			if b != nil {
				return fallback{b, k.Kafka}
			}
		case <-ctx.Done():
			return k.Kafka
		}
	}
	return k.Kafka
}

// fallback sends a request to second if first fails before the context ends. Once that has ended, the client library
// may still be encoding the request, and sending it again would modify it.
type fallback struct{ first, second requestor }

func (f fallback) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	a, err := f.first.Request(ctx, q)
	if err == nil || ctx.Err() != nil {
		return a, err
	}
	return f.second.Request(ctx, q)
}
