package trial

import (
	"slices"
	"testing"
	"time"
)

func TestCrashLoopCrashesRepeatedly(t *testing.T) {
	p := planWith(1, 1)
	p.World, p.Crashes = WorldPlan{}, nil
	p.Faults = []FaultPlan{{Kind: faultLoop, From: []int{1}, Times: 4, For: 4 * time.Millisecond}}
	if r := Run(p.Seed, Options{Plan: p}); r.Err != nil || r.Crashes != 4 {
		t.Errorf("got %d crashes and error %v, want 4 and none", r.Crashes, r.Err)
	}
}

func TestEveryKindOfFaultIsGenerated(t *testing.T) {
	missing := slices.Clone(faultKinds)
	for seed := range uint64(500) {
		missing = slices.DeleteFunc(missing, Draw(seed).hasFault)
	}
	if len(missing) > 0 {
		t.Errorf("no plan has the faults %q", missing)
	}
}
