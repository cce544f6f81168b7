package machine

import (
	"context"
	"net"

	"millrace/node/host"
)

// Resolve implements host.Resolver with the resolver that net.Dial uses.
func (t *transport) Resolve(name string, deadline host.Instant) *host.Future[host.Resolution] {
	result := host.NewFuture[host.Resolution](t.tasks)
	go func() {
		ctx := context.Background()
		if at := t.clock.at(deadline); !at.IsZero() {
			limited, cancel := context.WithDeadline(ctx, at)
			defer cancel()
			ctx = limited
		}
		addresses, err := net.DefaultResolver.LookupHost(ctx, name)
		result.Set(host.Resolution{Addresses: addresses, Err: err})
	}()
	return result
}
