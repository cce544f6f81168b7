package trial

import (
	"strings"
	"testing"

	"millrace/sim"
)

func TestPlanHardware(t *testing.T) {
	p := drawBasicPlan(1, 3)
	unlimited := Run(p.Seed, Options{Plan: p})
	p.Hardware = &sim.Hardware{Profile: "baseline", IOPS: 1000}
	saved, err := ReadPlan([]byte(p.String()))
	if err != nil {
		t.Fatal(err)
	}
	limited := Run(p.Seed, Options{Plan: saved})
	if limited.Err != nil || limited.Hash == unlimited.Hash {
		t.Errorf("got error %v and hash %x, want a pass with another hash than %x",
			limited.Err, limited.Hash, unlimited.Hash)
	}
	p.Hardware.Profile = "tape"
	if _, err := ReadPlan([]byte(p.String())); err == nil || !strings.Contains(err.Error(), `"tape"`) {
		t.Errorf("got %v, want an error that names the unknown profile", err)
	}
}
