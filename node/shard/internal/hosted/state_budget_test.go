package hosted

import (
	"testing"

	"millrace/partition"
)

func TestStateBeyondItsPartDoesNotStopSegments(t *testing.T) {
	const limit = 8 << 20
	for _, flooded := range []StateKind{ProducerState, AbortedState, QueueState} {
		var used stateBytes
		used[flooded], used[SegmentState] = 2*limit, 10<<10
		if used.stops(SegmentState, used[SegmentState], limit) {
			t.Errorf("beside too many %v: got a refusal of segments, want none", flooded)
		}
		if !used.stops(flooded, used[flooded], limit) {
			t.Errorf("got no refusal of %v at twice the limit, want one", flooded)
		}
	}
}

func TestProducersAreChargedByTheirBatches(t *testing.T) {
	for _, c := range []struct{ encoded, memory int64 }{{30, 126}, {70, 166}, {96, 192}} {
		got := chargeFor(partition.StateSize{Producers: c.encoded, FullProducers: 96}, 0).bytes
		if got[inWAL][ProducerState] != c.encoded || got[inMemory][ProducerState] != c.memory {
			t.Errorf("got the charges %v, want %d in the WAL and %d in memory", got, c.encoded, c.memory)
		}
	}
}
