//go:build linux

package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// figure is one column of a result.
type figure struct {
	name string
	of   func(result) float64
}

var writeFigures = []figure{
	{"MB/s", func(r result) float64 { return r.MBPerSecond }},
	{"broker CPU-s/GB", func(r result) float64 { return r.CPUSecPerGB }},
	{"bytes written for each byte", func(r result) float64 { return r.WrittenPerByte }},
}

// figures of each kind of load.
var figures = map[string][]figure{
	"produce": slices.Concat(writeFigures, []figure{
		{"ack p50 ms, buffers full", func(r result) float64 { return r.AckP50 }},
		{"ack p99 ms, buffers full", func(r result) float64 { return r.AckP99 }},
		{"produce request p50 ms", func(r result) float64 { return r.RequestP50 }},
		{"produce request p99 ms", func(r result) float64 { return r.RequestP99 }},
		{"ack p50 ms, steady", func(r result) float64 { return r.SteadyP50 }},
		{"ack p99 ms, steady", func(r result) float64 { return r.SteadyP99 }},
		{"resident MB", func(r result) float64 { return r.RSSMB }},
	}),
	"consume": {
		{"MB/s", func(r result) float64 { return r.MBPerSecond }},
		{"broker CPU-s/GB", func(r result) float64 { return r.CPUSecPerGB }},
		{"fetch p50 ms", func(r result) float64 { return r.RequestP50 }},
		{"fetch p99 ms", func(r result) float64 { return r.RequestP99 }},
	},
	"client-produce": writeFigures,
	"requests":       writeFigures,
	"service": {
		{"operations/s", func(r result) float64 { return r.OperationsPerSecond }},
		{"broker CPU µs each", func(r result) float64 { return r.CPUMicrosPerOperation }},
	},
	"client-consume": {
		{"MB/s", func(r result) float64 { return r.MBPerSecond }},
		{"broker CPU-s/GB", func(r result) float64 { return r.CPUSecPerGB }},
	},
	"client-steady": {
		{"broker CPU-s/GB", func(r result) float64 { return r.CPUSecPerGB }},
		{"end to end p50 ms", func(r result) float64 { return r.EndToEndP50 }},
		{"end to end p99 ms", func(r result) float64 { return r.EndToEndP99 }},
		{"end to end p99.9 ms", func(r result) float64 { return r.EndToEndP999 }},
	},
	"latency": {
		{"ack p50 ms", func(r result) float64 { return r.AckP50 }},
		{"ack p99 ms", func(r result) float64 { return r.AckP99 }},
		{"ack p99.9 ms", func(r result) float64 { return r.AckP999 }},
		{"ack p99 ms from when it was due", func(r result) float64 { return r.IntendedAckP99 }},
		{"end to end p50 ms", func(r result) float64 { return r.EndToEndP50 }},
		{"end to end p99 ms", func(r result) float64 { return r.EndToEndP99 }},
		{"broker CPU-s", func(r result) float64 { return r.CPUSec }},
		{"the disk alone, before and after: write p50 ms", func(r result) float64 { return r.DiskP50 }},
		{"the disk alone, before and after: write p99 ms", func(r result) float64 { return r.DiskP99 }},
		{"the disk alone, before and after: longest write ms", func(r result) float64 { return r.DiskMax }},
	},
	"txn": {
		{"transactions/s", func(r result) float64 { return r.TransactionsPerSecond }},
		{"commit p50 ms", func(r result) float64 { return r.CommitP50 }},
		{"commit p99 ms", func(r result) float64 { return r.CommitP99 }},
		{"whole transaction p50 ms", func(r result) float64 { return r.TransactionP50 }},
		{"whole transaction p99 ms", func(r result) float64 { return r.TransactionP99 }},
		{"commit p50 ms, steady", func(r result) float64 { return r.SteadyP50 }},
		{"commit p99 ms, steady", func(r result) float64 { return r.SteadyP99 }},
		{"whole transaction p99 ms, steady", func(r result) float64 { return r.SteadyTransactionP99 }},
		{"broker CPU-s", func(r result) float64 { return r.CPUSec }},
	},
	"connect": {
		{"connections/s", func(r result) float64 { return r.ConnectionsPerSecond }},
		{"broker CPU-ms each", func(r result) float64 { return r.CPUMsPerConnection }},
		{"% that went on with a session", func(r result) float64 { return r.ResumedPercent }},
	},
	"isolation": {
		{"read_uncommitted MB/s", func(r result) float64 { return r.UncommittedMBPerSecond }},
		{"read_committed MB/s", func(r result) float64 { return r.CommittedMBPerSecond }},
		{"read_uncommitted CPU-s/GB", func(r result) float64 { return r.UncommittedCPUSecPerGB }},
		{"read_committed CPU-s/GB", func(r result) float64 { return r.CommittedCPUSecPerGB }},
	},
}

