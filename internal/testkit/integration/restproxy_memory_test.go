package integration_test

import (
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/server/web/webtest"
)

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// The test measures the process's heap, so it must not run in parallel with others.
func TestConsumerDecompressesAFetchInParts(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("zeros", 1)
	producer := c.Kafka(kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerLinger(0))
	value := make([]byte, 900<<10)
	for range 200 {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "zeros", Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	const in = "/consumers/g/instances/one"
	send(c.Admin(), "POST", "/consumers/g", `{"name":"one","auto.offset.reset":"earliest","auto.commit.enable":false}`).Want(200)
	send(c.Admin(), "POST", in+"/assignments", `{"partitions":[{"topic":"zeros","partition":0}]}`).Want(204)
	before := liveHeap()
	for next := 0; next < 24; {
		var page []struct{ Offset int }
		c.Admin().Get(in + "/records?timeout=40000").Want(200).JSON(&page)
		for _, r := range page {
			if r.Offset != next {
				t.Fatalf("got offset %d, want %d", r.Offset, next)
			}
			next++
		}
	}
	if held := (liveHeap() - before) >> 20; held > 100 {
		t.Errorf("the consumer holds %d MiB, want at most 100", held)
	}
}
