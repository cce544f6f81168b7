package cli

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstBrokerTime is how long the first bootstrap address has to respond before the others are tried too.
const firstBrokerTime = 500 * time.Millisecond

// ping is c.Ping, which tries the bootstrap addresses in order, but does not wait for one that hangs if another responds.
func ping(ctx context.Context, c *kgo.Client, addresses []string) error {
	result := make(chan error, 1)
	go func() { result <- c.Ping(ctx) }()
	select {
	case err := <-result:
		return err
	case <-time.After(firstBrokerTime):
	}
	responded := make(chan int, len(addresses))
	for i, b := range c.SeedBrokers()[1:] {
		go func() {
			if _, err := b.Request(ctx, kmsg.NewPtrApiVersionsRequest()); err == nil {
				responded <- i + 1
			}
		}()
	}
	select {
	case err := <-result:
		return err
	case i := <-responded:
		if err := c.UpdateSeedBrokers(slices.Concat(addresses[i:], addresses[:i])...); err != nil {
			return err
		}
		return c.Ping(ctx)
	}
}
