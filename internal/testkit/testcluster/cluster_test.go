package testcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start returns a cluster with the topic "t" of one partition.
func start(t testing.TB, o Options) *Cluster {
	t.Helper()
	o.Log = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	c, err := Start(t.Context(), o)
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	if err := c.CreateTopic(millrace.Topic{Name: "t", Partitions: 1}); !errors.Is(err, millrace.ErrTopicExists) {
		must(t, err)
	}
	return c
}

func inBubble(t *testing.T, nodes int, test func(*testing.T, *Cluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, start(t, Options{Nodes: nodes, InMemory: true, VirtualTime: true})) })
}

func client(t testing.TB, c *Cluster, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.Addrs()...), kgo.Dialer(c.Dial), kgo.DefaultProduceTopic("t"),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.DisableClientMetrics())...)
	must(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func limited(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func produce(t testing.TB, cl *kgo.Client, value string) string {
	t.Helper()
	must(t, cl.ProduceSync(limited(t), kgo.StringRecord(value)).FirstErr())
	return value
}

func wantRecords(t testing.TB, c *Cluster, want []string) {
	t.Helper()
	cl, ctx := client(t, c, kgo.ConsumeTopics("t")), limited(t)
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Fatalf("consumed %.20q, want %.20q", got, want)
	}
}

func leader(t testing.TB, c *Cluster) int32 {
	t.Helper()
	id, err := c.Leader(t.Context(), "t", 0)
	must(t, err)
	return id
}

func TestFailover(t *testing.T) {
	for name, fault := range map[string]func(*Cluster, int32) error{
		"kill": (*Cluster).Kill, "stop": (*Cluster).Stop, "pause": (*Cluster).Pause, "isolate": (*Cluster).Isolate,
		"power off": func(c *Cluster, id int32) error { return c.PowerOff(id) },
		"partition": func(c *Cluster, id int32) error { return c.Partition([]int32{id}) },
		"full disk": func(c *Cluster, id int32) error {
			defer time.Sleep(5 * time.Second)
			return c.FillDisk(id)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 3, func(t *testing.T, c *Cluster) {
				cl := client(t, c)
				want := []string{produce(t, cl, "before")}
				old := leader(t, c)
				must(t, fault(c, old))
				want = append(want, produce(t, cl, "during"))
				if now := leader(t, c); now == old {
					t.Errorf("the leader is still %d, want another", now)
				}
				must(t, c.Recover(t.Context()))
				for _, b := range c.Brokers() {
					if !b.Running || b.Paused || b.Isolated || b.DiskFull {
						t.Errorf("after Recover: %+v, want no fault", b)
					}
				}
				wantRecords(t, c, append(want, produce(t, cl, "after")))
			})
		})
	}
}

func TestSocketsAndFiles(t *testing.T) {
	o := Options{Nodes: 3, Dir: t.TempDir()}
	began := time.Now()
	c := start(t, o)
	t.Log("ready with a topic after", time.Since(began))
	cl := client(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
	want := []string{produce(t, cl, "small"), produce(t, cl, strings.Repeat("large", 50_000))}
	if _, err := Start(t.Context(), o); !errors.Is(err, millrace.ErrLocked) {
		t.Errorf("a second cluster in the directory: got %v, want %v", err, millrace.ErrLocked)
	}
	must(t, c.PowerOff())
	must(t, c.Recover(t.Context()))
	want = append(want, produce(t, cl, "after the power failure"))
	must(t, c.Close())
	wantRecords(t, start(t, o), want)
}

func TestPowerOffKeepsAcknowledgedRecords(t *testing.T) {
	for _, nodes := range []int{1, 3, 5} {
		inBubble(t, nodes, func(t *testing.T, c *Cluster) {
			cl := client(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
			var want []string
			for round := range 3 {
				for _, size := range []int{1, 5000, 100_000} {
					want = append(want, produce(t, cl, fmt.Sprint(round, strings.Repeat("x", size))))
				}
				time.Sleep(time.Duration(round) * 16 * time.Second) // the last round has a checkpoint
				must(t, c.PowerOff())
				must(t, c.Recover(t.Context()))
			}
			wantRecords(t, c, want)
		})
	}
}
