package node

import (
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/sim"
)

func TestBudgetsFitTheLimit(t *testing.T) {
	if got := budgetsFor(0); got != (memoryBudgets{}) {
		t.Errorf("without a limit: got %+v, want the defaults", got)
	}
	if got, want := budgetsFor(64<<30), (memoryBudgets{cache: 8 << 30}); got != want {
		t.Errorf("under 64 GiB: got %+v, want %+v", got, want)
	}
	if got, want := budgetsFor(1), budgetsFor(leastMemory); got != want {
		t.Errorf("under one byte: got %+v, want %+v", got, want)
	}
	for _, limit := range []int64{leastMemory, 100e6, 256 << 20, 512 << 20, 1e9} {
		b, runtime := budgetsFor(limit), RuntimeMemory(limit)
		if heap := 2*b.requests + b.pool + b.compaction; heap > runtime {
			t.Errorf("under %d: budgets in the heap are %d, want at most the runtime's %d", limit, heap, runtime)
		}
		if all := runtime + b.cache + b.tails + b.segmentQueue + b.responses + b.pool/4; all > limit*7/8 {
			t.Errorf("under %d: the runtime and the chunks take %d, want an eighth left", limit, all)
		}
		if b.smallChunk < host.Align || b.chunk&(b.chunk-1) != 0 {
			t.Errorf("under %d: chunks of %d and %d bytes, want powers of two from %d", limit, b.smallChunk, b.chunk, host.Align)
		}
	}
}

func TestConfiguredMemoryWins(t *testing.T) {
	const name = "log.cleaner.dedupe.buffer.size"
	for _, c := range []struct {
		static config.Map
		want   int64
	}{{nil, 16 << 20}, {config.Map{name: "134217728"}, 128 << 20}} {
		if got := newSettings(Config{Memory: 256 << 20}, c.static).cleaning(&catalog.Image{}).Memory; got != c.want {
			t.Errorf("with %v the key map has %d bytes, want %d", c.static, got, c.want)
		}
	}
	o := newSettings(Config{Memory: 256 << 20, EntryBytes: 100, LargestChunkBytes: 1 << 20}, nil).storeOptions()
	if o.EntryBytes != 100 || o.Partitions.LargestChunk != 1<<20 {
		t.Errorf("entries of %d bytes and chunks of %d, want the configured 100 and 1 MiB", o.EntryBytes, o.Partitions.LargestChunk)
	}
	if o.PeerQueueBytes != 16<<20 || o.WAL.GroupBytes != 1<<20 || o.ShardLimits.Flying != 8<<20 {
		t.Errorf("peer queue %d, WAL group %d, in flight %d; want 16, 1 and 8 MiB", o.PeerQueueBytes, o.WAL.GroupBytes, o.ShardLimits.Flying)
	}
}

func TestDecompressionFollowsTheLimit(t *testing.T) {
	fits, exceeds := bomb(t, 15<<20), bomb(t, 17<<20)
	w := sim.New(1, sim.Options{Limit: time.Minute})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		v := newValidators(h, budgetsFor(64<<20))
		validate := func(records []byte) error {
			_, err := v.validate(func() bool { return false }, new(time.Duration), records, batch.Options{})
			return err
		}
		if err := validate(fits); err != nil {
			t.Errorf("15 MiB under a limit of 64: got %v, want it accepted", err)
		}
		if err, ok := validate(exceeds).(*batch.Error); !ok || err.Code != batch.MessageTooLarge {
			t.Errorf("17 MiB under a limit of 64: got %v, want MESSAGE_TOO_LARGE", err)
		}
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}
