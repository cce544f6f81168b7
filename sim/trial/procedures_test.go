package trial

import (
	"errors"
	"strings"
	"testing"
)

func TestProceduresComplete(t *testing.T) {
	var names []string
	for _, k := range procedureKinds() {
		names = append(names, k.name)
	}
	p := planWith(1, 3, names...)
	r := Run(p.Seed, Options{Plan: p})
	if r.Err != nil && !errors.Is(r.Err, ErrEmpty) {
		t.Fatalf("got %v, want no error", r.Err)
	}
	page := readPage(t, "../../docs/simulation-plans.md")
	for _, k := range procedureKinds() {
		if got := r.Reached[k.completed()]; got != 1 {
			t.Errorf("%s: got %d completions, want 1", k.name, got)
		}
		if !strings.Contains(page, "`"+k.name+"`") {
			t.Errorf("the manual does not name the procedure %q", k.name)
		}
	}
	if again := Run(p.Seed, Options{Plan: p}); again.Hash != r.Hash {
		t.Errorf("a second run has the trace hash %x, want %x", again.Hash, r.Hash)
	}
}

func TestInvalidProceduresAreRejected(t *testing.T) {
	for want, procedures := range map[string]string{
		"no procedure": `{"Kind": "unknown"}`,
		"twice":        `{"Kind": "sasl"}, {"Kind": "sasl"}`,
		"negative":     `{"Kind": "sasl", "Pause": -1}`,
		"at least 3":   `{"Kind": "quorum recovery"}`,
	} {
		_, err := ReadPlan([]byte(`{"Nodes": 1, "Procedures": [` + procedures + `]}`))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", procedures, err, want)
		}
	}
}
