package simcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// divergence is the range of events in which two runs of a seed diverged, according to their hash trails.
type divergence struct {
	seed uint64
	from uint64 // the last event known to match
	what string
}

func (p divergence) String() string { return p.what }

// trailStep is the number of events between two hashes of a trail.
const trailStep = 1000

// findDivergence compares the trails of two runs.
func findDivergence(a, b simReport) divergence {
	n := min(len(a.Trail), len(b.Trail))
	for i := range n {
		if a.Trail[i] != b.Trail[i] {
			return divergence{a.Seed, uint64(i * trailStep), fmt.Sprintf("two processes differ between the events %d and %d (hashes %s and %s)",
				i*trailStep, (i+1)*trailStep, a.Hash, b.Hash)}
		}
	}
	return divergence{a.Seed, uint64(n * trailStep), fmt.Sprintf("two processes differ after the event %d (%d and %d events, hashes %s and %s)",
		n*trailStep, a.Events, b.Events, a.Hash, b.Hash)}
}

// repeat runs a seed again in another process, and returns an error unless the two runs are the same.
func (s *simulation) repeat(ctx context.Context, first simReport) error {
	w, err := startWorker(ctx, workerKind{s.generator, s.mutant, twiceEnvironments[1]})
	if err != nil {
		return err
	}
	second, ok := w.run(first.Seed)
	if !ok {
		return errors.New(second.Error)
	}
	w.stop()
	if first.Hash == second.Hash && first.Events == second.Events {
		s.Note("a second process has the same trace hash")
		return nil
	}
	where := findDivergence(first, second)
	s.reportDivergences(ctx, []divergence{where})
	return errors.New(where.what)
}

// reportDivergences finds and prints the first differing event of up to three seeds.
func (s *simulation) reportDivergences(ctx context.Context, list []divergence) {
	for _, p := range list[:min(3, len(list))] {
		args := append([]string{"--seed", fmt.Sprint(p.seed), "--trace-from", fmt.Sprint(p.from)}, s.flags()...)
		if s.mutant != "" {
			args = append(args, "--mutant", s.mutant)
		}
		d, err := firstDifference(ctx, args, args)
		if err != nil {
			s.Note("seed %d: the first difference was not found: %v", p.seed, err)
			continue
		}
		s.Note("seed %d: %s", p.seed, d)
	}
}

// difference is the first line in which two traces are not the same, with the lines before it.
type difference struct {
	before []string
	a, b   string // "" is the end of the trace
}

const linesBefore = 5

func (d *difference) String() string {
	if d == nil {
		return "the traces match this time: the difference is intermittent, or is not traced"
	}
	end := func(s string) string {
		if s == "" {
			return "(the trace ends)"
		}
		return s
	}
	var b strings.Builder
	b.WriteString("the first event that differs, with those before it:\n")
	for _, line := range d.before {
		fmt.Fprintf(&b, "      %s\n", line)
	}
	fmt.Fprintf(&b, "  <   %s\n  >   %s", end(d.a), end(d.b))
	return b.String()
}

// firstDifference lets two processes run in lockstep, each in one of the environments of --twice, until their traces
// differ; nil when they do not.
func firstDifference(ctx context.Context, a, b []string) (*difference, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	var readers []io.Reader
	var wait []func()
	defer func() {
		stop()
		for _, w := range wait {
			w()
		}
	}()
	for i, args := range [][]string{a, b} {
		r, w, err := os.Pipe()
		if err != nil {
			return nil, err
		}
		c := exec.CommandContext(ctx, self, append([]string{"sim", "--plans", os.DevNull, "--trace", "/dev/fd/3"}, args...)...)
		c.Env = append(os.Environ(), twiceEnvironments[i]...)
		c.ExtraFiles = []*os.File{w}
		err = c.Start()
		w.Close()
		wait = append(wait, func() {
			r.Close()
			c.Wait() //nolint:errcheck // a run may fail, or was ended
		})
		if err != nil {
			return nil, err
		}
		readers = append(readers, r)
	}
	return compareTraces(readers[0], readers[1])
}

// compareTraces reads two traces line by line.
func compareTraces(a, b io.Reader) (*difference, error) {
	x, y := bufio.NewReaderSize(a, 1<<16), bufio.NewReaderSize(b, 1<<16)
	var before []string
	for {
		one, err1 := x.ReadString('\n')
		two, err2 := y.ReadString('\n')
		if err := errors.Join(err1, err2); err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		one, two = strings.TrimSuffix(one, "\n"), strings.TrimSuffix(two, "\n")
		switch {
		case one != two:
			return &difference{slices.Clone(before), one, two}, nil
		case err1 != nil:
			return nil, nil
		}
		if before = append(before, one); len(before) > linesBefore {
			before = before[1:]
		}
	}
}
