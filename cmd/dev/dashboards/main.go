package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"millrace/cmd/internal/gate"
)

// options are the flags.
type options struct {
	millrace, prometheus, rules, jmxConfig, dir string
	reuse                                       []string
}

var subjects = []string{"kafka", "millrace"}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var o options
	flag.StringVar(&o.millrace, "broker", "build/millrace", "the binary of Millrace")
	flag.StringVar(&o.prometheus, "prometheus", "build/promtool/prometheus", "the binary of Prometheus")
	flag.StringVar(&o.rules, "rules", "docs/kafka-rules.yml", "the recording rules")
	flag.StringVar(&o.jmxConfig, "jmx-config", "", "the JMX exporter's configuration, or Strimzi's kafka-metrics.yaml (default: built in)")
	flag.StringVar(&o.dir, "dir", "build/dashboards", "the directory in which kafka/ and millrace/ are replaced by the recordings")
	flag.Func("reuse", "recordings of an earlier run to keep: kafka, millrace or both, with a comma between", func(value string) error {
		o.reuse = strings.Split(value, ",")
		if slices.ContainsFunc(o.reuse, func(name string) bool { return !slices.Contains(subjects, name) }) {
			return errors.New("want kafka, millrace or kafka,millrace")
		}
		return nil
	})
	flag.Parse()
	counts, err := run(ctx, &o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "dashboards:", err)
		os.Exit(2)
	}
	gate.Report(counts)
	fmt.Printf("%d queries; %d comparisons passed, %d failed\n", len(queries), counts.Passed, counts.Failed)
	if counts.Failed > 0 {
		os.Exit(1)
	}
}

// recording is what Prometheus has stored of one cluster.
type recording struct {
	*prometheus
	times timeline
}

func (r recording) evaluate(ctx context.Context, expr string, m moment) (result, error) {
	if m == during {
		return r.area(ctx, expr, r.times[idle], r.times[loaded])
	}
	return r.instant(ctx, expr, r.times[m])
}

func run(ctx context.Context, o *options) (counts gate.Counts, err error) {
	if o.jmxConfig != "" && slices.Contains(o.reuse, "kafka") {
		return counts, errors.New("--jmx-config has no effect on a recording that --reuse keeps")
	}
	if o.rules, err = filepath.Abs(o.rules); err != nil {
		return counts, err
	}
	rules, err := readRules(o.rules)
	if err != nil {
		return counts, err
	}
	if err := recordBoth(ctx, o); err != nil {
		return counts, err
	}
	var recordings []recording
	for _, name := range subjects {
		r, err := openRecording(ctx, o, filepath.Join(o.dir, name))
		if err != nil {
			return counts, err
		}
		defer r.Stop() //nolint:errcheck // it has only served queries
		recordings = append(recordings, r)
	}
	c := &comparison{kafka: recordings[0], millrace: recordings[1]}
	for _, q := range queries {
		c.compareQuery(ctx, q)
	}
	for _, metric := range kafkaNames(rules) {
		c.compareLabels(ctx, metric)
	}
	return c.counts, nil
}

// recordBoth records the clusters side by side, because both mostly wait. One that fails does not stop the other, whose
// recording can then be reused.
func recordBoth(ctx context.Context, o *options) error {
	errs := make([]error, len(subjects))
	var running sync.WaitGroup
	for i, name := range subjects {
		if slices.Contains(o.reuse, name) {
			continue
		}
		running.Go(func() {
			dir := filepath.Join(o.dir, name)
			if err := record(ctx, o, name, dir); err != nil {
				errs[i] = fmt.Errorf("recording %s, with logs in %s: %w", name, dir, err)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func openRecording(ctx context.Context, o *options, dir string) (r recording, err error) {
	text, err := os.ReadFile(filepath.Join(dir, timelineFile))
	if err != nil {
		return r, fmt.Errorf("there is no complete recording in %s: %w", dir, err)
	}
	if err := json.Unmarshal(text, &r.times); err != nil {
		return r, err
	}
	r.prometheus, err = startPrometheus(ctx, o.prometheus, dir, map[string]any{})
	return r, err
}

// comparison prints and counts the outcomes.
type comparison struct {
	kafka, millrace recording
	counts          gate.Counts
}

func (c *comparison) report(summary string, differences []string, err error) {
	if err != nil {
		differences = []string{err.Error()}
	}
	if len(differences) == 0 {
		c.counts.Passed++
		fmt.Println("  ok    " + summary)
		return
	}
	c.counts.Failed++
	fmt.Println("  FAIL  " + summary + "\n        " + strings.Join(differences, "\n        "))
}

func (c *comparison) compareQuery(ctx context.Context, q query) {
	fmt.Println(q.expr)
	for _, m := range q.moments {
		kafka, kafkaErr := c.kafka.evaluate(ctx, q.expr, m)
		millrace, err := c.millrace.evaluate(ctx, q.expr, m)
		summary := fmt.Sprintf("%s, %s: %d series with the sum %.0f in Kafka, %.0f in Millrace", m, q.agreement, len(kafka), kafka.sum(), millrace.sum())
		c.report(summary, q.agreement.differences(kafka, millrace), errors.Join(kafkaErr, err))
	}
}

// compareLabels checks that both clusters have a metric, with the same label names.
func (c *comparison) compareLabels(ctx context.Context, metric string) {
	kafka, kafkaErr := c.kafka.labelNames(ctx, metric)
	millrace, err := c.millrace.labelNames(ctx, metric)
	union := func(a, b []string) []string { return slices.Sorted(slices.Values(slices.Concat(a, b))) }
	var differences []string
	if len(millrace) == 0 || !slices.Equal(union(kafka, unusedLabels[metric]), union(millrace, missingLabels[metric])) {
		differences = []string{fmt.Sprintf("Kafka has %v, Millrace %v", kafka, millrace)}
	}
	c.report("the labels of "+metric, differences, errors.Join(kafkaErr, err))
}
