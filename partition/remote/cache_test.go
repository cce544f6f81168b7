package remote_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"millrace/internal/testkit/buckettest"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/partition/remote"
	"millrace/sim"
)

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
	c := newClient(h, &buckettest.Memory{BeforeGet: func() { h.Clock.Sleep(3 * time.Millisecond) }})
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

// With 16 blocks of read-ahead the reader gets about 230 blocks a second, and with 24 but no early index about 290.
func TestReadAheadHidesLatency(t *testing.T) {
	run(t, func(f *fixture) {
		const blocks = 128
		extents := make([]remote.Extent, 16)
		for i := range extents {
			var err error
			extents[i], err = f.write(blocks/8, nil).Finish(1, 0, nil)
			f.want(err == nil, "upload: got %v, want no error", err)
		}
		f.BeforeGet = func() { f.h.Clock.Sleep(60 * time.Millisecond) }
		cache := remote.NewCache(f.client, 2<<20)
		for n := range len(extents) * blocks {
			err := cache.Await(f.began.Add(time.Hour), func() error {
				x, err := cache.Index("p/", &extents[n/blocks])
				if err != nil {
					return err
				}
				p, err := cache.Block("p/", extents[n/blocks:], x, n%blocks, true)
				if err == nil {
					p.Finished = true
					p.Release()
				}
				return err
			})
			f.want(err == nil, "block %d: got %v, want no error", n, err)
			f.h.Clock.Sleep(time.Millisecond)
		}
		rate := float64(len(extents)*blocks) / f.elapsed().Seconds()
		f.want(rate >= 350, "got %.0f blocks a second, want at least 350", rate)
	})
}

func TestSpentIndexesDoNotStallAReader(t *testing.T) { run(t, readManyExtents) }

// readManyExtents reads extents whose indexes exceed the budget, after another reader has left a block unread.
func readManyExtents(f *fixture) {
	extents := make([]remote.Extent, 60)
	for i := range extents {
		var err error
		extents[i], err = f.write(1, nil).Finish(1, 0, nil)
		f.want(err == nil, "upload: got %v, want no error", err)
	}
	cache, began := remote.NewCache(f.client, 16<<10), f.elapsed()
	for i := range extents {
		err := cache.Await(f.began.Add(time.Hour), func() error {
			x, err := cache.Index("p/", &extents[i])
			if err != nil {
				return err
			}
			p, err := cache.Block("p/", extents[i:i+1], x, 0, false)
			if err == nil {
				p.Finished = i > 0
				p.Release()
			}
			return err
		})
		f.want(err == nil, "extent %d: got %v, want no error", i, err)
	}
	took := f.elapsed() - began
	f.want(took < time.Second, "got the blocks in %v, want less than a second", took)
}
