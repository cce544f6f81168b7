package trial

import (
	"encoding"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"millrace/node/host/mutant"
)

var update = flag.Bool("update", false, "rewrite the plans in testdata in compact form, and the tables of the manual")

// storedPlan is a plan in testdata.
type storedPlan struct {
	*Plan
	name, path, text string
}

func storedPlans(t *testing.T) (plans []storedPlan) {
	t.Helper()
	paths, err := filepath.Glob("testdata/*.plan")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no plans: %v", err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		p, err := ReadPlan(text)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		plans = append(plans, storedPlan{p, strings.TrimSuffix(filepath.Base(path), ".plan"), path, string(text)})
	}
	return plans
}

// pair is a line of testdata/pairs.txt: the original bug of a stored plan, and the check that it must violate.
type pair struct{ mutant, check string }

// storedPairs returns the pairs by the names of their plans.
func storedPairs(t *testing.T) map[string]pair {
	t.Helper()
	text, err := os.ReadFile("testdata/pairs.txt")
	if err != nil {
		t.Fatal(err)
	}
	pairs := make(map[string]pair)
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		if len(f) == 0 || f[0][0] == '#' {
			continue
		}
		if _, twice := pairs[f[0]]; twice || len(f) != 3 {
			t.Fatalf("pairs.txt: %q: want at most one line of three columns for each plan", line)
		}
		pairs[f[0]] = pair{f[1], f[2]}
	}
	return pairs
}

// TestPlans runs the paired plans, or all with MILLRACE_TEST_LONG=1. TestMutantsOfPlans shows that the paired ones fail
// with their own bugs.
func TestPlans(t *testing.T) {
	pairs := storedPairs(t)
	for _, p := range storedPlans(t) {
		if _, paired := pairs[p.name]; !paired && !long() {
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			if r := Run(p.Seed, Options{Plan: p.Plan}); r.Err != nil {
				t.Error(r.Err)
			}
		})
	}
}

func TestPairsNamePlansAndBugs(t *testing.T) {
	pairs := storedPairs(t)
	for _, p := range storedPlans(t) {
		x, ok := pairs[p.name]
		if ok && !slices.ContainsFunc(mutant.All(), func(m mutant.Mutant) bool { return m.Name == x.mutant }) {
			t.Errorf("%s: there is no planted bug %q", p.name, x.mutant)
		}
		delete(pairs, p.name)
	}
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		t.Errorf("pairs.txt lists %s, which is not in testdata", name)
	}
}

func TestPlansAreCompact(t *testing.T) {
	for _, p := range storedPlans(t) {
		if *update {
			p.store(t, p.Plan)
		} else if p.text != compact(p.Plan) {
			t.Errorf("%s is not in compact form: run go test ./sim/trial -run PlansAreCompact -update", p.path)
		}
	}
}

// TestPlansSurviveWriting checks that a plan reads back unchanged from the full and from the compact form.
func TestPlansSurviveWriting(t *testing.T) {
	for seed := range sample(200, 20) {
		p := Draw(seed)
		for _, text := range []string{p.String(), compact(p)} {
			if q, err := ReadPlan([]byte(text)); err != nil || !reflect.DeepEqual(p, q) {
				t.Fatalf("seed %d: read back with error %v:\n%s\nwant\n%s", seed, err, q, p)
			}
		}
	}
}

func TestInvalidPlansAreRefused(t *testing.T) {
	for field, want := range map[string]string{
		`"Faults": [{"Kind": "pause", "From": [4]}]`: "node 4 of 3",
		`"Actors": [{"Kind": "member"}]`:             "needs a Member",
		`"Builds": [{"Kind": "remove"}]`:             "broker 0 of 3",
		`"Beyond": {"Kind": "majority gone"}`:        "no victims",
	} {
		if _, err := ReadPlan([]byte(`{"Nodes": 3, ` + field + "}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want one with %q", field, err, want)
		}
	}
}

func (p storedPlan) store(t *testing.T, plan *Plan) {
	t.Helper()
	if err := os.WriteFile(p.path, []byte(compact(plan)), 0o644); err != nil {
		t.Fatal(err)
	}
}

// compact formats a plan without zero values, with a line for each field and for each element of a list.
func compact(p *Plan) string {
	return "{\n" + strings.Join(compactFields(reflect.ValueOf(*p), true), ",\n") + "\n}\n"
}

func compactFields(v reflect.Value, top bool) (fields []string) {
	for _, f := range reflect.VisibleFields(v.Type()) {
		if x := v.FieldByIndex(f.Index); !f.Anonymous && !x.IsZero() {
			fields = append(fields, fmt.Sprintf("%q: %s", f.Name, compactValue(x, top)))
		}
	}
	return fields
}

func compactValue(v reflect.Value, top bool) string {
	v = reflect.Indirect(v)
	_, text := v.Interface().(encoding.TextMarshaler)
	switch {
	case v.Kind() == reflect.Struct && !text:
		return "{" + strings.Join(compactFields(v, false), ", ") + "}"
	case v.Kind() == reflect.Slice:
		var list []string
		for _, x := range v.Seq2() {
			list = append(list, compactValue(x, false))
		}
		if top {
			return "[\n  " + strings.Join(list, ",\n  ") + "]"
		}
		return "[" + strings.Join(list, ", ") + "]"
	}
	b, err := json.Marshal(v.Interface())
	if err != nil {
		panic(err)
	}
	return string(b)
}
