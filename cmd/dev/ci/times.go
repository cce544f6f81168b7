//go:build unix

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"

	"millrace/cmd/internal/gate"
)

const (
	timesPage   = "docs/internals/targets.md"
	timesHeader = "| section | runs in | wall time, s | CPU time, s |\n|---|---|---:|---:|\n"
	notMeasured = "not measured"
)

// cost is the time that something took, in seconds.
type cost struct {
	Wall float64 `json:"wall_seconds"`
	CPU  float64 `json:"cpu_seconds"`
}

func (c cost) String() string { return fmt.Sprintf("%.0f s, %.0f s of CPU", c.Wall, c.CPU) }

// record is the result of a section's last run.
type record struct {
	gate.Counts
	cost
	// Representative is true if the section passed, and did the work that it does in a gate.
	Representative bool `json:"representative"`
}

// readRecords returns the times of the sections whose last run was representative.
func readRecords(dir string, sections []section) (map[string]cost, error) {
	costs := map[string]cost{}
	for _, s := range sections {
		text, err := os.ReadFile(filepath.Join(dir, s.name+".json"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		var r record
		if err := json.Unmarshal(text, &r); err != nil {
			return nil, fmt.Errorf("the record of %s: %w", s.name, err)
		}
		if r.Representative {
			costs[s.name] = r.cost
		}
	}
	return costs, nil
}

// withTimes returns the page with a row for each section, and the times in those rows. A section without a measurement keeps the
// time that the page has for it.
func withTimes(page string, sections []section, measured map[string]cost) (string, map[string]cost, error) {
	before, rest, found := strings.Cut(page, timesHeader)
	if !found {
		return "", nil, fmt.Errorf("%s has no table that begins with\n%s", timesPage, timesHeader)
	}
	costs := map[string]cost{}
	for strings.HasPrefix(rest, "|") {
		var row string
		row, rest, _ = strings.Cut(rest, "\n")
		cells := strings.Split(row, "|")
		if len(cells) != 6 {
			return "", nil, fmt.Errorf("%s has the row %q, want four cells", timesPage, row)
		}
		var c cost
		if _, err := fmt.Sscan(cells[3]+cells[4], &c.Wall, &c.CPU); err == nil {
			costs[strings.Trim(cells[1], " `")] = c
		}
	}
	var table strings.Builder
	for _, s := range sections {
		if c, found := measured[s.name]; found {
			costs[s.name] = c
		}
		cells := notMeasured + " | " + notMeasured
		if c, found := costs[s.name]; found {
			cells = fmt.Sprint(math.Ceil(c.Wall), " | ", math.Ceil(c.CPU))
		}
		fmt.Fprintf(&table, "| `%s` | %s | %s |\n", s.name, s.schedule(), cells)
	}
	return before + timesHeader + table.String() + rest, costs, nil
}

// publishTimes writes the times of the records in dir to the page, and prints what each turn adds up to.
func publishTimes(dir, pagePath string, out io.Writer) error {
	sections := options{rotation: 1}.sections()
	measured, err := readRecords(dir, sections)
	if err != nil {
		return err
	}
	old, err := os.ReadFile(pagePath)
	if err != nil {
		return err
	}
	page, costs, err := withTimes(string(old), sections, measured)
	if err != nil {
		return err
	}
	// The page is written first, because a reader that closes the output, such as head, ends the process.
	if err := os.WriteFile(pagePath, []byte(page), 0o644); err != nil {
		return err
	}
	fmt.Fprintf(out, "%d of %d sections have a record in %s\n", len(measured), len(sections), dir)
	for turn := range rotation(turns) {
		printTurn(out, options{rotation: turn + 1}, costs)
	}
	return nil
}

// printTurn prints the two sums that limit a gate's speed: the wall time of its foreground lane, and the CPU time of all lanes.
func printTurn(out io.Writer, o options, costs map[string]cost) {
	var sum cost
	var missing []string
	for _, s := range o.sections() {
		if !o.includes(s) {
			continue
		}
		c, found := costs[s.name]
		if !found {
			missing = append(missing, s.name)
		}
		sum.CPU += c.CPU
		if s.lane != background {
			sum.Wall += c.Wall
		}
	}
	fmt.Fprintf(out, "turn %d: %.0f minutes in the foreground, %.0f minutes of CPU", o.rotation.turn(), sum.Wall/60, sum.CPU/60)
	if missing != nil {
		fmt.Fprintf(out, "; %s: %s", notMeasured, strings.Join(missing, " "))
	}
	fmt.Fprintln(out)
}
