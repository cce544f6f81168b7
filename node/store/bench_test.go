package store_test

import (
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
)

// benchProduce appends batches of about size bytes, keeping depth of them in flight.
func benchProduce(b *testing.B, size, depth int) {
	h := newMachine(b, b.TempDir())
	o := storetest.SmallOptions()
	o.WAL.FileSize, o.WAL.FirstFileSize, o.Partitions, o.CheckpointBytes = 0, 0, partition.Options{}, 0
	o.Settings = nil
	o.CheckpointEvery = time.Minute
	s, err := store.Open(h, o)
	if err != nil {
		b.Fatal(err)
	}
	defer s.Close()
	topic, err := storetest.MakeTopic(h, s, "bench", 1)
	if err != nil {
		b.Fatal(err)
	}
	at, code := s.Lookup(topic.ID, 0)
	if code != wire.ErrNone {
		b.Fatalf("lookup: got %v, want success", code)
	}
	info, err := partitiontest.Batch(partitiontest.Producer{}, strings.Repeat("x", size))
	if err != nil {
		b.Fatal(err)
	}
	b.SetBytes(int64(len(info.Bytes)))
	var inflight []*shard.Pending
	for b.Loop() {
		if len(inflight) == depth {
			if r, ok := inflight[0].GetUntil(storetest.Deadline(h)); !ok || r.Error != wire.ErrNone {
				b.Fatalf("append: got %+v, want success", r)
			}
			inflight = inflight[1:]
		}
		p, hold := counted(h, info)
		inflight = append(inflight, at.Shard.Append(at.ID, p, hold, -1))
		hold.Release()
	}
	for _, p := range inflight {
		p.GetUntil(storetest.Deadline(h))
	}
}

// counted copies a batch into a reference-counted buffer, as the server does when it reads a request.
func counted(h host.Host, info batch.Info) (batch.Info, *host.Buffer) {
	hold := h.Buffers.Get(len(info.Bytes))
	copy(hold.Bytes(), info.Bytes)
	info.Bytes = hold.Bytes()
	return info, hold
}

func BenchmarkProduceMiB(b *testing.B)   { benchProduce(b, 1<<20-200, 8) }
func BenchmarkProduceSmall(b *testing.B) { benchProduce(b, 100, 64) }
func BenchmarkProduceAlone(b *testing.B) { benchProduce(b, 100, 1) }
