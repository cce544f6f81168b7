package main

import (
	"fmt"
	"slices"
	"strings"
)

// section is a named list of steps that run in order.
type section struct {
	name  string
	steps []step
	// background sections use all the CPU that they get and depend on no real time. They run at a low priority, beside the other
	// sections from the first of them on.
	background bool
	// turn, from 1 to turns, limits a slow section to the gates of every fourth base seed. Explore, or naming it, always runs it.
	turn uint64
}

const turns = 4

// options are everything that decides which cases run.
type options struct {
	explore      bool
	seed         uint64
	seeds, limit int
	jobs         int
}

// seedStride separates the simulator seeds of consecutive base seeds.
const seedStride = 1_000_000

// The gate runs one of these entries under the race detector, and searches for the planted bugs of one. Their tests run mostly in
// the simulator, one task at a time, or in child processes. The section "test" runs them all.
var (
	slowRace    = []string{"node", "node/shard", "node/store", "partition", "sim/trial", "wal cmd/millrace"}
	slowMutants = []string{"node/shard", "node/store", "node"}
)

// except is the make argument that leaves out all of the packages but the one whose turn it is in the nth run of a section.
func (o options) except(packages []string, n uint64) string {
	if o.explore {
		return ""
	}
	turn := int(n % uint64(len(packages)))
	return " EXCEPT='" + strings.Join(slices.Delete(slices.Clone(packages), turn, turn+1), " ") + "'"
}

// sections lists what runs, cheapest first.
func (o options) sections() []section {
	static := []section{
		{name: "lint", steps: commands("make lint")},
		{name: "install", steps: commands(".ci/install")},
		{name: "generated", steps: commands("make generate", "git diff --exit-code -- '*.gen.go'")},
	}
	list := []section{
		{name: "scripts", steps: commands(".ci/lint-scripts")},
		{name: "package", steps: commands("make reproducible")},
		{name: "importing", turn: 1, steps: commands(".ci/importing")},
		{name: "test", steps: []step{{command: "make -s test TESTFLAGS='-json -count=1 -timeout 25m'", read: readTests}}},
		{name: "dist", turn: 2, steps: commands("make cross dist", ".ci/packages/try")},
		{name: "race", turn: 3, steps: []step{{command: "make -s race TESTFLAGS='-json -count=1 -short -timeout 25m'" + o.except(slowRace, o.seed/turns), read: readTests}}},
	}
	if o.explore {
		list = append(list, section{name: "fuzz", steps: commands("make fuzz FUZZCOUNT=40000x")},
			section{name: "seaweedfs", steps: commands(`make compat COMPAT='--table= --clients "tiered storage" --object-store seaweedfs'`)},
			section{name: "chaos", steps: commands(fmt.Sprintf("make chaos MINUTES=2 SEED=%d", o.seed))})
	}
	return slices.Concat(static, o.simulated(), list, o.processes())
}

// simulated are the sections of the simulator. They have binaries of their own, because the others rebuild build/millrace.
func (o options) simulated() []section {
	const build = "CGO_ENABLED=0 go build -trimpath -o build/ci/millrace ./cmd/millrace"
	first := o.seed * seedStride
	seeds := func(count int, flags string) step {
		from := first
		first += uint64(count)
		return step{command: fmt.Sprintf("build/ci/millrace sim --json --jobs %d --seeds %d-%d %s", o.jobs, from, first-1, flags), read: readSeeds}
	}
	fifth, tenth := (o.seeds+4)/5, (o.seeds+9)/10
	some := fmt.Sprintf("--some 10 --seed %d", o.seed)
	if o.explore {
		some = ""
	}
	return []section{
		{name: "seeds", background: true, steps: []step{{command: build}, seeds(fifth, "--twice"), seeds(4*fifth, ""), seeds((tenth+1)/2, "--tiering --mirror")}},
		{name: "beyond", background: true, steps: []step{{command: build}, seeds(tenth, "--beyond")}},
		{name: "mutants", background: true, steps: []step{
			{command: "make build/millrace-mutants"},
			{command: fmt.Sprintf("build/millrace-mutants sim --mutants --json --limit %d --jobs %d %s", o.limit, o.jobs, some), read: readMutants},
			{command: "make -s package-mutants TESTFLAGS='-json -timeout 30m'" + o.except(slowMutants, o.seed), read: readTests},
		}},
	}
}

// processes are the sections with real brokers and clients.
func (o options) processes() []section {
	upgrade, compat := fmt.Sprintf("--seed %d", o.seed), fmt.Sprintf("--ways chance --seed %d --rotate", o.seed)
	examples := fmt.Sprintf("--sample %d", o.seed)
	if o.explore {
		upgrade, compat, examples = "", "", fmt.Sprintf("--first %d --seeds 3", o.seed)
	}
	return []section{
		{name: "chart", turn: 1, steps: commands("make chart")},
		{name: "console", steps: []step{{command: "make -s console TESTFLAGS=-json", read: readTests}}},
		{name: "testing", steps: []step{{command: "go test -C .ci/tools -json -count=1 ./cluster", read: readTests},
			{command: "make fixtures"}, {command: "make examples EXAMPLES='" + examples + "'"}}},
		{name: "durability", steps: commands("make durability")},
		{name: "upgrade", turn: 4, steps: commands("make upgrade UPGRADE='" + upgrade + "'")},
		{name: "oracle", steps: []step{{command: "make oracle ORACLE=--table="}, {command: "make avro-oracle"},
			{command: "go test -json -count=1 -run TestRefusalsOfARealBroker ./partition/batch", read: readTests, kafka: true}}},
		{name: "clients", turn: 1, steps: commands("make demo DEMO='--lines 200000 --kills 20'", "make demo-cluster DEMO='--lines 60000 --kills 3'")},
		{name: "compat", steps: commands("make compat COMPAT='--table= "+compat+"'", "make answers")},
	}
}

func commands(lines ...string) (steps []step) {
	for _, line := range lines {
		steps = append(steps, step{command: line})
	}
	return steps
}

// choose returns the named sections in their usual order. Without names it returns all whose turn it is.
func (o options) choose(names []string) ([]section, error) {
	all := o.sections()
	if len(names) == 0 {
		return slices.DeleteFunc(all, func(s section) bool { return !o.explore && s.turn != 0 && s.turn != 1+o.seed%turns }), nil
	}
	for _, name := range names {
		if !slices.ContainsFunc(all, func(s section) bool { return s.name == name }) {
			return nil, fmt.Errorf("there is no section %q", name)
		}
	}
	return slices.DeleteFunc(all, func(s section) bool { return !slices.Contains(names, s.name) }), nil
}
