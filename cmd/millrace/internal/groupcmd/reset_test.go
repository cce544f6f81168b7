package groupcmd

import "testing"

func TestParseResetPlan(t *testing.T) {
	for _, text := range []string{"", "t,0", "t,0,x", "t,0,1\nt,0,2", "g2,t,0,1", "t,0,-1"} {
		if wanted, err := parsePlan(text, "g"); err == nil {
			t.Errorf("%q is taken for %v", text, wanted)
		}
	}
}
