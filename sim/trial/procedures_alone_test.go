package trial

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// runAlone runs a procedure that has a cluster of its own, after the smallest load.
func runAlone(procedure string, seed uint64, o Options) Result {
	o.Plan = planWith(seed, 1, procedure)
	o.Plan.Target, o.Plan.Crashes, o.Plan.Actors = 1, nil, o.Plan.Actors[:1]
	r := Run(seed, o)
	if errors.Is(r.Err, ErrEmpty) {
		r.Err = nil
	}
	return r
}

// testAlone runs the seeds of SIM_RANGE. With SIM_LOG it prints the procedure's steps and the brokers' logs.
func testAlone(t *testing.T, procedure string) {
	var o Options
	if os.Getenv("SIM_LOG") != "" {
		o.Log = os.Stdout
	}
	first, last := uint64(1), uint64(5)
	if seeds := os.Getenv("SIM_RANGE"); seeds != "" {
		if _, err := fmt.Sscanf(seeds, "%d-%d", &first, &last); err != nil {
			t.Fatalf("got SIM_RANGE=%s, want FIRST-LAST", seeds)
		}
	}
	for seed := first; seed <= last; seed++ {
		if r := runAlone(procedure, seed, o); r.Err != nil {
			failure, _, _ := strings.Cut(r.Err.Error(), "\n")
			t.Errorf("seed %d violates %s: %s", seed, r.Check.ID, failure)
		}
	}
}

func TestReplicaOutages(t *testing.T) { testAlone(t, procedureOutages) }

func TestBadDisksOfTwoReplicas(t *testing.T) { testAlone(t, procedureBadDisks) }

func TestMaintenance(t *testing.T) { testAlone(t, procedureMaintain) }

func TestRecoveryMistakes(t *testing.T) { testAlone(t, procedureMistakes) }

func TestRelaxedConfigs(t *testing.T) { testAlone(t, procedureRelaxed) }

func TestErasure(t *testing.T) { testAlone(t, procedureErasure) }

func TestNamespaces(t *testing.T) { testAlone(t, procedureNamespaces) }

func TestStartedCopy(t *testing.T) { testAlone(t, procedureCopy) }

func TestDeclaredUsers(t *testing.T) { testAlone(t, procedureDeclared) }

func TestManyPartitions(t *testing.T) {
	if testing.Short() {
		t.Skip("each seed writes to 3,000 replicas")
	}
	testAlone(t, procedureWidth)
}

func TestNoisyNeighbour(t *testing.T) { testAlone(t, procedureNeighbour) }
