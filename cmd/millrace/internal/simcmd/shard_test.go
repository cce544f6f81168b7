package simcmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/release"
)

// execute runs `millrace sim` in this process.
func execute(t *testing.T, asJSON bool, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	s := cli.NewSession(cli.Streams{Out: &out, Err: &errs})
	s.JSON = asJSON
	c := Command(s)
	c.SilenceErrors, c.SilenceUsage = true, true // as the root command does
	return s.Execute(t.Context(), c, args), out.String(), errs.String()
}

// save writes each text to a file of its own.
func save(t *testing.T, texts ...string) (files []string) {
	t.Helper()
	dir := t.TempDir()
	for i, text := range texts {
		files = append(files, filepath.Join(dir, fmt.Sprintf("%d.json", i+1)))
		if err := os.WriteFile(files[i], []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

func merge(t *testing.T, asJSON bool, reports ...string) (code int, stdout, stderr string) {
	t.Helper()
	return execute(t, asJSON, append([]string{"merge"}, save(t, reports...)...)...)
}

func TestShardsCoverEverySeedOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		from := rapid.SampledFrom([]uint64{0, 1, 1000, math.MaxUint64 - 30}).Draw(t, "from")
		to := from + rapid.Uint64Range(0, 30).Draw(t, "more")
		count, kinds := rapid.IntRange(1, 40).Draw(t, "shards"), rapid.IntRange(1, 2).Draw(t, "kinds")
		seen := make(map[job]bool)
		for i := range count {
			part := shard{i + 1, count}
			next := counter(from, to, part, kinds)
			for x, more := next(); more; x, more = next() {
				if seen[x] || x.seed < from || x.seed > to || !part.has(x.seed-from) {
					t.Fatalf("shard %s got %+v, which is repeated or not its own", part, x)
				}
				seen[x] = true
			}
		}
		if want := int(to-from+1) * kinds; len(seen) != want {
			t.Fatalf("got %d jobs, want %d", len(seen), want)
		}
	})
}

func TestShardRefused(t *testing.T) {
	for args, want := range map[string]string{
		"--seeds 1-4 --shard 0/2":            "expected I/N",
		"--seeds 1-4 --shard 3/2":            "expected I/N",
		"--seeds 1-4 --shard 2":              "expected I/N",
		"--seeds 1-4 --shard=":               "expected I/N",
		"--seeds 1-4 --shard 1/99999":        "expected I/N",
		"--seed 4 --shard 1/2":               "either --seeds or --mutants",
		"--seeds 1-4 --mutants --shard 1/2":  "either --seeds or --mutants",
		"--plan p --shard 1/2":               "with --plan",
		"--seeds 1-4 --shrink --shard 1/2":   "with --shrink",
		"--mutants --twice --shard 1/2":      "--twice applies to --seeds",
		"--mutants --markdown m --shard 1/2": "pass it to sim merge",
		"--mutants --some 3 --shard 1/2":     "needs --seed",
	} {
		if code, _, got := execute(t, false, strings.Fields(args)...); code != cli.ExitUsage || !strings.Contains(got, want) {
			t.Errorf("%s: got exit code %d and %q, want %d and %q", args, code, got, cli.ExitUsage, want)
		}
	}
}

// TestMergedShardsEqualOneRun runs two seeds as one campaign and as three shards, of which the last is empty.
func TestMergedShardsEqualOneRun(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	t.Setenv("MILLRACE_TEST_MAIN", "1")
	run := func(more ...string) string {
		args := append([]string{"--seeds", "3-4", "--nodes", "1", "--jobs", "1", "--plans", t.TempDir()}, more...)
		code, out, errs := execute(t, true, args...)
		if code != 0 {
			t.Fatalf("%v: exit code %d: %s%s", args, code, out, errs)
		}
		if got, want := strings.Contains(errs, "checks nothing"), slices.Contains(more, "3/3"); got != want {
			t.Errorf("%v: got %q, want a warning of an empty shard: %t", args, errs, want)
		}
		return out
	}
	decode := func(text string) (report map[string]any) {
		if err := json.Unmarshal([]byte(text), &report); err != nil {
			t.Fatalf("%v: %q", err, text)
		}
		delete(report, "cpu_ns")
		return report
	}
	code, out, errs := merge(t, true, run("--shard", "2/3"), run("--shard", "3/3"), run("--shard", "1/3"))
	if code != 0 {
		t.Fatalf("exit code %d: %s", code, errs)
	}
	if got, want := decode(out), decode(run()); !reflect.DeepEqual(got, want) || got["passed"] != 2.0 {
		t.Errorf("got %v\nwant %v, with 2 passed", got, want)
	}
}

// seedShard is the report of a shard with two seeds that passed, with pairs of texts replaced.
func seedShard(index int, replace ...string) string {
	return strings.NewReplacer(replace...).Replace(fmt.Sprintf(`{"passed":2,"failures":{},"shard":{"index":%d,"count":2,"build":"a",`+
		`"campaign":{"from":1,"to":4,"nodes":3},"summary":{"runs":2,"fired":{"cut":{"runs":1,"times":5}}}}}`, index))
}

