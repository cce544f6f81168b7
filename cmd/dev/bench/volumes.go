//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/cmd/internal/broker"
)

const kafkaName = "kafka"

// patientKafka keeps the leaders in place while the metadata log waits for the volume. Raw producers do not retry.
var patientKafka = []string{"broker.session.timeout.ms=60000", "controller.quorum.fetch.timeout.ms=30000"}

// volumesRun is one run of `bench volumes`: producers with a backlog, on brokers whose volumes a cgroup limits.
type volumesRun struct {
	testbedOptions
	warmUp, duration           time.Duration
	mib, writes, nodes, rounds int
	writeback, probe           bool
	loads                      []requestLoad
	// layouts has Kafka first, if at all.
	layouts []volumeLayout
}

// volumeLayout is a broker, which is kafkaName or a binary of Millrace, with one volume or two.
type volumeLayout struct {
	broker  string
	volumes int
}

func runVolumes(ctx context.Context, args []string) error {
	r, err := parseVolumesRun(args)
	if err != nil {
		return err
	}
	fmt.Printf("Replication factor %d, on volumes of %d MiB/s and %d writes/s; %v each; writeback limited: %v\n\n",
		r.nodes, r.mib, r.writes, r.duration, r.writeback)
	fmt.Println("| load | broker | volumes | MB/s | ratio to Kafka | share of a volume's bandwidth | p50 ms | p99 ms " +
		"| probe's p99 ms | written per byte and replica | written twice, by cause " +
		"| MB/s and writes/s of each volume |")
	fmt.Println("|---|---|---:|---:|---:|---:|---:|---:|---:|---:|---|---|")
	for _, l := range r.loads {
		medians, err := r.inTurns(ctx, l)
		if err != nil {
			return fmt.Errorf("load %s: %w", l.name, err)
		}
		kafkaRate := 0.0
		for i, layout := range r.layouts {
			if layout.broker == kafkaName {
				kafkaRate = medians[i].rate()
			}
			r.printRow(l, layout, medians[i], kafkaRate)
		}
	}
	return nil
}

func parseVolumesRun(args []string) (r volumesRun, err error) {
	flags := flag.NewFlagSet("volumes", flag.ExitOnError)
	r.register(flags)
	flags.DurationVar(&r.warmUp, "warm-up", 15*time.Second, "load before the measurement, which fills write buffers")
	flags.DurationVar(&r.duration, "duration", time.Minute, "measured time for each layout")
	flags.IntVar(&r.mib, "bandwidth", 40, "MiB/s that each volume writes")
	flags.IntVar(&r.writes, "iops", 1000, "writes a second of each volume")
	flags.IntVar(&r.nodes, "nodes", 1, "brokers and replicas, 1 or 3")
	flags.IntVar(&r.rounds, "rounds", 1, "runs of each row, which shows the one with the median throughput")
	flags.BoolVar(&r.writeback, "writeback", false, "limit writeback and dirty pages too; implied by --against kafka")
	flags.BoolVar(&r.probe, "probe", false, "measure a client that writes 100 small records a second beside the load")
	partitions := flags.Int("partitions", 1000, "partitions of the default load")
	loads := flags.String("loads", "", "loads as SHAPE:PRODUCERS:PARTITIONS, such as java:3:12 (default 4KiB:50:1000)")
	counts := flags.String("volumes", "1,2", "layouts of Millrace: 1 volume, or 2 with the WAL on its own")
	against := flags.String("against", "", "further brokers: kafka, or paths of binaries with a slash")
	flags.Parse(args) //nolint:errcheck // it exits
	hasPartitions := false
	flags.Visit(func(f *flag.Flag) { hasPartitions = hasPartitions || f.Name == "partitions" })
	switch {
	case min(r.mib, r.writes, r.rounds) < 1 || r.duration < time.Second:
		return r, errors.New("--bandwidth, --iops and --rounds must be at least 1, and --duration at least 1s")
	case r.nodes != 1 && r.nodes != 3:
		return r, fmt.Errorf("--nodes: got %d, want 1 or 3", r.nodes)
	case hasPartitions && *loads != "":
		return r, errors.New("--partitions applies only to the default load: each of --loads has its own")
	}
	for text := range strings.SplitSeq(cmp.Or(*loads, fmt.Sprint("4KiB:50:", *partitions)), ",") {
		l, err := parseShapedLoad(text)
		if err != nil {
			return r, err
		}
		r.loads = append(r.loads, l)
	}
	return r, r.chooseLayouts(*against, *counts)
}