// summary is a line with the figures of one run.
func (r result) summary() string {
	var all []string
	for _, f := range figures[r.Kind] {
		all = append(all, fmt.Sprintf("%s %.2f", f.name, f.of(r)))
	}
	return strings.Join(all, "; ")
}

func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	v := slices.Sorted(slices.Values(values))
	if n := len(v); n%2 == 0 {
		return (v[n/2-1] + v[n/2]) / 2
	}
	return v[len(v)/2]
}

func medianOf(results []result, of func(result) float64) float64 {
	var values []float64
	for _, r := range results {
		values = append(values, of(r))
	}
	return median(values)
}

// print writes the pairs as a table, then the floor, then what was wanted.
func (p *pair) print(w io.Writer) {
	a, b := p.sides[0], p.sides[1]
	nodes := "one node"
	if p.nodes > 1 {
		nodes = fmt.Sprintf("%d nodes, %d replicas, CPU and memory of all nodes together", p.nodes, p.nodes)
	}
	if p.tls != nil {
		nodes += ", TLS"
	}
	if slices.Contains(p.config, eachSynced) {
		nodes += ", Kafka syncs each write"
	}
	memory := "memory as it was"
	if p.warm > 0 {
		memory = fmt.Sprintf("%.3g GB of memory touched before each round on a new topic", float64(p.warm)/1e9)
	}
	fmt.Fprintf(w, "acks=all, %s, %s; medians of %d rounds after the warm-up\n", nodes, memory, p.rounds)
	for _, s := range p.sides {
		if s.isKafka() {
			p.printWarmUps(w, s)
		}
	}
	fmt.Fprintln(w)
	fmt.Fprintf(w, "| load | figure | %s | %s | ratio |\n|---|---|---:|---:|---:|\n", a.name, b.name)
	for _, l := range p.loads {
		ra, rb := a.results[l.name], b.results[l.name]
		if len(ra) == 0 || len(rb) == 0 {
			continue
		}
		for _, f := range figures[ra[0].Kind] {
			// What was not measured on either side has no row.
			if x, y := medianOf(ra, f.of), medianOf(rb, f.of); x > 0 || y > 0 {
				row(w, l.title, f.name, x, y)
			}
		}
	}
	if p.nodes == 1 && p.tls == nil {
		p.printMoments(w)
	}
	if p.floor != nil {
		fmt.Fprintf(w, "\n| floor of this machine | CPU-s/GB | MB/s |\n|---|---:|---:|\n")
		for _, s := range steps {
			cpu, speed := p.floorMedian(s.name)
			fmt.Fprintf(w, "| %s | %.2f | %.0f |\n", s.name, cpu, speed)
		}
	}
	fmt.Fprintln(w)
	if p.tls != nil {
		p.wantedOverTLS(w)
	} else {
		p.wanted(w)
	}
	p.wantedOfLoads(w)
}

func (p *pair) printMoments(w io.Writer) {
	a, b := p.sides[0].moments, p.sides[1].moments
	ms := func(d time.Duration) float64 { return d.Seconds() * 1000 }
	row(w, "start, empty", "ms to the first acknowledged record", ms(a.startToAck), ms(b.startToAck))
	row(w, "idle", "resident MB", a.idleMB, b.idleMB)
	if p.stored > 0 {
		row(w, fmt.Sprintf("start after kill -9 with %.3g GB", p.stored), "ms to the first acknowledged record", ms(a.restartToAck), ms(b.restartToAck))
	}
}

func row(w io.Writer, load, figure string, a, b float64) {
	ratio := "-"
	if a > 0 {
		ratio = fmt.Sprintf("%.2f", b/a)
	}
	fmt.Fprintf(w, "| %s | %s | %.2f | %.2f | %s |\n", load, figure, a, b, ratio)
}

func (p *pair) floorMedian(name string) (cpu, speed float64) {
	var cpus, speeds []float64
	for _, c := range p.floor[name] {
		cpus, speeds = append(cpus, c.CPUSecPerGB), append(speeds, c.MBPerSecond)
	}
	return median(cpus), median(speeds)
}