func TestMergeSeeds(t *testing.T) {
	one, two := seedShard(1), seedShard(2)
	failing := func(seed string) string {
		return seedShard(2, `"passed":2,"failures":{}`, `"passed":1,"failures":{"`+seed+`":"a record was lost"}`)
	}
	for name, c := range map[string]struct {
		reports []string
		code    int
		want    []string
	}{
		"passed":       {[]string{two, "\ufeff" + one + "\r\n"}, 0, []string{"4 passed, 0 failed", "4 runs", "\n1 of "}},
		"failed":       {[]string{one, failing("4")}, 1, []string{"3 passed, 1 failed", "a record was lost", "millrace sim --seed 4 --nodes 3"}},
		"missing":      {[]string{one}, 2, []string{"missing 1 of 2 shards: 2"}},
		"repeated":     {[]string{one, two, one}, 2, []string{"shard 1/2 is repeated", "3.json"}},
		"build":        {[]string{one, seedShard(2, `"a"`, `"b"`)}, 2, []string{"different builds"}},
		"flags":        {[]string{one, seedShard(2, `"nodes":3`, `"nodes":3,"twice":true`)}, 2, []string{"different campaigns", "--twice"}},
		"seeds":        {[]string{one, seedShard(2, `"to":4`, `"to":5`)}, 2, []string{"different campaigns", "--seeds 1-5"}},
		"count":        {[]string{one, seedShard(1, `"count":2`, `"count":3`)}, 2, []string{"different numbers of shards"}},
		"short":        {[]string{one, seedShard(2, `"passed":2`, `"passed":1`)}, 2, []string{"does not have exactly the results"}},
		"foreign seed": {[]string{one, failing("3")}, 2, []string{"does not have exactly the results"}},
		"empty":        {[]string{one, ""}, 2, []string{"2.json is empty"}},
		"cut off":      {[]string{one, two[:40]}, 2, []string{"2.json is not the standard output"}},
		"not a shard":  {[]string{`{"passed":4}`}, 2, []string{"names no shard"}},
		"bad index":    {[]string{seedShard(3)}, 2, []string{"names no shard"}},
	} {
		code, out, errs := merge(t, false, c.reports...)
		if code != c.code || slices.ContainsFunc(c.want, func(s string) bool { return !strings.Contains(out+errs, s) }) {
			t.Errorf("%s: got exit code %d and\n%s%s\nwant %d and %q", name, code, out, errs, c.code, c.want)
		}
	}
}

func TestMergeMutants(t *testing.T) {
	found := func(name string, n int) mutantResult {
		return mutantResult{Name: name, Seeds: []int{n}, Median: n, How: []string{"how"}}
	}
	report := func(index int, results ...mutantResult) string {
		var out bytes.Buffer
		s := &simulation{cli.NewSession(cli.Streams{Out: &out}), &simFlags{}}
		s.JSON = true
		err := s.reportMutants(results, &shardHeader{shard: shard{index, 2}, Campaign: campaign{Mutants: []string{"a", "b", "c"}, Starts: 1, Limit: 50}})
		if out.Len() == 0 {
			t.Fatalf("no report: %v", err)
		}
		return out.String()
	}
	a, b, c := found("a", 1), found("b", 2), found("c", 3)
	var got []mutantResult
	code, out, errs := merge(t, true, report(2, b), report(1, a, c))
	if err := json.Unmarshal([]byte(out), &got); err != nil || code != 0 || !reflect.DeepEqual(got, []mutantResult{a, b, c}) {
		t.Errorf("got exit code %d and %s%s, want 0 and a, b, c", code, out, errs)
	}
	table := filepath.Join(t.TempDir(), "table.md")
	code, _, errs = execute(t, false, append([]string{"merge", "--markdown", table}, save(t, report(1, a, c), report(2, found("b", 0)))...)...)
	if text, err := os.ReadFile(table); err != nil || code != 1 || !strings.Contains(errs, "not found: b") || !bytes.Contains(text, []byte("> 50")) {
		t.Errorf("got exit code %d, %q and the table %q (%v), want 1 and that b was not found within 50 seeds", code, errs, text, err)
	}
	if code, _, errs := merge(t, false, report(1, a), report(2, b)); code != 2 {
		t.Errorf("without a result for c: got exit code %d and %q, want 2", code, errs)
	}
}

func TestBuildName(t *testing.T) {
	for build, want := range map[release.Build]string{
		{Commit: "abc"}:                 "commit abc",
		{Commit: "abc", Modified: true}: "executable sha256:",
		{Commit: "unknown"}:             "executable sha256:",
	} {
		if got, err := buildName(build); err != nil || !strings.Contains(got, want) {
			t.Errorf("%+v: got %q, %v, want %q", build, got, err, want)
		}
	}
}