func (r *volumesRun) chooseLayouts(against, counts string) error {
	binaries := []string{r.binary}
	for _, other := range strings.FieldsFunc(against, func(c rune) bool { return c == ',' }) {
		switch {
		case other == kafkaName:
			r.layouts, r.writeback = []volumeLayout{{kafkaName, 1}}, true
		case strings.Contains(other, "/"):
			binaries = append(binaries, other)
		default:
			return fmt.Errorf("--against: got %q, want kafka, or a path with a slash", other)
		}
	}
	for count := range strings.SplitSeq(counts, ",") {
		if count != "1" && count != "2" {
			return fmt.Errorf("--volumes: got %q, want 1 or 2", count)
		}
		for _, binary := range binaries {
			r.layouts = append(r.layouts, volumeLayout{binary, positive(count)})
		}
	}
	return nil
}

// inTurns returns each layout's run with the median throughput. Every run has new brokers and volumes.
func (r *volumesRun) inTurns(ctx context.Context, l requestLoad) (medians []volumeFigures, err error) {
	runs := make([][]volumeFigures, len(r.layouts))
	for round := range r.rounds {
		for i, layout := range r.layouts {
			what := layout.broker
			if what != kafkaName {
				what = broker.MillraceClusterLine(what)
			}
			var f volumeFigures
			measure := func(t *testbed) (err error) {
				f, err = r.measure(ctx, t, l, layout.volumes == 2)
				return err
			}
			if err := r.withBrokers(ctx, what, r.nodes, measure, patientKafka...); err != nil {
				return nil, fmt.Errorf("%s: %w", layout.broker, err)
			}
			if r.rounds > 1 {
				progress("%s, round %d, %v: %.1f MB/s", l.name, round+1, layout, f.rate()/1e6)
			}
			runs[i] = append(runs[i], f)
		}
	}
	for _, all := range runs {
		slices.SortFunc(all, func(a, b volumeFigures) int { return cmp.Compare(a.rate(), b.rate()) })
		medians = append(medians, all[len(all)/2])
	}
	return medians, nil
}

// printRow leaves the cells empty that were not measured.
func (r *volumesRun) printRow(l requestLoad, layout volumeLayout, f volumeFigures, kafkaRate float64) {
	var ratio, p50, p99, probe string
	if !l.perfTest {
		p50, p99 = fmt.Sprintf("%.0f", f.p50), fmt.Sprintf("%.0f", f.p99)
	}
	if kafkaRate > 0 {
		ratio = fmt.Sprintf("%.2f", f.rate()/kafkaRate)
	}
	if r.probe {
		probe = fmt.Sprintf("%.0f", f.probeP99)
	}
	var causes, volumes []string
	for _, cause := range slices.Sorted(maps.Keys(f.twice)) {
		if share := f.twice[cause] / f.bytes / float64(r.nodes); share >= 0.005 {
			causes = append(causes, fmt.Sprintf("%s %.2f", cause, share))
		}
	}
	if len(causes) == 0 && len(f.twice) > 0 {
		causes = []string{"none"}
	}
	written := 0.0
	for i, w := range f.writes {
		written += w.bytes
		name := []string{"data", "WAL"}[i]
		volumes = append(volumes, fmt.Sprintf("%s: %.1f, %.0f", name, w.bytes/1e6/f.seconds, w.requests/f.seconds))
	}
	fmt.Printf("| %s | %s | %d | %.1f | %s | %.2f | %s | %s | %s | %.2f | %s | %s |\n",
		l.name, layout.broker, layout.volumes, f.rate()/1e6, ratio, f.rate()/float64(r.mib<<20), p50, p99, probe,
		written/f.bytes, strings.Join(causes, ", "), strings.Join(volumes, "; "))
}
