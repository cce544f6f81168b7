package rescue

import (
	"fmt"
	"testing"

	"millrace/node/catalog"
	"millrace/node/internal/catalogtest"
	"millrace/node/internal/recovery"
)

// TestSurvivorRoundTrip encodes and decodes the response of peercall.Survivor.
func TestSurvivorRoundTrip(t *testing.T) {
	r := recovery.Survivor{
		Replica: 11, Fence: 7, Lost: true, Term: 3, Index: 1 << 40,
		Gaps: []recovery.Gap{{ID: catalog.PartitionID{Topic: catalog.ID{1}, Index: 2}, Offsets: 300}},
	}
	b := encodeSurvivor(r)
	if got, err := decodeSurvivor(b); err != nil || fmt.Sprint(got) != fmt.Sprint(r) {
		t.Errorf("got %+v, %v; want %+v", got, err, r)
	}
	for n := range b {
		if _, err := decodeSurvivor(b[:n]); err == nil {
			t.Errorf("%d of %d bytes: got no error, want one", n, len(b))
		}
	}
}

func TestTheRescuerChecksOnlyChangedShards(t *testing.T) {
	before := catalogtest.Cluster(t, 30, 2000)
	after := catalogtest.Apply(t, before, catalogtest.Create("new"))
	got := testing.AllocsPerRun(1, func() { (&rescuer{healthy: before}).pass(after) })
	if want := 3.0 * catalogtest.TopicPartitions; got > want {
		t.Errorf("got %.0f allocations with %d shards, want at most %.0f", got, after.Shards.Len(), want)
	}
}
