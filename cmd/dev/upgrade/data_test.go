package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/children"
	"millrace/internal/base/level"
	"millrace/net/ports"
	"millrace/node"
	"millrace/node/host/machine"
)

func TestMain(m *testing.M) {
	children.RaiseParallel()
	m.Run()
}

// opened is this build on data directories 1, 2, ... below dir.
type opened struct {
	dir       string
	listen    []string
	peers     []node.Peer
	brokers   []*node.Broker
	processes []func()
	migrate   bool
}

func newOpened(t *testing.T, dir string, nodes int) *opened {
	t.Helper()
	addresses, err := ports.Addresses(2 * nodes)
	if err != nil {
		t.Fatal(err)
	}
	o := &opened{dir: dir, listen: addresses[nodes:], brokers: make([]*node.Broker, nodes), processes: make([]func(), nodes)}
	if nodes > 1 {
		for i, a := range addresses[:nodes] {
			o.peers = append(o.peers, node.Peer{Node: int32(i + 1), Addr: a})
		}
	}
	return o
}

// start opens all directories at once, and waits until everything is in sync.
func (o *opened) start(t *testing.T) {
	t.Helper()
	errs := make([]error, len(o.brokers))
	var wait sync.WaitGroup
	for i := range o.brokers {
		wait.Go(func() { errs[i] = o.open(t, i) })
	}
	wait.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	if err := settled(t.Context(), o.listen); err != nil {
		t.Fatal(err)
	}
}

// withoutExpiry has the configs under which the test data does not age. Some of its topics have the default retention.
var withoutExpiry = map[string]string{
	"log.retention.ms": "-1", "offsets.retention.minutes": "2147483647", "producer.id.expiration.ms": "2147483647",
}

func (o *opened) open(t *testing.T, i int) error {
	h, wait, err := machine.New(machine.Options{
		Dir: filepath.Join(o.dir, strconv.Itoa(i+1)), Log: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError})),
	})
	if err != nil {
		return err
	}
	o.processes[i] = wait
	o.brokers[i], err = node.Start(h, node.Config{
		NodeID: int32(i + 1), Listen: o.listen[i], Peers: o.peers, Properties: withoutExpiry, Migrate: o.migrate,
	})
	return err
}

func (o *opened) stop(t *testing.T) {
	t.Helper()
	for i, b := range o.brokers {
		if err := b.Close(); err != nil {
			t.Errorf("stop broker %d: %v", i+1, err)
		}
		o.processes[i]()
	}
}

// errUnlisted is temporary if the group's coordinator moves between the ListGroups requests to two brokers.
var errUnlisted = errors.New("no broker lists it")

// readAll is read, and fails if a group of want is missing.
func (o *opened) readAll(ctx context.Context, want *contents) (*contents, error) {
	got, err := read(ctx, o.listen)
	if err != nil {
		return nil, err
	}
	for name := range want.Groups {
		if got.Groups[name] == nil {
			return nil, fmt.Errorf("group %s: %w", name, errUnlisted)
		}
	}
	return got, nil
}

// mustRead returns what clients see. Leaders move while the test data's corrupt segments are repaired, so it retries what a
// client would.
func (o *opened) mustRead(t *testing.T, when string, want *contents) *contents {
	t.Helper()
	got, err := o.readAll(t.Context(), want)
	for began := time.Now(); time.Since(began) < hang && (kerr.IsRetriable(err) || errors.Is(err, errUnlisted)); {
		t.Logf("%s: retrying: %v", when, err)
		time.Sleep(100 * time.Millisecond)
		got, err = o.readAll(t.Context(), want)
	}
	if err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	return got
}

// expect compares what clients see with what there was. A wrong record or offset fails at once.
func (o *opened) expect(t *testing.T, when string, want *contents) {
	t.Helper()
	if list := want.differences(o.mustRead(t, when, want)); len(list) > 0 {
		t.Fatalf("%s:\n%s", when, strings.Join(list, "\n"))
	}
}

func (o *opened) finish(ctx context.Context) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(o.listen...))
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = kadm.NewClient(client).UpdateFeatures(ctx, false, kadm.FeatureUpdate{
		Feature: level.Feature, MaxVersionLevel: int16(level.Newest), UpgradeType: 1,
	})
	return err
}

// TestOldData migrates what each old release was killed on, finishes the upgrade, and opens it again.
func TestOldData(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		for name, nodes := range clusters {
			name = r.dataOf(name)
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				openOld(t, r, name, nodes)
			})
		}
	}
}

func openOld(t *testing.T, r release, name string, nodes int) {
	var want contents
	b, err := os.ReadFile(filepath.Join("testdata", name+".json"))
	if err == nil {
		err = json.Unmarshal(b, &want)
	}
	dir := t.TempDir()
	if err = errors.Join(err, unpack(filepath.Join("testdata", name+".tar.gz"), dir)); err != nil {
		t.Fatal(err)
	}
	o := newOpened(t, dir, nodes)
	o.migrate = true
	o.start(t)
	o.expect(t, "after the migration", &want)
	for i := range nodes {
		if err := expectMeta(dir, i+1, fmt.Sprintf(`"level": %d`, max(r.level, level.Oldest))); err != nil {
			t.Error(err)
		}
	}
	if err := o.finish(t.Context()); err != nil {
		t.Fatal(err)
	}
	o.expect(t, "after the finish", &want)
	o.stop(t)
	o.migrate = false
	o.start(t)
	o.expect(t, "opened again", &want)
	o.stop(t)
	for i := range nodes {
		if err := expectMeta(dir, i+1, fmt.Sprintf(`"level": %d`, level.Newest)); err != nil {
			t.Error(err)
		}
	}
}

func expectMeta(dir string, node int, text string) error {
	b, err := os.ReadFile(filepath.Join(dir, strconv.Itoa(node), "meta"))
	if err == nil && !strings.Contains(string(b), text) {
		err = fmt.Errorf("no %s in the identity of node %d:\n%s", text, node, b)
	}
	return err
}
