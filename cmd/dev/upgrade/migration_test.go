package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/offline"
	"millrace/sim"
	"millrace/wal"
)

var (
	migrationSeeds = flag.Uint64("migration-seeds", 1, "the number of seeds with which TestMigration runs each archive")
	migrationLog   = flag.Bool("migration-log", false, "print the logs of the simulated brokers")
)

// TestMigration migrates each archive in the simulator, with power cuts. Its invariants are:
//
//   - A start without the flag is refused, and a minority with the flag waits. Neither changes a file.
//   - After every power cut, a directory is unchanged or its meta file has level.Oldest. It then needs no flag.
//   - No shard of partitions elects a leader before the catalog is raised (leaderWatch).
//   - A broker that comes late migrates alone, also beside brokers of the last release.
//   - All records, configs and committed offsets are as the old release had them, and new records survive a power cut.
func TestMigration(t *testing.T) {
	interrupted := 0
	for i, name := range archiveNames() {
		t.Run(name, func(t *testing.T) {
			a := mustReadArchive(t, name)
			for n := range *migrationSeeds {
				seed := n*100 + uint64(i)
				cuts, err := runMigration(a, seed)
				if err != nil {
					t.Errorf("seed %d: %v", seed, err)
				}
				interrupted += cuts
			}
		})
	}
	t.Logf("%d power cuts fell between a meta file and the raise of its catalog", interrupted)
	if interrupted == 0 {
		t.Error("got no power cut between a meta file and the raise of its catalog, want some")
	}
}

