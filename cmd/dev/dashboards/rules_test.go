package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	rulesFile   = "../../../docs/kafka-rules.yml"
	manualFile  = "../../../docs/kafka-metrics.md"
	metricsFile = "../../../docs/metrics.md"
)

var (
	kafkaName    = regexp.MustCompile(`\bkafka_\w+`)
	millraceName = regexp.MustCompile(`\bmillrace[_:][\w:]+`)
)

func shippedRules(t *testing.T) []rule {
	t.Helper()
	rules, err := readRules(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	return rules
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// sources returns the metric families that a recorded name is computed from, sorted.
func sources(rules []rule, record string) (names []string) {
	for _, r := range rules {
		if r.Record != record {
			continue
		}
		for _, name := range millraceName.FindAllString(r.Expr, -1) {
			if strings.Contains(name, ":") {
				names = append(names, sources(rules, name)...)
			} else {
				names = append(names, strings.TrimSuffix(strings.TrimSuffix(name, "_bucket"), "_count"))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isIncidental reports whether a source does not contribute to the value of a name, so that the manual omits it.
func isIncidental(name, source string) bool {
	// The percentiles of both histograms are computed together, and each name selects one.
	switch isTotal := strings.Contains(name, "_totaltimems"); source {
	case "millrace_request_seconds":
		return !isTotal
	case "millrace_request_phase_seconds":
		return isTotal
	}
	// These decide which broker reports a series.
	selectors := []string{"millrace_up", "millrace_controller", "millrace_controller_voter", "millrace_partition_leading", "millrace_partitions_hidden"}
	return slices.Contains(selectors, source)
}

// A rule that read one of Kafka's names would also compute from a real Kafka in the same Prometheus.
func TestRulesReadOnlyExistingMetricsOfMillrace(t *testing.T) {
	rules, reference := shippedRules(t), read(t, metricsFile)
	for _, r := range rules {
		if name := kafkaName.FindString(r.Expr); name != "" || len(sources(rules, r.Record)) == 0 {
			t.Errorf("%s: got %q, want an expression of Millrace's metrics alone", r.Record, r.Expr)
		}
		for _, name := range sources(rules, r.Record) {
			if !strings.Contains(reference, "| `"+name+"` |") {
				t.Errorf("%s: got %s, want a metric of docs/metrics.md", r.Record, name)
			}
		}
	}
}

func TestOtherSpellingsEqualTheComparedOne(t *testing.T) {
	expressions := map[string]string{}
	for _, r := range shippedRules(t) {
		expressions[r.Record] = r.Expr
	}
	for name, got := range expressions {
		counter, _, other := strings.Cut(name, "persec")
		if want := expressions[counter+"_total"]; other && got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// tableRows returns the cells of the table rows in a text that name a metric of Kafka.
func tableRows(text string) (rows [][]string) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "| `kafka_") {
			rows = append(rows, strings.Split(line, "|")[1:])
		}
	}
	return rows
}

func TestManualMapsEachName(t *testing.T) {
	rules, manual, reference := shippedRules(t), read(t, manualFile), read(t, metricsFile)
	mapped, unmapped, _ := strings.Cut(manual, "## Metrics that are not recorded")
	var listed []string
	for _, cells := range tableRows(mapped) {
		name := kafkaName.FindString(cells[0])
		listed = append(listed, name)
		all := sources(rules, name)
		onRequest := slices.ContainsFunc(all, func(source string) bool { return strings.Contains(reference, source+"` | gauge | On request:") })
		if got := strings.Contains(cells[0], "(P)"); got != onRequest {
			t.Errorf("%s: got the mark (P): %t, want %t", name, got, onRequest)
		}
		got := slices.Sorted(slices.Values(millraceName.FindAllString(cells[1], -1)))
		if want := slices.DeleteFunc(all, func(source string) bool { return isIncidental(name, source) }); !slices.Equal(got, want) {
			t.Errorf("%s: got the sources %v in the manual, want %v", name, got, want)
		}
		for _, label := range missingLabels[name] {
			if !strings.Contains(cells[2], "`"+label+"`") {
				t.Errorf("%s: got the note %q, want one on the missing label %s", name, cells[2], label)
			}
		}
	}
	slices.Sort(listed)
	if want := kafkaNames(rules); !slices.Equal(listed, want) {
		t.Errorf("got the rows %v, want one for each of %v", listed, want)
	}
	if len(tableRows(unmapped)) == 0 {
		t.Error("got no table of metrics that are not recorded, want one")
	}
	for _, cells := range tableRows(unmapped) {
		for _, prefix := range kafkaName.FindAllString(cells[0], -1) {
			if slices.ContainsFunc(listed, func(name string) bool { return strings.HasPrefix(name, prefix) }) {
				t.Errorf("got a rule for %s, want none, as the manual says", prefix)
			}
		}
		for _, name := range millraceName.FindAllString(cells[1], -1) {
			if !strings.Contains(reference, "| `"+name+"` |") {
				t.Errorf("got the advice to use %s, want a metric of docs/metrics.md", name)
			}
		}
	}
	if want := fmt.Sprint(len(queries), " queries"); !strings.Contains(manual, want) {
		t.Errorf("got another number in the manual, want %s", want)
	}
}

func TestRulesRecord(t *testing.T) {
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		t.Skip("promtool is not installed")
	}
	if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", "testdata/rules_test.yml").CombinedOutput(); err != nil {
		t.Errorf("got %v, want the series that the cases expect:\n%s", err, out)
	}
}
