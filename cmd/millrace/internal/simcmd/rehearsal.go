package simcmd

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/sim/rehearsal"
)

// rehearsalCaveat accompanies every form of the results.
const rehearsalCaveat = "Times are simulated. CPU is not modelled, so real brokers can be slower."

// rehearsalResults is the output of a rehearsal, and its JSON.
type rehearsalResults struct {
	Plan      []string         `json:"plan"`
	Scenarios []scenarioResult `json:"scenarios"`
	Note      string           `json:"note"`
}

type scenarioResult struct {
	rehearsal.Report
	Error string `json:"error,omitempty"`
}

// checkRehearsalFlags refuses the flags that only the other kind of run can honour.
func checkRehearsalFlags(c *cobra.Command, rehearses bool) (err error) {
	c.Flags().Visit(func(f *pflag.Flag) {
		shared := slices.Contains([]string{"plan", "seed", "log", "json"}, f.Name)
		own := f.Name == "html" || f.Name == "max-memory"
		switch {
		case own && !rehearses:
			err = cli.Usage(c, fmt.Errorf("--%s needs --plan with a rehearsal; see docs/rehearsals.md", f.Name))
		case rehearses && !own && !shared:
			err = cli.Usage(c, fmt.Errorf("--%s does not apply to a rehearsal", f.Name))
		}
	})
	return err
}

// rehearse runs the rehearsal file of --plan.
func (s *simulation) rehearse(c *cobra.Command, text []byte) error {
	file, err := readRehearsal(text)
	if err != nil {
		return fmt.Errorf("read plan %s: %w", s.plan, err)
	}
	if err := checkRehearsalFlags(c, true); err != nil {
		return err
	}
	for _, warning := range file.warnings {
		cli.Printf(s.Err, "warning: %s, %s\n", s.plan, warning)
	}
	file.plan.Seed = s.seed
	maxMemory, err := parseSize(s.maxMemory)
	if err != nil {
		return cli.Usage(c, fmt.Errorf("--max-memory: %w", err))
	}
	memory := newMemoryLimit(maxMemory, os.ReadFile)
	for _, scenario := range file.scenarios {
		if err := memory.check(file.plan.Memory(scenario)); err != nil {
			return fmt.Errorf("the scenario %s is too large: %w", scenario, err)
		}
	}
	if err := checkOutputs(s.plan, s.html, s.log); err != nil {
		return err
	}
	results, err := s.runScenarios(c.Context(), file, memory)
	if err != nil {
		return err
	}
	if err := s.Print(results, func() error { return s.printRehearsal(results) }); err != nil {
		return err
	}
	if s.html != "" {
		var page bytes.Buffer
		if err := writeRehearsalPage(&page, s.plan, results); err != nil {
			return err
		}
		if err := os.WriteFile(s.html, page.Bytes(), 0o666); err != nil {
			return err
		}
		s.Note("the page is in %s", s.html)
	}
	return results.failures()
}

// runScenarios runs each scenario of a file. One that fails has its error in the results, and the others still run.
func (s *simulation) runScenarios(ctx context.Context, f *rehearsalFile, m memoryLimit) (*rehearsalResults, error) {
	o := rehearsal.Options{Interrupt: func() error { return errors.Join(ctx.Err(), m.checkHeap()) }}
	flushLog := func() error { return nil }
	if s.log != "" {
		file, err := os.Create(s.log)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		log := bufio.NewWriter(file) // it keeps the first error of a write
		o.Log, flushLog = log, log.Flush
	}
	restore := m.apply()
	defer restore()
	results := &rehearsalResults{Plan: describeRehearsal(f.plan), Note: rehearsalCaveat}
	for i, scenario := range f.scenarios {
		s.Note("running %s (%d of %d)", scenario, i+1, len(f.scenarios))
		runtime.GC() // the previous scenario's disks must not count
		report, err := rehearsal.Run(f.plan, scenario, o)
		if err := errors.Join(flushLog(), ctx.Err()); err != nil {
			return nil, err
		}
		result := scenarioResult{Report: report}
		if err != nil {
			result.Error = err.Error()
		}
		results.Scenarios = append(results.Scenarios, result)
	}
	return results, nil
}

func (r *rehearsalResults) failures() (err error) {
	for _, s := range r.Scenarios {
		if s.Error != "" {
			err = errors.Join(err, fmt.Errorf("%s failed: %s", s.Scenario, s.Error))
		}
	}
	return err
}
