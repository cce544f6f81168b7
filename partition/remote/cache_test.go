package remote_test

import (
	"bytes"
	"fmt"
	"math"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/partition/remote"
	"millrace/sim"
)

// slowBucket is an object store whose downloads take a few milliseconds.
type slowBucket struct {
	host.Bucket
	clock   host.Clock
	objects map[string][]byte
}

func (b slowBucket) Put(name string, data []byte, _ bool, _ host.Instant) error {
	b.objects[name] = bytes.Clone(data)
	return nil
}

func (b slowBucket) Get(name string, position int64, into []byte, _ host.Instant) (int, error) {
	b.clock.Sleep(3 * time.Millisecond)
	return copy(into, b.objects[name][position:]), nil
}

// A fetch of several partitions must make progress although their indexes alone exceed the budget.
func TestCacheServesMoreReadersThanFit(t *testing.T) {
	for seed := range uint64(60) {
		w := sim.New(seed, sim.Options{Limit: time.Hour})
		w.AddNode("n").Boot(func(h host.Host) {
			if err := readAtOnce(h, 3+int(seed%6), 20+15*int(seed/6)); err != nil {
				w.Fail(err)
			}
			w.Stop()
		})
		if err := w.Run(); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// readAtOnce uploads an extent for each reader, and polls them in turn until each has read five blocks.
func readAtOnce(h host.Host, readers, blocks int) error {
	const budget, wanted = 16 << 10, 5
	unlimited := func() int64 { return math.MaxInt64 }
	c := remote.NewClient(h, slowBucket{clock: h.Clock, objects: map[string][]byte{}}, remote.Options{BlockBytes: 2000, UploadRate: unlimited, DownloadRate: unlimited})
	one, err := batch.Encode(nil, batch.Header{}, []batch.Record{{Value: make([]byte, 1500)}}, nil)
	extents, next := make([]remote.Extent, readers), make([]int, readers)
	for i := 0; i < readers && err == nil; i++ {
		w := c.NewWriter("p/", 0, 0)
		if err = w.Write(bytes.Repeat(one, blocks+i)); err == nil {
			extents[i], err = w.Finish(1, 0, nil)
		}
	}
	cache, deadline := remote.NewCache(c, budget), h.Clock.Now().Add(time.Minute)
	for left := readers * wanted; left > 0 && err == nil; h.Clock.Sleep(5 * time.Millisecond) {
		for i := range readers {
			if next[i] == wanted {
				continue
			}
			if x, loading := cache.Index("p/", &extents[i]); loading == nil {
				if p, loading := cache.Block("p/", extents[i:i+1], x, next[i], false); loading == nil {
					p.Finished, next[i], left = true, next[i]+1, left-1
					p.Release()
				}
			}
		}
		cache.Tidy()
		if used, _ := cache.Usage(); used > budget || h.Clock.Now() > deadline {
			err = fmt.Errorf("got %v blocks with %d bytes, want %d each within a minute and %d bytes", next, used, wanted, budget)
		}
	}
	return err
}
