package trial

import "testing"

func TestOldClustersOutlastTheLimitOnState(t *testing.T) {
	r := runOld(1, AgePlan{Ballast: ballastProducers, Amount: oldWALBytes / producerEntryBytes})
	if refusals := r.Reached[reachedStateLimit]; r.Err != nil || refusals == 0 {
		t.Errorf("got %v after %d refusals of new producers, want no failure and some refusals", r.Err, refusals)
	}
}

func TestOldClustersReturnToABound(t *testing.T) {
	if r := runOld(1, AgePlan{Ballast: ballastExtents, Cycles: true}); r.Err != nil {
		t.Errorf("got %v, want no failure", r.Err)
	}
}
