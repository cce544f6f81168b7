package hosted

import (
	"slices"
	"strings"
	"testing"

	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
	"millrace/wal"
)

// entryOf returns an entry with some batches, for the partitions of a fakeReplica with the given digits as indexes.
func entryOf(indexes string, batches ...[]byte) *wal.Entry {
	e := &wal.Entry{Index: 100, Data: entry.Begin(nil, 0), Payload: wal.Payload{Parts: batches}}
	for i, digit := range indexes {
		id := partition.ID{Topic: first.Topic, Index: digit - '0'}
		rec := entry.Record{Kind: entry.KindBatch, Partition: id, Count: 1, Bytes: len(batches[i])}
		e.Data = rec.AppendTo(e.Data)
	}
	entry.End(e.Data, len(batches))
	return e
}

// TestDroppedIsNotLarge checks that a dropped partition leaves shardStaging.large, which would otherwise make Stage
// parse every entry.
func TestDroppedIsNotLarge(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		s := r.partitions
		s.stageEntry(nil, entryOf("0", make([]byte, s.o.LargeBatch)))
		if s.staging.large != 1 {
			t.Errorf("%d partitions get large batches, want 1", s.staging.large)
		}
		s.drop(s.byID[first])
		if s.staging.large != 0 {
			t.Errorf("got %d staging partitions after dropping the only one, want 0", s.staging.large)
		}
	})
}

// TestRunsOfSmallBatchesAreLarge: small batches are written once only where enough of one partition follow each other
// in an entry.
func TestRunsOfSmallBatchesAreLarge(t *testing.T) {
	for indexes, want := range map[string]int{"0000000": 0, "0101010101010101": 0, "0111111110": 1} {
		inReplica(t, func(r *fakeReplica) {
			s := r.partitions
			s.o.LargeBatch = 400
			s.stageEntry(nil, entryOf(indexes, slices.Repeat([][]byte{make([]byte, 100)}, len(indexes))...))
			if s.staging.large != want {
				t.Errorf("batches of 100 bytes for partitions %s: got %d partitions that are staged, want %d",
					indexes, s.staging.large, want)
			}
		})
	}
}

func TestEntryWithMarkerStaysInWAL(t *testing.T) { stageMarker(t) }

func stageMarker(t testing.TB) {
	inReplica(t, func(r *fakeReplica) {
		r.partitions.o.LargeBatch = 500
		large, err := partitiontest.Batch(partitiontest.Producer{}, strings.Repeat("x", 14_000))
		r.noError(err)
		marker, err := batch.EncodeMarker(nil, batch.Header{ProducerID: 5}, batch.EndMarker{Commit: true}, 1)
		r.noError(err)
		if runs := r.partitions.stageEntry(nil, entryOf("01", large.Bytes, marker)); len(runs) > 0 {
			t.Errorf("got %d external parts in an entry with a marker, want none", len(runs))
		}
	})
}

func TestManyLargePartitionsNeedLargerBatchesForASync(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		s := r.partitions
		s.metrics.largePartitions.Add(manyLargePartitions - 1) // those of other shards
		for i, want := range []int{defaultLargeBatch, wideFactor * defaultLargeBatch} {
			s.markLarge(s.order[i])
			if got := s.minSyncedBytes(); got != want {
				t.Errorf("%d partitions with large batches: got %d bytes, want %d", manyLargePartitions+i, got, want)
			}
		}
		s.Close()
		if got := s.metrics.largePartitions.Load(); got != manyLargePartitions-1 {
			t.Errorf("after the shard has stopped: got %d such partitions, want %d", got, manyLargePartitions-1)
		}
	})
}

func TestLargeBatchesPrepareTheRestOfANewTopic(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		s, requested := r.partitions, 0
		s.o.Checkpoint = func() { requested++ }
		last, other := partition.ID{Topic: first.Topic, Index: 9}, partition.ID{Topic: [16]byte{2}}
		for i := int32(2); i <= last.Index; i++ {
			r.do(r.Adopt(partition.ID{Topic: first.Topic, Index: i}, -1))
		}
		r.do(r.Adopt(other, -1))
		checkpoint := func() {
			c, _ := s.Capture()
			_, err := c.Collect(nil)
			r.noError(err)
			s.Checkpointed(c)
		}
		checkpoint()
		for _, p := range s.order[:prepareAfter] {
			p.staging.bytes = defaultLargeBatch
			s.syncStaged(p, nil)
		}
		checkpoint()
		same, different := s.byID[last].log.SegmentListed(), s.byID[other].log.SegmentListed()
		if requested != 1 || !same || different {
			t.Errorf("got %d requests for a checkpoint, a listed segment in the topic %t and in another %t; "+
				"want 1, true and false", requested, same, different)
		}
	})
}
