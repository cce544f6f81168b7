package simcmd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"millrace/internal/base/release"
)

// maxShards bounds N of --shard I/N.
const maxShards = 10_000

// shard is one part of a campaign: every Count-th seed or planted bug, beginning with the Index-th. Index counts from 1.
type shard struct {
	Index int `json:"index"`
	Count int `json:"count"`
}

// whole is the only shard of a campaign that is not divided.
var whole = shard{1, 1}

func (p shard) String() string { return fmt.Sprintf("%d/%d", p.Index, p.Count) }

func (p shard) valid() bool { return 1 <= p.Index && p.Index <= p.Count && p.Count <= maxShards }

// has reports whether the campaign's item at a position, counted from 0, belongs to the shard.
func (p shard) has(position uint64) bool { return position%uint64(p.Count) == uint64(p.Index-1) }

// size is the number of the shard's seeds in an inclusive range.
func (p shard) size(from, to uint64) uint64 {
	skipped := uint64(p.Index - 1)
	if to < from || to-from < skipped {
		return 0
	}
	return (to-from-skipped)/uint64(p.Count) + 1
}

// setShard parses --shard, and refuses it where the parts would not add up to one campaign. given reports whether a flag is set.
func (f *simFlags) setShard(given func(flag string) bool) error {
	f.shard = whole
	if !given("shard") {
		return nil
	}
	a, b, _ := strings.Cut(f.shardText, "/")
	index, err1 := strconv.Atoi(a)
	count, err2 := strconv.Atoi(b)
	if f.shard = (shard{index, count}); err1 != nil || err2 != nil || !f.shard.valid() {
		return fmt.Errorf("--shard %q: expected I/N, such as 2/4, with I from 1 to N and N at most %d", f.shardText, maxShards)
	}
	for _, flag := range []string{"plan", "print-plan", "shrink", "trace", "trace-from", "log", "history"} {
		if given(flag) {
			return fmt.Errorf("--shard cannot be used with --%s, which is for a single run", flag)
		}
	}
	switch {
	case f.mutants == (f.seeds != ""):
		return errors.New("--shard needs either --seeds or --mutants")
	case f.mutants && f.twice:
		return errors.New("--twice applies to --seeds, not to --mutants")
	case f.markdown != "":
		return errors.New("--markdown needs the results of all shards: pass it to sim merge")
	case f.mutants && f.some > 0 && !given("seed"):
		return errors.New("--shard with --some needs --seed, so that all shards divide the same sample")
	}
	return nil
}

// campaign is the work that shards divide: the seeds From to To, or else the planted bugs in Mutants.
type campaign struct {
	From         uint64   `json:"from,omitempty"`
	To           uint64   `json:"to,omitempty"`
	Mutants      []string `json:"mutants,omitempty"`
	Starts       int      `json:"starts,omitempty"`
	Limit        int      `json:"limit,omitempty"`
	Nodes        int      `json:"nodes,omitempty"`
	Racks        int      `json:"racks,omitempty"`
	Scenarios    []string `json:"scenarios,omitempty"`
	Beyond       bool     `json:"beyond,omitempty"`
	Transactions bool     `json:"transactions,omitempty"`
	Moves        bool     `json:"moves,omitempty"`
	Queues       bool     `json:"queues,omitempty"`
	Tables       bool     `json:"tables,omitempty"`
	Routes       bool     `json:"routes,omitempty"`
	Rest         bool     `json:"rest,omitempty"`
	Tiering      bool     `json:"tiering,omitempty"`
	Mirror       bool     `json:"mirror,omitempty"`
	Twice        bool     `json:"twice,omitempty"`
	Mutant       string   `json:"mutant,omitempty"`
}

func (c campaign) generator() generator {
	return generator{nodes: c.Nodes, racks: c.Racks, scenarios: c.Scenarios,
		beyond: c.Beyond, transactions: c.Transactions, moves: c.Moves, queues: c.Queues, tiering: c.Tiering, mirror: c.Mirror,
		tables: c.Tables, rest: c.Rest, routes: c.Routes}
}

// String returns the campaign's flags. Campaigns differ if and only if their strings do.
func (c campaign) String() string {
	text := fmt.Sprintf("--seeds %d-%d", c.From, c.To)
	if len(c.Mutants) > 0 {
		names := sha256.Sum256([]byte(strings.Join(c.Mutants, " ")))
		text = fmt.Sprintf("--mutants (%d bugs, list %x) --starts %d --limit %d", len(c.Mutants), names[:6], c.Starts, c.Limit)
	}
	if c.Twice {
		text += " --twice"
	}
	if c.Mutant != "" {
		text += " --mutant " + c.Mutant
	}
	return text + c.generator().suffix()
}

// shardHeader is what a shard adds to its JSON report for sim merge.
type shardHeader struct {
	shard
	Build    string   `json:"build"`
	Campaign campaign `json:"campaign"`
	// Summary and Elapsed are set for seeds.
	Summary *summary      `json:"summary,omitempty"`
	Elapsed time.Duration `json:"elapsed_ns,omitempty"`
}

// shardHeader completes c from the flags and returns the header of this run; nil if it prints no shard report.
func (s *simulation) shardHeader(c campaign) (*shardHeader, error) {
	if s.shardText == "" || !s.JSON {
		return nil, nil
	}
	c.Nodes, c.Beyond, c.Transactions, c.Moves, c.Queues, c.Twice, c.Mutant = s.nodes, s.beyond, s.transactions, s.moves, s.queues, s.twice, s.mutant
	c.Tiering, c.Mirror, c.Racks, c.Scenarios = s.tiering, s.mirror, s.racks, s.scenarios
	c.Tables, c.Rest, c.Routes = s.tables, s.rest, s.routes
	build, err := buildName(release.ReadBuild())
	if err != nil {
		return nil, fmt.Errorf("identifying this build: %w", err)
	}
	return &shardHeader{shard: s.shard, Build: build, Campaign: c}, nil
}

// buildName identifies the code that ran: by its commit, or by the executable's checksum if no commit describes it.
func buildName(b release.Build) (string, error) {
	if b.Commit != "unknown" && !b.Modified {
		return fmt.Sprintf("%s, commit %s, %s", b.Version, b.Commit, b.Go), nil
	}
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	file, err := os.Open(self)
	if err != nil {
		return "", err
	}
	defer file.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, file); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s, executable sha256:%x", b.Version, sum.Sum(nil)), nil
}
