package simcmd

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/sim"
	"millrace/sim/rehearsal"
)

const tinyLoad = "stored: 0\npartitions: 2\nrate: 160KB/s\ncalm: 2s\n"

func wantTexts(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %q in it", got, want)
		}
	}
}

func TestRehearsalOfUTF16File(t *testing.T) {
	text := "\xff\xfe"
	for _, c := range strings.ReplaceAll("rehearse: calm\n"+tinyLoad, "\n", "\r\n") {
		text += string(c) + "\x00"
	}
	name := filepath.Join(t.TempDir(), "page.html")
	code, out, errs := execute(t, false, "--plan", save(t, text)[0], "--html", name, "--seed", "7")
	page, err := os.ReadFile(name)
	if code != cli.ExitOK || err != nil {
		t.Fatalf("got exit code %d, %q and %v, want a page", code, errs, err)
	}
	wantTexts(t, out, "2 partitions", "seed 7", "calm      2.0s", "CPU is not modelled")
	wantTexts(t, string(page), "<td>2.0s</td>", `<rect class="wal" x="1"`, "CPU is not modelled")
}

func TestRehearsalContinuesAfterFailure(t *testing.T) {
	code, out, errs := execute(t, true, "--plan", save(t, "rehearse: [replace-disk, calm]\ntimeout: 3s\n"+tinyLoad)[0])
	var got rehearsalResults
	if err := json.Unmarshal([]byte(out), &got); err != nil || code != cli.ExitFailed {
		t.Fatalf("got exit code %d, %s%s and %v, want a failure with results", code, out, errs, err)
	}
	wantTexts(t, got.Scenarios[0].Error, "timed out")
	if calm := got.Scenarios[1]; calm.Error != "" || calm.Latency.P50 < time.Millisecond {
		t.Errorf("got %+v, want a pass with at least the volume's latency", calm)
	}
}

func TestRehearsalFields(t *testing.T) {
	got, err := readRehearsal([]byte(`{rehearse: all, hardware: nvme, bandwidth: 2MiB/s, iops: 3, latency: 4us,
		page-cache: 5KB, network: 48Gbit/s, round-trip: 7ms, brokers: 8, cores: 9, partitions: 10, stored: 11MB,
		retention: 12MB, rate: 13 MB/s, record: 140, batch: 15KB, consumers: 0, throttle: 17MB/s,
		calm: 1s, outage: 1m, timeout: 1h}`))
	want := rehearsal.Plan{
		Hardware: sim.Hardware{
			Profile: "nvme", Bandwidth: 2 << 20, IOPS: 3, Latency: 4 * time.Microsecond, PageCache: 5000, Network: 6e9,
		},
		Seed: 1, RoundTrip: 7 * time.Millisecond, Brokers: 8, Cores: 9, Partitions: 10, Stored: 11e6, Retention: 12e6,
		Rate: 13e6, Record: 140, Batch: 15e3, Throttle: 17e6,
		Calm: time.Second, Outage: time.Minute, Timeout: time.Hour,
	}
	if err != nil || got.plan != want {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
}

func TestRehearsalWarnsOfMissingUnits(t *testing.T) {
	_, _, errs := execute(t, false, "--plan", save(t, "rehearse: calm\nbandwidth: 250\nnetwork: 10\n"+tinyLoad)[0])
	wantTexts(t, errs, "line 2: bandwidth: 250 means 250 bytes a second", "add a unit, as in 10Gbit/s")

	got, err := readRehearsal([]byte("rehearse: calm\nbandwidth: 2000000\nnetwork: 10KB"))
	if err != nil || len(got.warnings) > 0 || got.plan.Hardware.Bandwidth != 2e6 {
		t.Errorf("got %+v and %v, want a bandwidth of 2 MB/s and no warning", got, err)
	}
}

func TestRehearsalFilesRefused(t *testing.T) {
	const all = "rehearse: all\n"
	for text, want := range map[string]string{
		"":                          "expected a plan",
		"rehearse: [calm":           "line 1",
		"brokers: 3":                "no scenario is selected",
		`{"rehearse": "flood"}`:     `unknown scenario "flood"`,
		all + "broker: 3":           `line 2: unknown field "broker"`,
		all + all:                   "line 2: rehearse is set twice",
		all + "---\n" + all:         "more than one",
		all + "hardware: {iops: 3}": "hardware needs a single value",
		all + `hardware: "\e[2J"`:   `unknown hardware profile "\x1b[2J"`,
		all + "iops: 0":             "iops: it must be more than 0",
		all + "network: 10Gb/s":     "could mean bits",
		all + "network: 10Gb":       "could mean bits",
		all + "latency: 5":          "not a duration",
		all + "brokers: 2":          "between 3 and 30",
		all + "record: 0":           "record is 0",
		all + "rate: 0":             "batches a second",
		all + "calm: 1500ms":        "whole number of seconds",
		all + "stored: 0":           "replay needs stored",
		all + "retention: 1MB":      "retention must be at least",
		all + "outage: 1h":          "shorter than the timeout",
		all + "stored: 13TB":        "TB of memory",
	} {
		code, _, got := execute(t, false, "--plan", save(t, text)[0])
		if code != cli.ExitFailed || !strings.Contains(got, want) {
			t.Errorf("%q: got exit code %d and %q, want %d and %q", text, code, got, cli.ExitFailed, want)
		}
	}
}

func TestRehearsalFlagsRefused(t *testing.T) {
	file := save(t, "rehearse: all")[0]
	for want, args := range map[string][]string{
		"--shrink does not apply":   {"--plan", file, "--shrink"},
		"not a positive number":     {"--plan", file, "--max-memory", "much"},
		"--html needs --plan":       {"--html", "page.html"},
		"--max-memory needs --plan": strings.Fields(storedPlan + " --max-memory 1GB"),
	} {
		if code, _, got := execute(t, false, args...); code != cli.ExitUsage || !strings.Contains(got, want) {
			t.Errorf("%v: got exit code %d and %q, want %d and %q", args, code, got, cli.ExitUsage, want)
		}
	}
}

func TestRehearsalMemory(t *testing.T) {
	for cgroup, want := range map[string]int64{"max\n": 2048, "100\n": 100} {
		files := map[string]string{
			"/proc/meminfo": "MemFree: 1 kB\nMemAvailable:   2 kB\n", "/sys/fs/cgroup/memory.max": cgroup,
		}
		limit := newMemoryLimit(8e9, func(name string) ([]byte, error) { return []byte(files[name]), nil })
		if limit.bytes != want {
			t.Errorf("got %+v, want %d bytes", limit, want)
		}
	}
	s := &simulation{&cli.Session{JSON: true}, &simFlags{}}
	file := &rehearsalFile{plan: rehearsal.DefaultPlan(), scenarios: []string{rehearsal.Calm}}
	got, err := s.runScenarios(t.Context(), file, memoryLimit{100e6, "the test"})
	if err != nil {
		t.Fatal(err)
	}
	wantTexts(t, got.Scenarios[0].Error, "the test allows 100.0 MB")
}

func TestRehearsalPageEscapes(t *testing.T) {
	var page strings.Builder
	results := &rehearsalResults{Scenarios: []scenarioResult{{Error: "<b>"}}}
	if err := writeRehearsalPage(&page, "<script>.yaml", results); err != nil {
		t.Fatal(err)
	}
	wantTexts(t, page.String(), "<h1>Rehearsal of &lt;script&gt;.yaml", "Failed: &lt;b&gt;")
}
