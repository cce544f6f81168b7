//go:build linux

package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"millrace/cmd/internal/cputime"
)

const (
	// warmTolerance is how much a round of a warm broker may exceed the best earlier one.
	warmTolerance = 1.0 / 20
	// idleCompilers is the most that the JIT compilers of all warm brokers use together, in cores.
	idleCompilers = 0.1
)

// throughput is what a load at full speed achieved, and 0 for a load at a fixed rate.
func (r result) throughput() float64 {
	if r.Kind == "latency" || r.Kind == "client-steady" {
		return 0
	}
	return cmp.Or(r.OperationsPerSecond, r.TransactionsPerSecond, r.ConnectionsPerSecond, r.CommittedMBPerSecond,
		r.MBPerSecond)
}

// warmUp has the rounds of one load on Kafka that do not count.
type warmUp struct {
	rates []float64
}

func (w *warmUp) exceededBy(rate float64) bool {
	return len(w.rates) == 0 || rate > (1+warmTolerance)*slices.Max(w.rates)
}

// add records a round, and reports whether Kafka is warm. The rate alone cannot show that: it hardly grows for minutes
// while the compilers compete with the load for the cores.
func (w *warmUp) add(rate, compilers float64) (warm bool) {
	faster := w.exceededBy(rate)
	w.rates = append(w.rates, rate)
	return !faster && compilers <= idleCompilers
}

func (s *side) isKafka() bool { return strings.HasPrefix(s.name, "kafka") }

// warmUp runs a load once, and on Kafka until that is warm.
func (p *pair) warmUp(r runner) error {
	if !r.side.isKafka() {
		_, err := r.round("warm-up")
		return err
	}
	w := &warmUp{}
	for range p.maxWarmUps {
		began := time.Now()
		before, err := compilerTime(r.load.pids)
		if err != nil {
			return err
		}
		got, err := r.round("warm-up")
		if err != nil {
			return err
		}
		after, err := compilerTime(r.load.pids)
		if err != nil {
			return err
		}
		compilers := (after - before).Seconds() / time.Since(began).Seconds()
		progress("JIT compilers: %.2f cores", compilers)
		if w.add(got.throughput(), compilers) {
			r.side.warmUps[r.load.topic] = w
			return nil
		}
	}
	return fmt.Errorf("%s is not warm after %d rounds: raise --max-warm-ups", r.side.name, p.maxWarmUps)
}

// compilerTime returns the CPU time of the JVMs' threads "C1 CompilerThread" and "C2 CompilerThread".
func compilerTime(pids []int) (sum time.Duration, err error) {
	for _, pid := range pids {
		used, err := cputime.OfThreads(pid, " CompilerThre") // Linux truncates the names
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

func (p *pair) printWarmUps(out io.Writer, s *side) {
	for _, l := range p.loads {
		if w := s.warmUps[l.name]; w != nil {
			fmt.Fprintf(out, "%s: %s was warm after %d rounds (throughput: first %.1f, best %.1f)\n",
				l.name, s.name, len(w.rates), w.rates[0], slices.Max(w.rates))
		}
	}
}
