package trial

import (
	"os"
	"strconv"
	"testing"
)

// sample returns the number of cases that a test runs, which is smaller under -short. The race detector uses -short: it
// makes runs many times slower, and finds little in a simulator that runs one task at a time.
//
// No test here can be parallel, because a process has one sim.World at a time.
func sample(full, short uint64) uint64 {
	if testing.Short() {
		return short
	}
	return full
}

// long reports whether the slowest cases run too, as they do in CI's section long-tests. That section names
// the tests that call it (cmd/dev/ci/sections.go).
func long() bool { return os.Getenv("MILLRACE_TEST_LONG") != "" && !testing.Short() }

// TestSeeds runs a few seeds; .ci/run runs many. SIM_SEEDS sets how many, SIM_NODES with how many nodes.
func TestSeeds(t *testing.T) {
	n, nodes, linearized := int(sample(12, 3)), 0, 0
	if s := os.Getenv("SIM_NODES"); s != "" {
		var err error
		if nodes, err = strconv.Atoi(s); err != nil {
			t.Fatal(err)
		}
	}
	if s := os.Getenv("SIM_SEEDS"); s != "" {
		var err error
		if n, err = strconv.Atoi(s); err != nil {
			t.Fatal(err)
		}
	}
	for seed := range uint64(n) {
		r := Run(seed, Options{Plan: DrawNodes(seed, nodes)})
		if r.Err != nil {
			t.Errorf("seed %d: %v\n%s", seed, r.Err, r.Plan)
		}
		linearized += r.Operations
	}
	if linearized == 0 {
		t.Errorf("got no operation checked for linearizability in %d seeds, want some", n)
	}
}

// TestSameSeedSameRun runs a seed twice in one process, to detect global state that leaks between runs.
func TestSameSeedSameRun(t *testing.T) {
	for seed := range sample(4, 1) {
		nodes := int(sample(0, 1)) // 0 lets the seed choose the cluster size
		a, b := Run(seed, Options{Plan: DrawNodes(seed, nodes)}), Run(seed, Options{Plan: DrawNodes(seed, nodes)})
		if a.Hash != b.Hash || a.Events != b.Events || a.Acked != b.Acked {
			t.Errorf("seed %d: second run has hash %x, %d events and %d records, want %x, %d and %d",
				seed, b.Hash, b.Events, b.Acked, a.Hash, a.Events, a.Acked)
		}
	}
}

func BenchmarkTrial(b *testing.B) {
	seed := uint64(0)
	acked := 0
	for b.Loop() {
		seed++
		acked += Run(seed, Options{}).Acked
	}
	b.ReportMetric(float64(acked)/float64(b.N), "acked/op")
}
