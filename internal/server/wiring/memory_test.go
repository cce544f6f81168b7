package wiring_test

import (
	"fmt"
	"maps"
	"runtime/debug"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
	"millrace/net/ports"
)

func memoryBudgets(b *millrace.Broker) map[string]int {
	mib := map[string]int{}
	for _, m := range b.Node().Metrics() {
		if m.Name == "millrace_memory_limit_bytes" {
			for _, s := range m.Samples {
				mib[s.Labels[0][1]] = int(s.Value) >> 20
			}
		}
	}
	return mib
}

func TestMemoryBudgets(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	for _, c := range []struct {
		o    millrace.Options
		want map[string]int
	}{
		{millrace.Options{Memory: -1}, map[string]int{"requests": 256, "answers": 256, "segment queue": 32, "tails": 64, "cache": 64}},
		{millrace.Options{Memory: 256 << 20}, map[string]int{"requests": 21, "answers": 16, "segment queue": 8, "tails": 16, "cache": 32}},
		{millrace.Options{Memory: 256 << 20, Properties: map[string]string{"queued.max.request.bytes": "104857600"}},
			map[string]int{"requests": 100, "answers": 16, "segment queue": 8, "tails": 16, "cache": 32}},
	} {
		if got := memoryBudgets(start(t, c.o)); !maps.Equal(got, c.want) {
			t.Errorf("Memory %d, properties %v: budgets in MiB are %v, want %v", c.o.Memory, c.o.Properties, got, c.want)
		}
	}
	if got := debug.SetMemoryLimit(-1); got != before {
		t.Errorf("the program's Go memory limit is %d, want it left at %d", got, before)
	}
}

// TestBatchLargerThanBudgets replicates a batch that exceeds the budgets of requests, peer queues and entries in flight.
func TestBatchLargerThanBudgets(t *testing.T) {
	var peers []millrace.Peer
	for i, addr := range ports.For(t, 3) {
		peers = append(peers, millrace.Peer{Node: int32(i + 1), Addr: addr})
	}
	started := make(chan *millrace.Broker)
	for _, p := range peers {
		go func() {
			b, err := millrace.Start(t.Context(), millrace.Options{NodeID: p.Node, Peers: peers, Memory: 64 << 20})
			if err != nil {
				t.Error(err)
			}
			started <- b
		}()
	}
	var b *millrace.Broker
	for range peers {
		if one := <-started; one != nil {
			b = one
			t.Cleanup(func() { one.Close() })
		}
	}
	if t.Failed() {
		return
	}
	const size = 10 << 20
	if err := b.CreateTopic(millrace.Topic{Name: "t", Configs: map[string]string{"max.message.bytes": fmt.Sprint(2 * size)}}); err != nil {
		t.Fatal(err)
	}
	c := client(t, b, kgo.ConsumeTopics("t"), kgo.ProducerBatchMaxBytes(2*size), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, size)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	fetches := c.PollFetches(t.Context())
	if records := fetches.Records(); len(records) != 1 || len(records[0].Value) != size {
		t.Errorf("got %d records (%v), want one of %d bytes", len(records), fetches.Err(), size)
	}
}
