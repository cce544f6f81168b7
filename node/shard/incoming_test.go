package shard

import (
	"testing"

	"millrace/node/host"
	"millrace/partition"
	"millrace/sim"
)

// TestIncomingIsNotMissing checks that holes in a partition that is migrating in do not remove the replica from the
// ISR.
func TestIncomingIsNotMissing(t *testing.T) { checkIncoming(t) }

func checkIncoming(t testing.TB) {
	w := sim.New(1, sim.Options{})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		shared := partition.NewShared(h, partition.Options{})
		log, err := partition.Install(shared, shared.FindLeftovers("p"), partition.Manifest{
			End: 10, Producers: partition.NewProducers().Encode(nil),
		})
		if err != nil {
			w.Fail(err)
			return
		}
		for stage := Open; stage <= Arrived; stage++ {
			s, p := newPartitions(&Options{}, h.Tasks), &hostedPartition{
				log: log, migration: Passage{stage, 5},
			}
			s.updateIncomplete(p)
			if want := stage != Incoming && stage != Arrived; p.incomplete != want {
				t.Errorf("stage %d: got incomplete = %v, want %v", stage, p.incomplete, want)
			}
		}
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}
