package shop

import (
	"cmp"
	"os"
	"strings"
	"testing"
)

var attempts int

// TestNeedsOneFault reports a failure as millracetest.Chaos does, without the time to compile the brokers.
func TestNeedsOneFault(t *testing.T) {
	attempts++
	faults := cmp.Or(os.Getenv("MILLRACE_CHAOS_FAULTS"), "a,b,c,d,e")
	if !strings.Contains(faults, "d") {
		return
	}
	injected := `["` + strings.ReplaceAll(faults, ",", `","`) + `"]`
	line := `{"Test":"TestNeedsOneFault","Checks":["lost-records"],"Suspects":["a"],"Injected":` + injected + "}\n"
	if err := os.WriteFile("/millrace/chaos.jsonl", []byte(line), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Errorf("attempt %d of this guest lost a record with %s", attempts, faults)
}
