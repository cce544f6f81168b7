package simcmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/system/textfile"
	"millrace/sim/story"
)

// mergeCommand returns `millrace sim merge`.
func mergeCommand(s *cli.Session) *cobra.Command {
	f := &simFlags{}
	c := &cobra.Command{
		Use:   "merge REPORT...",
		Short: "Combine the reports of a sharded campaign",
		Long: "Read the output of `millrace sim --shard I/N --json` for every I, and print the report that one run of the whole campaign " +
			"would print. The exit code is 1 if a seed failed or a planted bug was not found, and 2 if a shard is missing, repeated or " +
			"unreadable, or comes from another campaign or build.",
		Example:     "  millrace sim merge shard-*.json",
		Args:        cobra.MinimumNArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, files []string) error {
			reports, err := readShards(files)
			if err != nil {
				return &cli.Failure{Exit: cli.ExitUsage, Message: err.Error()}
			}
			if len(reports[0].Shard.Campaign.Mutants) > 0 {
				return (&simulation{s, f}).mergeMutants(reports)
			}
			if f.markdown != "" {
				return cli.Usage(c, errors.New("--markdown is for the reports of --mutants"))
			}
			return (&simulation{s, f}).mergeSeeds(reports)
		},
	}
	c.Flags().StringVar(&f.markdown, "markdown", "", "for reports of --mutants: also write the results to a file as a Markdown table")
	c.Flags().BoolVar(&f.counters, "counters", false, "for reports of --seeds: "+countersHelp)
	return c
}

// shardReport is what sim merge reads of a shard's JSON output.
type shardReport struct {
	file     string
	Shard    *shardHeader             `json:"shard"`
	Passed   uint64                   `json:"passed"`
	Failures map[uint64]string        `json:"failures"`
	Reports  map[uint64]*story.Report `json:"reports"`
	Mutants  []mutantResult           `json:"mutants"`
}

// readShards reads the reports of one campaign, one of each shard, and returns them in the order of the shards.
func readShards(files []string) ([]*shardReport, error) {
	var first *shardReport
	var reports []*shardReport
	for _, file := range files {
		r, err := readShard(file)
		if err != nil {
			return nil, err
		}
		if first == nil {
			first, reports = r, make([]*shardReport, r.Shard.Count)
		}
		switch a, b := first.Shard, r.Shard; {
		case a.Build != b.Build:
			return nil, fmt.Errorf("different builds: %s is from %s; %s is from %s", first.file, a.Build, file, b.Build)
		case a.Campaign.String() != b.Campaign.String():
			return nil, fmt.Errorf("different campaigns: %s ran %s; %s ran %s", first.file, a.Campaign, file, b.Campaign)
		case a.Count != b.Count:
			return nil, fmt.Errorf("different numbers of shards: %s is shard %s; %s is shard %s", first.file, a.shard, file, b.shard)
		case reports[b.Index-1] != nil:
			return nil, fmt.Errorf("shard %s is repeated: in %s and in %s", b.shard, reports[b.Index-1].file, file)
		}
		reports[r.Shard.Index-1] = r
	}
	var missing []string
	for i, r := range reports {
		if r == nil {
			missing = append(missing, fmt.Sprint(i+1))
		}
	}
	if n := len(missing); n > 0 {
		const shown = 20
		if n > shown {
			missing = append(missing[:shown], "...")
		}
		return nil, fmt.Errorf("missing %d of %d shards: %s", n, len(reports), strings.Join(missing, ", "))
	}
	return reports, nil
}

func readShard(file string) (*shardReport, error) {
	text, err := textfile.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, fmt.Errorf("%s is empty: its shard did not finish", file)
	}
	r := &shardReport{file: file}
	const want = "the standard output of millrace sim --shard I/N --json"
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("%s is not %s: %w", file, want, err)
	}
	if r.Shard == nil || !r.Shard.valid() {
		return nil, fmt.Errorf("%s is not %s: it names no shard", file, want)
	}
	if !r.complete() {
		return nil, fmt.Errorf("%s does not have exactly the results of shard %s of %s", file, r.Shard.shard, r.Shard.Campaign)
	}
	return r, nil
}

// complete reports whether there is a result for each of the shard's seeds or planted bugs, and for nothing else.
func (r *shardReport) complete() bool {
	h, c := r.Shard, r.Shard.Campaign
	if len(c.Mutants) == 0 {
		for seed := range r.Failures {
			if seed < c.From || seed > c.To || !h.has(seed-c.From) {
				return false
			}
		}
		return h.Summary != nil && r.Passed+uint64(len(r.Failures)) == h.size(c.From, c.To)
	}
	var names []string
	for i, name := range c.Mutants {
		if h.has(uint64(i)) {
			names = append(names, name)
		}
	}
	return slices.EqualFunc(r.Mutants, names, func(m mutantResult, name string) bool { return m.Name == name && len(m.How) > 0 })
}

// mergeSeeds prints the report of all seeds. Shards run side by side, so the elapsed time is that of the slowest.
func (s *simulation) mergeSeeds(reports []*shardReport) error {
	c := reports[0].Shard.Campaign
	s.generator, s.mutant, s.twice = c.generator(), c.Mutant, c.Twice
	all := seedResults{failed: make(map[uint64]string), reports: make(map[uint64]*story.Report), total: newSummary()}
	for _, r := range reports {
		all.seeds += int(r.Passed) + len(r.Failures)
		all.elapsed = max(all.elapsed, r.Shard.Elapsed)
		all.total.merge(r.Shard.Summary)
		maps.Copy(all.failed, r.Failures)
		maps.Copy(all.reports, r.Reports)
	}
	for _, seed := range slices.Sorted(maps.Keys(all.failed)) {
		s.printFailure(seed, all.failed[seed], all.reports[seed])
	}
	return s.reportSeeds(all, nil)
}

// mergeMutants prints the report of all planted bugs, in the campaign's order.
func (s *simulation) mergeMutants(reports []*shardReport) error {
	c := reports[0].Shard.Campaign
	s.limit = c.Limit
	results := make([]mutantResult, len(c.Mutants))
	for i := range results {
		results[i] = reports[i%len(reports)].Mutants[i/len(reports)]
		s.printMutant(results[i])
	}
	return s.reportMutants(results, nil)
}
