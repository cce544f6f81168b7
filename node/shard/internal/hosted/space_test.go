package hosted

import (
	"testing"

	"millrace/node/host/machine"
)

func TestAllowance(t *testing.T) {
	h, _, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	r := NewAllowance(h.Tasks)
	if !(*Allowance)(nil).Take(1<<40) || !r.Take(1<<40) {
		t.Error("Take failed on a nil or new Allowance, want no limit")
	}
	r.Set(100, r.Left())
	if !r.Take(60) || r.Take(60) || !r.Take(40) || r.Take(1) {
		t.Error("wrong results for Take of 60, 60, 40 and 1 from 100 bytes, want true, false, true, false")
	}
	if r.asked.Load() == 0 {
		t.Error("got no request for a free space check, want one after a failed Take")
	}
	r.Set(-5, r.Left())
	if r.Take(1) || r.Left() != -5 {
		t.Errorf("got Left = %d, want -5 and a failing Take", r.Left())
	}
}