// aims of each kind of load: in which figures the second broker is to be as good as the first, the lower the better.
var aims = map[string][]figure{
	"produce": {
		{"throughput", func(r result) float64 { return -r.MBPerSecond }},
		{"p99 at full speed", func(r result) float64 { return r.AckP99 }},
		{"p99 at a steady rate", func(r result) float64 { return r.SteadyP99 }},
		{"CPU", func(r result) float64 { return r.CPUSecPerGB }},
	},
	"consume": {
		{"throughput", func(r result) float64 { return -r.MBPerSecond }},
		{"p99", func(r result) float64 { return r.RequestP99 }},
		{"CPU", func(r result) float64 { return r.CPUSecPerGB }},
	},
	"client-produce": throughputAndCPU,
	"client-consume": throughputAndCPU,
	"requests":       throughputAndCPU,
	"service": {
		{"throughput", func(r result) float64 { return -r.OperationsPerSecond }},
		{"CPU", func(r result) float64 { return r.CPUMicrosPerOperation }},
	},
	"client-steady": {
		{"p99", func(r result) float64 { return r.EndToEndP99 }},
		{"CPU", func(r result) float64 { return r.CPUSecPerGB }},
	},
	"latency": { // both send at the same rate
		{"p99", func(r result) float64 { return r.AckP99 }},
		{"CPU", func(r result) float64 { return r.CPUSec }},
	},
	"txn": {
		{"transactions a second", func(r result) float64 { return -r.TransactionsPerSecond }},
		{"p99 of a commit", func(r result) float64 { return r.CommitP99 }},
		{"p99 of a commit at a steady rate", func(r result) float64 { return r.SteadyP99 }},
	},
	"connect": {
		{"connections a second", func(r result) float64 { return -r.ConnectionsPerSecond }},
		{"CPU", func(r result) float64 { return r.CPUMsPerConnection }},
	},
	"isolation": {
		{"CPU of read_committed", func(r result) float64 { return r.CommittedCPUSecPerGB }},
	},
}

var throughputAndCPU = []figure{
	{"throughput", func(r result) float64 { return -r.MBPerSecond }},
	{"CPU", func(r result) float64 { return r.CPUSecPerGB }},
}

// wantedOfLoads says how many loads meet all their aims, and which aims the others miss.
func (p *pair) wantedOfLoads(w io.Writer) {
	a, b := p.sides[0], p.sides[1]
	met, all := 0, 0
	for _, l := range p.loads {
		ra, rb := a.results[l.name], b.results[l.name]
		if len(ra) == 0 || len(rb) == 0 {
			continue
		}
		var missed []string
		for _, f := range aims[ra[0].Kind] {
			if medianOf(rb, f.of) > medianOf(ra, f.of) {
				missed = append(missed, f.name)
			}
		}
		all++
		if len(missed) == 0 {
			met++
		} else {
			fmt.Fprintf(w, "%s: worse than %s in %s\n", l.name, a.name, strings.Join(missed, ", "))
		}
	}
	fmt.Fprintf(w, "loads at least as good as with %s in throughput, p99 and CPU: %d of %d\n", a.name, met, all)
}

func aimed(w io.Writer, met bool, format string, args ...any) {
	word := "met:    "
	if !met {
		word = "NOT met:"
	}
	fmt.Fprintf(w, "%s %s\n", word, fmt.Sprintf(format, args...))
}

// wantedOverTLS is wanted for pair --tls.
func (p *pair) wantedOverTLS(w io.Writer) {
	a, b := p.sides[0], p.sides[1]
	cpu := func(r result) float64 { return r.CPUSecPerGB }
	for _, l := range p.loads {
		if x, y := medianOf(a.results[l.name], cpu), medianOf(b.results[l.name], cpu); x > 0 {
			aimed(w, y <= x/2, "%s: broker CPU %.2f s/GB, at most half of %s's %.2f (ratio %.2f)", l.name, y, a.name, x, y/x)
		}
	}
}

// wanted says of each aim whether the second broker met it.
func (p *pair) wanted(w io.Writer) {
	b := p.sides[1]
	aim := func(met bool, format string, args ...any) { aimed(w, met, format, args...) }
	if p.nodes > 1 {
		return // the floor and starts are those of single brokers
	}
	cpu := medianOf(b.results["p1k"], func(r result) float64 { return r.CPUSecPerGB })
	if floor, _ := p.floorMedian(floorOf); floor > 0 && cpu > 0 {
		direct, _ := p.floorMedian(directOf)
		aim(cpu <= 1.4*floor, "broker CPU %.2f s/GB, at most 1.4 times the floor of %.2f (with direct segments %.2f)", cpu, floor, direct)
	}
	aim(b.moments.startToAck.Milliseconds() < 150, "start to the first acknowledged record %d ms, below 150", b.moments.startToAck.Milliseconds())
	aim(b.moments.idleMB < 48, "resident memory when idle %.1f MB, below 48", b.moments.idleMB)
	if p.stored > 0 {
		aim(b.moments.restartToAck.Milliseconds() < 300, "restart with %.3g GB stored %d ms, below 300", p.stored, b.moments.restartToAck.Milliseconds())
	}
}
