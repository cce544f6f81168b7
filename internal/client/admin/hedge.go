package admin

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	// hedgeAfter is how long a read may take before it is repeated, and maxHedges how often that happens.
	hedgeAfter = 500 * time.Millisecond
	maxHedges  = 3
)

// hedged repeats a slow read of topics concurrently, and returns the first result. The client library takes the brokers
// in turn, including one that hangs and is not fenced yet, and would wait for its timeout.
func hedged[T any](ctx context.Context, read func(context.Context, ...string) (T, error), topics ...string) (T, error) {
	replies := make(chan reply[T], 1+maxHedges)
	for hedges := 0; ; hedges++ {
		go func() {
			value, err := read(ctx, topics...)
			replies <- reply[T]{value, err}
		}()
		var again <-chan time.Time
		if hedges < maxHedges {
			again = time.After(hedgeAfter)
		}
		select {
		case r := <-replies:
			return r.value, r.err
		case <-again:
		}
	}
}

// TopicConfigs returns the configs of topics, also while a broker hangs.
func (k Client) TopicConfigs(ctx context.Context, topics ...string) (kadm.ResourceConfigs, error) {
	return hedged(ctx, k.Admin.DescribeTopicConfigs, topics...)
}
