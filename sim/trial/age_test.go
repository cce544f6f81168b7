package trial

import (
	"errors"
	"strings"
	"testing"

	"millrace/internal/base/limits"
)

// runOld runs an old cluster after the smallest load.
func runOld(seed uint64, age AgePlan) Result {
	p := planWith(seed, 1)
	p.Target, p.Crashes, p.Actors = 1, nil, p.Actors[:1]
	p.Age = &age
	r := Run(seed, Options{Plan: p})
	if errors.Is(r.Err, ErrEmpty) {
		r.Err = nil
	}
	return r
}

func drawnAge(seed uint64) AgePlan { return *planWith(seed, 1, featureAge).Age }

func TestOldClustersPassAndReachTheirLimits(t *testing.T) {
	reached := map[string]int{}
	for seed, kind := range ballastKinds() {
		age := drawnAge(uint64(seed))
		age.Ballast, age.Amount = kind.name, kind.amounts[len(kind.amounts)/2]
		r := runOld(uint64(seed), age)
		if r.Err != nil {
			t.Errorf("%s: got %v, want no failure", kind.name, r.Err)
		}
		for name, n := range r.Reached {
			reached[name] += n
		}
	}
	for _, l := range []limits.Limit{limits.TailReads, limits.StateBytes, limits.Leaderships, limits.HistorySpans} {
		if reached[l.Counter()] == 0 {
			t.Errorf("got no run that reached %s, want some", l.Name)
		}
	}
}

func TestOldClustersRefuseOrFinishReassignments(t *testing.T) {
	for _, age := range []AgePlan{
		{Ballast: ballastProducers, Amount: ballastNamed(ballastProducers).amounts[1]}, // more than a frame
		{Ballast: ballastProducers, LeaderEpoch: exhaustedEpoch},
	} {
		if r := runOld(1, age); r.Err != nil {
			t.Errorf("%+v: got %v, want no failure", age, r.Err)
		}
	}
}

func TestOldClustersAreDeterministic(t *testing.T) {
	want := runOld(1, drawnAge(1)).Hash
	if got := runOld(1, drawnAge(1)).Hash; got != want {
		t.Errorf("got the hash %x in the second run, want %x", got, want)
	}
}

func TestInvalidAgeAndLimitsAreRejected(t *testing.T) {
	for field, want := range map[string]string{
		`"Limits": {"Tail": 1}`:                          "no limit",
		`"Limits": {"Leaderships": 129}`:                 "want 2 to 128",
		`"Limits": {"HistorySpans": 2}`:                  "want 3 to 128",
		`"Age": {"Ballast": "topics"}`:                   "no ballast",
		`"Age": {"Ballast": "groups", "Offset": -1}`:     "negative",
		`"Age": {"Ballast": "groups", "Skips": [0]}`:     "want positive",
		`"Age": {"Ballast": "groups", "Strict": ["A1"]}`: "no exemption",
	} {
		_, err := ReadPlan([]byte(`{"Nodes": 1, ` + field + `}`))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", field, err, want)
		}
	}
}
