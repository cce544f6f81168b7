package admin

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/system/ctxtime"
)

// ErrBrokerDown is the result of a query to a broker that WithLiveBrokers excludes.
var ErrBrokerDown error = &Error{Kind: Unreachable, Message: "the broker is down"}

// liveInterval is how often a query that is in flight checks whether its broker is still alive.
const liveInterval = 200 * time.Millisecond

// WithLiveBrokers returns a client whose queries to a broker end as soon as live lacks it. It is for callers inside a
// broker, which notices a failure long before the cluster's metadata shows it.
func (k Client) WithLiveBrokers(live func() []int32) Client {
	k.live = live
	return k
}

func (k Client) isDown(broker int32) bool { return k.live != nil && !slices.Contains(k.live(), broker) }

// oneBroker sends requests to a broker, and repeats them if its connection has broken.
type oneBroker struct {
	k  Client
	id int32
}

func (k Client) toBroker(id int32) requestor { return oneBroker{k, id} }

func (b oneBroker) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	if b.k.isDown(b.id) {
		return nil, ErrBrokerDown
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if b.k.live != nil {
		go func() {
			for ctxtime.Sleep(ctx, liveInterval) == nil {
				if b.k.isDown(b.id) {
					cancel()
				}
			}
		}()
	}
	a, err := b.k.Kafka.Broker(int(b.id)).RetriableRequest(ctx, q)
	if err != nil && b.k.isDown(b.id) {
		return nil, ErrBrokerDown
	}
	return a, err
}
