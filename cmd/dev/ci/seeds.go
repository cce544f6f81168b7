//go:build unix

package main

import "fmt"

// seedStride separates the simulator seeds of consecutive base seeds.
const seedStride = 1_000_000

// Flags of millrace sim that both release and explore use.
const (
	beyond = "--beyond"
	atRest = "--tiering --tables --rest"
)

// seedRange hands out consecutive simulator seeds, so that no two steps run the same one.
type seedRange struct {
	first uint64
	jobs  int
}

func (o options) seedsFrom(base, offset uint64) *seedRange {
	return &seedRange{first: base*seedStride + offset, jobs: o.jobs}
}

// next runs the next count seeds with these flags of millrace sim.
func (r *seedRange) next(count int, flags string) step {
	from := r.first
	r.first += uint64(count)
	command := fmt.Sprintf("build/ci/millrace sim --json --jobs %d --seeds %d-%d %s", r.jobs, from, r.first-1, flags)
	return step{command: command, read: readSeeds}
}

// mixed runs about count seeds, a fifth of them twice, and some more with tiering and a mirror.
func (r *seedRange) mixed(count int) []step {
	fifth := (count + 4) / 5
	return []step{r.next(fifth, "--twice"), r.next(4*fifth, ""), r.next((count+19)/20, "--tiering --mirror")}
}

// large runs a few clusters of up to thirty brokers.
func (r *seedRange) large() []step {
	return []step{r.next(1, "--nodes 30 --scenario all"), r.next(4, "--nodes 7"), r.next(2, "--nodes 12 --racks 4")}
}

// simulation is a section of seeds. It has a binary of its own, because the sections beside it rebuild build/millrace.
func simulation(name string, seeds ...step) section {
	build := commands("go build -ldflags=-s -o build/ci/millrace ./cmd/millrace")
	return section{name: name, lane: background, steps: append(build, seeds...)}
}
