package hosted

import (
	"sync"
	"testing"

	"millrace/node/host"
)

// oneTask runs a StateBudget without a scheduler.
type oneTask struct{ host.Tasks }

func (oneTask) Yield()                 {}
func (oneTask) NewLocker() sync.Locker { return new(sync.Mutex) }

const testStateLimit = 8 << 20

// chargedPartition returns a partition with some bytes of one kind of state.
func chargedPartition(b *StateBudget, holder string, k StateKind, bytes int64) *hostedPartition {
	p, c := &hostedPartition{settings: Settings{Holder: holder}}, stateCharge{holder: holder}
	c.bytes[inWAL][k], c.large[k] = bytes, bytes >= stateKinds[k].guaranteed
	b.charge(p, c)
	return p
}

func TestAFloodOfAnyKindStopsOnlyItsHolder(t *testing.T) {
	for flooded := range StateKinds {
		for k := range StateKinds {
			b := NewStateBudget(oneTask{}, testStateLimit, nil)
			var flood *hostedPartition
			for range 200 { // each is smaller than the other holder's partition
				flood = chargedPartition(b, "noisy", flooded, testStateLimit/100)
			}
			quiet := chargedPartition(b, "quiet", k, testStateLimit/50)
			if !b.refuses(flood, flooded) || b.refuses(quiet, k) {
				t.Errorf("got the refusals %v of %v and %v of another holder's %v, want only the first",
					b.refuses(flood, flooded), flooded, b.refuses(quiet, k), k)
			}
		}
	}
}

func TestStateFollowsItsPartitionToAnotherHolder(t *testing.T) {
	b := NewStateBudget(oneTask{}, testStateLimit, nil)
	flood := chargedPartition(b, "topic a", SegmentState, testStateLimit)
	p := chargedPartition(b, "topic b", SegmentState, testStateLimit/50)
	for _, member := range []*hostedPartition{flood, p} {
		member.settings.Holder = "namespace n"
		b.changeHolder(member)
	}
	want := "largest holders: namespace n (102%)"
	if got := b.DescribeLargest(); got != want || !b.refuses(p, SegmentState) {
		t.Errorf("got %q and the refusal %v, want %q and a refusal", got, b.refuses(p, SegmentState), want)
	}
	b.charge(flood, stateCharge{})
	b.charge(p, stateCharge{})
	if got, want := b.DescribeLargest(), "largest holders: none"; got != want {
		t.Errorf("without partitions: got %q, want %q", got, want)
	}
}
