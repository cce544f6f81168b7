package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/level"
	"millrace/node"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/shard"
	_ "millrace/node/tablefeature"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/wal"
)

// migrationWorld is the simulated brokers of an archive, and the operator who migrates them.
type migrationWorld struct {
	*archive
	world   *sim.World
	draws   *sim.Draws
	brokers []*simBroker
	// h and client belong to the operator.
	h      host.Host
	client *client.Client
	// raised is set once a broker's WAL was seen to have a catalog at level.Oldest.
	raised bool
}

// simBroker is one machine of a migrationWorld.
type simBroker struct {
	*sim.Node
	id    int32
	files map[string][]byte
	// ended is set when the current process has returned from node.Start, and err is that call's error.
	ended bool
	err   error
}

var peerSecret = []byte("the secret of the simulated cluster")

// inMigrationWorld loads an archive onto simulated disks, and runs the operator's script.
func inMigrationWorld(a *archive, seed uint64, script func(*migrationWorld) error) error {
	o := sim.Options{Limit: 30 * time.Minute}
	if *migrationLog {
		o.Log = os.Stderr
	}
	w := sim.New(seed, o)
	defer w.Close()
	x := &migrationWorld{archive: a, world: w, draws: w.Draws("migration")}
	var listeners []string
	for i, files := range a.disks {
		b := &simBroker{Node: w.AddNode(fmt.Sprint("n", i+1)), id: int32(i + 1), files: files}
		b.SetWALLayout(sim.WALLayout{OwnVolume: a.walApart})
		x.brokers, listeners = append(x.brokers, b), append(listeners, b.Name()+":9092")
	}
	w.AddNode("operator").Boot(func(h host.Host) {
		defer w.Stop()
		x.h = h
		x.client = client.New(h, client.Options{Name: "c", Brokers: listeners, Timeout: 5 * time.Second, Violated: w.Fail})
		defer x.client.Close()
		err := x.load()
		if err == nil {
			err = script(x)
		}
		if err != nil {
			w.Fail(err)
		}
	})
	return w.Run()
}

func (x *migrationWorld) load() error {
	for _, b := range x.brokers {
		b.run(func(h host.Host) error {
			for _, name := range slices.Sorted(maps.Keys(b.files)) {
				disk := h.Disk
				if strings.HasPrefix(name, host.WALName+"/") {
					disk = datadir.WALDisk(h)
				}
				if err := install(disk, name, b.files[name]); err != nil {
					return fmt.Errorf("load %s: %w", name, err)
				}
			}
			return nil
		})
		if err := x.awaitStart(b); err != nil {
			return err
		}
		b.Crash(sim.Kill)
	}
	return nil
}

// run boots the machine with a process whose result awaitStart returns.
func (b *simBroker) run(main func(host.Host) error) {
	b.ended, b.err = false, nil
	b.Boot(func(h host.Host) {
		b.err = main(h)
		b.ended = true
	})
}

// start boots a broker that supports feature levels up to knows, or all if that is 0.
func (x *migrationWorld) start(b *simBroker, migrate bool, knows level.Level) {
	c := node.Config{
		NodeID: b.id, Listen: b.Name() + ":9092", Properties: withoutExpiry, Migrate: migrate, Level: knows,
		WALFileBytes: 256 << 10, WALFirstBytes: 64 << 10,
	}
	if len(x.brokers) > 1 {
		c.Secret = peerSecret
		for _, other := range x.brokers {
			c.Peers = append(c.Peers, node.Peer{Node: other.id, Addr: other.Name() + ":9192"})
		}
	}
	b.run(func(h host.Host) error {
		h.Log = slog.New(slog.NewMultiHandler(h.Log.Handler(), leaderWatch{slog.DiscardHandler, x}))
		_, err := node.Start(h, c)
		return err
	})
}

// until waits for a condition, and reports whether it came in time.
func (x *migrationWorld) until(limit time.Duration, done func() bool) bool {
	deadline := x.h.Clock.Now().Add(limit)
	for !done() && x.h.Clock.Now() < deadline {
		x.h.Clock.Sleep(5 * time.Millisecond)
	}
	return done()
}

// awaitStart returns the first error of the brokers' starts.
func (x *migrationWorld) awaitStart(brokers ...*simBroker) error {
	for _, b := range brokers {
		if !x.until(2*time.Minute, func() bool { return b.ended }) {
			return fmt.Errorf("broker %d has not started after two minutes", b.id)
		}
		if b.err != nil {
			return fmt.Errorf("start broker %d: %w", b.id, b.err)
		}
	}
	return nil
}

// recordedLevel returns the level in the broker's meta file, or 0 for level 1.
func (b *simBroker) recordedLevel() level.Level {
	var meta struct{ Level level.Level }
	_ = json.Unmarshal(b.Contents(datadir.MetaName), &meta) // the next start reports a corrupt file
	return meta.Level
}

// unchanged fails unless the broker has exactly the files of the archive, besides the draft of a meta file.
func (b *simBroker) unchanged() error {
	for _, name := range slices.Concat(b.Files(), slices.Sorted(maps.Keys(b.files))) {
		old, existed := b.files[name]
		if name != datadir.MetaName+".new" && (!existed || !bytes.Equal(b.Contents(name), old)) {
			return fmt.Errorf("broker %d has changed the file %s, although it may yet return to the old release", b.id, name)
		}
	}
	return nil
}

// loggedLevel returns the level of the catalog in the broker's WAL, with the commands that may not be committed.
func (b *simBroker) loggedLevel() level.Level {
	var files [][]byte
	for _, name := range b.Files() {
		if base, ok := strings.CutPrefix(name, host.WALName+"/"); ok && wal.IsLogFile(base) {
			files = append(files, b.Contents(name))
		}
	}
	own := wal.Survey(files)[0]
	log, err := shard.ReadSurvivor(own)
	if err != nil {
		panic(err)
	}
	_, image, err := (&datadir.Stopped{Catalog: own}).Metadata(log.Commands)
	if err != nil {
		panic(err)
	}
	return image.Level()
}

// leaderWatch fails the run if a shard of partitions elects a leader before any catalog has been raised.
type leaderWatch struct {
	slog.Handler
	x *migrationWorld
}

func (leaderWatch) Enabled(context.Context, slog.Level) bool { return true }

func (w leaderWatch) Handle(_ context.Context, r slog.Record) error {
	x := w.x
	if x.raised || r.Message != "became shard leader" {
		return nil
	}
	for attr := range r.Attrs {
		if attr.Key != "shard" || attr.Value.Uint64() == 0 {
			continue
		}
		x.raised = slices.ContainsFunc(x.brokers, func(b *simBroker) bool { return b.loggedLevel() >= level.Oldest })
		if !x.raised {
			x.world.Fail(fmt.Errorf("shard %v has a leader, but the catalog is below level %d", attr.Value, level.Oldest))
		}
	}
	return nil
}
