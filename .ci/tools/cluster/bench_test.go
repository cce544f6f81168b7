package cluster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
	"millrace/millracetest"
)

// subject is three brokers with the topic "orders".
type subject struct {
	addrs []string
	dial  func(ctx context.Context, network, addr string) (net.Conn, error)
	// killLeader ends the leader of the topic's only partition.
	killLeader func()
}

type starter func(t testing.TB, inMemory bool) subject

var subjects = []struct {
	name  string
	start starter
}{{"millrace", startMillrace}, {"kfake", startKfake}}

func startMillrace(t testing.TB, inMemory bool) subject {
	start := millracetest.NewCluster
	if inMemory {
		start = millracetest.NewInMemoryCluster
	}
	c := start(t, 3, func(o *millrace.Options) { o.Log = slog.New(slog.DiscardHandler) })
	c.Topic("orders", 1)
	return subject{c.Addrs(), c.Dial, func() { c.Kill(c.Leader("orders", 0)) }}
}

func startKfake(t testing.TB, inMemory bool) subject {
	options, dial := []kfake.Opt{kfake.NumBrokers(3), kfake.SeedTopics(1, "orders")}, new(net.Dialer).DialContext
	if inMemory {
		network := new(kfake.VirtualNetwork)
		options, dial = append(options, kfake.ListenFn(network.Listen), kfake.Ports(9092, 9093, 9094)), network.DialContext
	}
	c, err := kfake.NewCluster(options...)
	must(t, err)
	t.Cleanup(c.Close)
	return subject{c.ListenAddrs(), dial, func() { must(t, c.RemoveNode(c.LeaderFor("orders", 0))) }}
}

func (s subject) client(t testing.TB, options ...kgo.Opt) *kgo.Client {
	common := []kgo.Opt{kgo.SeedBrokers(s.addrs...), kgo.Dialer(s.dial), kgo.DefaultProduceTopic("orders"), kgo.ProducerLinger(0), kgo.DisableClientMetrics()}
	client, err := kgo.NewClient(append(common, options...)...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

// scoped runs its cleanups when it is told to.
type scoped struct {
	testing.TB
	cleanups []func()
}

func (s *scoped) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

func (s *scoped) end() {
	for _, v := range slices.Backward(s.cleanups) {
		v()
	}
}

func heapBytes() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}

// BenchmarkReady measures, on sockets and in real time, the start of three brokers with a topic until a record is acknowledged.
func BenchmarkReady(b *testing.B) {
	for _, s := range subjects {
		b.Run(s.name, func(b *testing.B) {
			before, held := heapBytes(), 0.0
			for b.Loop() {
				t := &scoped{TB: b}
				must(b, s.start(t, false).client(t).ProduceSync(b.Context(), kgo.StringRecord("first")).FirstErr())
				b.StopTimer()
				held = heapBytes() - before
				t.end()
				b.StartTimer()
			}
			b.ReportMetric(held/(1<<20), "MiB")
		})
	}
}

// TestFailover logs the real time of a whole test in synctest, with the start and the end of the cluster. It is no benchmark because
// synctest needs a *testing.T.
func TestFailover(t *testing.T) {
	for _, s := range subjects {
		began := time.Now()
		synctest.Test(t, func(t *testing.T) { failover(t, s.start(t, true)) })
		t.Logf("%s: %v", s.name, time.Since(began).Round(100*time.Microsecond))
	}
}

// failover kills a leader and cuts a consumer off. Another consumer takes over after the session timeout of 45 s.
func failover(t *testing.T, s subject) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	group := []kgo.Opt{kgo.ConsumerGroup("shop"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit()}
	exchange := func(client *kgo.Client, want string) {
		must(t, client.ProduceSync(ctx, kgo.StringRecord(want)).FirstErr())
		if got := client.PollFetches(ctx).Records(); len(got) != 1 || string(got[0].Value) != want {
			t.Fatalf("consumed %v, want only %q", got, want)
		}
		must(t, client.CommitUncommittedOffsets(ctx))
	}
	var dead atomic.Bool
	exchange(s.client(t, append(group, kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := s.dial(ctx, network, addr)
		return mortal{conn, &dead}, err
	}))...), "before")
	dead.Store(true)
	s.killLeader()
	began := time.Now()
	exchange(s.client(t, group...), "after")
	if waited := time.Since(began); waited < 40*time.Second {
		t.Errorf("the second consumer took over after %v, want the session timeout", waited)
	}
}

// mortal is the connection of a client that may die.
type mortal struct {
	net.Conn
	dead *atomic.Bool
}

func (m mortal) Write(p []byte) (int, error) {
	if m.dead.Load() {
		return 0, errors.New("the client has died")
	}
	return m.Conn.Write(p)
}
