package harness

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ownConns tells the harness's connections from the program's.
type ownConns struct {
	// mu is held during a dial, so a connection is known before a broker can ask about it. The kernel completes a loopback
	// connection without the broker's help.
	mu    sync.Mutex
	addrs map[[2]string]bool // client's and broker's address
	// all is set while the setup or the check of the user runs instead of the program.
	all atomic.Bool
}

func (o *ownConns) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	c, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, addr)
	if err == nil {
		o.addrs[[2]string{c.LocalAddr().String(), c.RemoteAddr().String()}] = true
	}
	return c, err
}

// claim reports whether an accepted connection is the harness's, and forgets it because its port can be reused.
func (o *ownConns) claim(client, broker string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	key := [2]string{client, broker}
	own := o.addrs[key]
	delete(o.addrs, key)
	return own || o.all.Load()
}

// client returns a client that no rule affects, and that recovers quickly from broker faults. It does not compress, because
// the program may lack the codec.
func (r *run) client(more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(more, kgo.SeedBrokers(r.cluster.Addrs()...), kgo.Dialer(r.own.dial), kgo.ClientID("millrace-chaos"),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableClientMetrics())...)
}
