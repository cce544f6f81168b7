package hosted

import (
	"testing"

	"millrace/partition"
)

// wantAccepting checks whether admission and readers take the first partition to accept requests.
func (r *fakeReplica) wantAccepting(when string, want bool) {
	r.t.Helper()
	place, _ := r.Held(first)
	if got := r.partitions.byID[first].acceptsRequests(); got != want || place.Lives() != want {
		r.t.Errorf("%s: got accepting = %t, and %t for readers, want %t", when, got, place.Lives(), want)
	}
}

// TestStaleSeal checks that a partition accepts requests after the seals of a cancelled move.
func TestStaleSeal(t *testing.T) { sealCancelledMove(t) }

func sealCancelledMove(t testing.TB) {
	inReplica(t, func(r *fakeReplica) {
		r.do(r.Expect(first, 5, 0))
		r.do(r.Release(first, 5))
		for range 2 {
			r.Seal(first, 5)
			r.propose()
		}
		r.commitOne()
		r.wantAccepting("with a second seal in flight", false)
		r.commitOne()
		r.wantAccepting("after both stale seals", true)
	})
}

// TestSealAfterAnotherStep applies an earlier step of a migration while a seal is in flight. A batch that was admitted
// then would follow the seal in the log.
func TestSealAfterAnotherStep(t *testing.T) { applyStepBeforeSeal(t) }

func applyStepBeforeSeal(t testing.TB) {
	inReplica(t, func(r *fakeReplica) {
		for _, step := range []struct {
			name   string
			submit func() *Pending
		}{
			{"expect", func() *Pending { return r.Expect(first, 5, 0) }},
			{"release", func() *Pending { return r.Release(first, 5) }},
		} {
			step.submit()
			r.propose()
			r.Seal(first, 5)
			r.propose()
			r.commitOne()
			r.wantAccepting("after "+step.name+", with a seal in flight", false)
			r.commitOne()
		}
	})
}

// TestIncomingIsNotMissing checks that holes in a partition that is migrating in do not remove the replica from the
// ISR.
func TestIncomingIsNotMissing(t *testing.T) { checkIncoming(t) }

func checkIncoming(t testing.TB) {
	inReplica(t, func(r *fakeReplica) {
		m := &partition.Manifest{ID: partition.ID{Index: 7}, End: 10, LastStable: 10}
		m.Producers = partition.NewProducers().Encode(nil)
		step := func(stage string, p *Pending, want int) {
			r.do(p)
			if got := r.partitions.Incomplete(); got != want {
				t.Errorf("in stage %s: got %d incomplete partitions, want %d", stage, got, want)
			}
		}
		step("Incoming", r.Prepare(m, 5, false), 0)
		step("Arrived", r.Prepare(m, 5, true), 0)
		step("Open", r.Settle(m.ID, 5, 0), 1)
		step("Expected", r.Expect(m.ID, 6, 0), 1)
		step("Sealed", r.Seal(m.ID, 6), 1)
	})
}