// A broker can stop after its catalog has the raise of `cluster upgrade --finish`, and before its meta file has. It then
// needs no other broker to raise that.
func TestMigrationFollowsOwnCatalog(t *testing.T) {
	a := mustReadArchive(t, "three-level-13")
	files := a.disks[0]
	files[datadir.MetaName] = bytes.Replace(files[datadir.MetaName], []byte(`"level": 13`), []byte(`"level": 12`), 1)
	err := inMigrationWorld(a, 1, func(x *migrationWorld) error {
		b := x.brokers[0]
		before := b.recordedLevel()
		x.start(b, true, 0)
		x.h.Clock.Sleep(time.Second)
		if after := b.recordedLevel(); before != level.Twelve || after != level.Thirteen {
			return fmt.Errorf("got level %d before the start and %d after it, want 12 and 13", before, after)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// If the other voters are lost once a broker has raised its meta file, no other release opens its directory. The
// recovery of the metadata then finishes the migration.
func TestRecoveryFinishesAnInterruptedMigration(t *testing.T) {
	for _, name := range []string{"three-level-11", "three-level-12"} {
		a := mustReadArchive(t, name)
		files := a.disks[0]
		raised := fmt.Appendf(nil, `"level": %d`, level.Oldest)
		files[datadir.MetaName] = metaLevel.ReplaceAll(files[datadir.MetaName], raised)
		err := inMigrationWorld(a, 1, func(x *migrationWorld) error {
			b := x.brokers[0]
			b.run(func(h host.Host) error {
				_, err := offline.RecoverCatalog(h, wal.Options{FileSize: 256 << 10, FirstFileSize: 64 << 10}, true)
				return err
			})
			if err := x.awaitStart(b); err != nil {
				return err
			}
			b.Crash(sim.Power)
			if got := b.loggedLevel(); got != level.Oldest {
				return fmt.Errorf("got a recovered catalog at level %d, want %d", got, level.Oldest)
			}
			x.start(b, false, 0)
			return x.awaitStart(b)
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

var metaLevel = regexp.MustCompile(`"level": \d+`)

func mustReadArchive(t *testing.T, name string) *archive {
	t.Helper()
	a, err := readArchive(name)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// runMigration runs one seed. interrupted counts the power cuts that left a meta file ahead of its catalog.
func runMigration(a *archive, seed uint64) (interrupted int, err error) {
	own := *a // the run adds a topic to the expected contents
	own.want = &contents{Topics: map[string]*topic{}, Groups: a.want.Groups}
	maps.Copy(own.want.Topics, a.want.Topics)
	err = inMigrationWorld(&own, seed, func(x *migrationWorld) error {
		if err := x.refusesAndWaits(); err != nil {
			return err
		}
		first, late := x.brokers, (*simBroker)(nil)
		if len(first) > 1 && x.draws.Chance(0.5) {
			late = sim.Pick(x.draws, x.brokers...)
			first = slices.DeleteFunc(slices.Clone(first), func(b *simBroker) bool { return b == late })
		}
		if interrupted, err = x.cutPower(first); err != nil {
			return err
		}
		if err := x.complete(first, late); err != nil {
			return err
		}
		return x.verify()
	})
	return interrupted, err
}

// refusesAndWaits starts a broker without the flag and then, if it is a minority, with the flag.
func (x *migrationWorld) refusesAndWaits() error {
	b := sim.Pick(x.draws, x.brokers...)
	x.start(b, false, 0)
	if err := x.awaitStart(b); !errors.Is(err, datadir.ErrOldLevel) {
		return fmt.Errorf("without the flag: got %v, want %v", err, datadir.ErrOldLevel)
	}
	b.Crash(sim.Kill)
	if len(x.brokers) > 1 {
		x.start(b, true, 0)
		if x.until(15*time.Second, func() bool { return b.ended }) {
			return fmt.Errorf("broker %d alone: got the end of its start, with %v, want a wait", b.id, b.err)
		}
		b.Crash(sim.Kill)
	}
	return b.unchanged()
}

// resume starts a broker. Once its meta file is raised, the operator may have removed the flag.
func (x *migrationWorld) resume(b *simBroker) {
	x.start(b, b.recordedLevel() < level.Oldest || x.draws.Chance(0.5), 0)
}

// cutPower starts the brokers several times. Each time one loses its power at a disk operation or a message, and
// the others may lose theirs with it.
func (x *migrationWorld) cutPower(brokers []*simBroker) (interrupted int, _ error) {
	for range x.draws.Between(2, 5) {
		for _, b := range brokers {
			if !b.Running() {
				x.resume(b)
			}
		}
		victim := sim.Pick(x.draws, brokers...)
		point := sim.Pick(x.draws, sim.PointWrite, sim.PointSync, sim.PointSynced, sim.PointName, sim.PointSend)
		victim.Arm(sim.CrashPoint{Point: point, Count: uint64(x.draws.Skewed(1, 30)), How: sim.Power})
		x.until(3*time.Second, func() bool { return !victim.Running() })
		all := x.draws.Chance(0.5)
		for _, b := range brokers {
			if b != victim && !all {
				continue
			}
			if b.err != nil {
				return interrupted, fmt.Errorf("start broker %d: %w", b.id, b.err)
			}
			b.Crash(sim.Power)
			if b.recordedLevel() < level.Oldest {
				if err := b.unchanged(); err != nil {
					return interrupted, err
				}
			} else if b.loggedLevel() < level.Oldest {
				interrupted++
			}
		}
	}
	return interrupted, nil
}

// complete lets the first brokers finish the migration, and then starts the late one, which may be nil.
func (x *migrationWorld) complete(first []*simBroker, late *simBroker) error {
	for _, b := range first {
		if !b.Running() {
			x.resume(b)
		}
	}
	if late == nil {
		return x.awaitStart(first...)
	}
	// Two voters wait for the third if a crash has torn the last write of one (decision 100).
	haveQuorum := func() bool {
		return x.until(20*time.Second, func() bool {
			return !slices.ContainsFunc(first, func(b *simBroker) bool { return !b.ended })
		})
	}
	restart := func(knows level.Level) {
		for _, b := range first {
			b.Crash(sim.Kill)
			x.start(b, false, knows)
		}
	}
	if haveQuorum() && x.draws.Chance(0.5) {
		restart(level.Oldest)
		if !haveQuorum() { // the last release then cannot tell the level, and the manual says to replace it
			restart(0)
		}
	}
	x.start(late, true, 0)
	return x.awaitStart(x.brokers...)
}

// verify compares the contents, before and after a write and a power cut of all brokers.
func (x *migrationWorld) verify() error {
	if err := x.compare(); err != nil {
		return fmt.Errorf("after the migration: %w", err)
	}
	if err := x.writeNewTopic(); err != nil {
		return err
	}
	for _, b := range x.brokers {
		b.Crash(sim.Power)
	}
	for _, b := range x.brokers {
		x.start(b, false, 0)
	}
	if err := x.awaitStart(x.brokers...); err != nil {
		return err
	}
	if err := x.compare(); err != nil {
		return fmt.Errorf("after the last power cut: %w", err)
	}
	return nil
}
