package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"millrace/cmd/internal/broker"
	"millrace/internal/base/level"
)

// mixed is a cluster whose brokers run one of two releases.
type mixed struct {
	cluster  *broker.Cluster
	old, new string
	bin      string // holds a link for each broker to what it runs
	// levels says that the new release has a later level than the old one: there is something to finish, and no way back then.
	levels bool
	// loads have written during the upgrade.
	loads []*load
}

// upgradeCluster is the whole way from the old release to the new one.
func upgradeCluster(ctx context.Context, r release, old, binary, dir string) error {
	binary, err := filepath.Abs(binary)
	if err != nil {
		return err
	}
	m := &mixed{old: old, new: binary, bin: filepath.Join(dir, "bin"), levels: r.level < level.Newest}
	if err := os.MkdirAll(m.bin, 0o755); err != nil {
		return err
	}
	for node := range 3 {
		if err := m.choose(node, old); err != nil {
			return err
		}
	}
	line := broker.MillraceClusterLine(filepath.Join(m.bin, "{node}")) + r.flags()
	if m.cluster, err = broker.ChooseCluster(ctx, line, dir, 3, nil); err != nil {
		return err
	}
	defer m.cluster.Kill()
	if err := m.cluster.Start(ctx); err != nil {
		return err
	}
	if err := settled(ctx, m.cluster.Brokers()); err != nil {
		return err
	}
	if err := fillAll(ctx, m.cluster.Brokers(), 3); err != nil {
		return err
	}
	want, err := read(ctx, m.cluster.Brokers())
	if err != nil {
		return err
	}
	load, err := startLoad(ctx, m.cluster.Brokers(), loadTopic, 6, *loadReplicas)
	if err != nil {
		return err
	}
	m.loads = append(m.loads, load)
	if err := errors.Join(m.rollDuringReassignments(ctx), load.stop()); err != nil {
		return err
	}
	if err := m.compare(ctx, want); err != nil {
		return err
	}
	if m.levels {
		err = m.refusesOld(ctx)
	} else if err = m.restart(ctx, 2, m.old); err == nil {
		fmt.Println("the old release accepts the directory, since the feature level is unchanged")
	}
	if err != nil {
		return err
	}
	return m.compare(ctx, want)
}

func (m *mixed) choose(node int, binary string) error {
	link := filepath.Join(m.bin, strconv.Itoa(node+1))
	if err := os.Remove(link); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.Symlink(binary, link)
}

// roll restarts the brokers one after the other: up, one back, up again; then it finishes.
func (m *mixed) roll(ctx context.Context) error {
	for _, step := range []struct {
		node   int
		binary string
		what   string
	}{
		{0, m.new, "new"}, {1, m.new, "new"}, {0, m.old, "old again"}, {2, m.new, "new"}, {0, m.new, "new"},
	} {
		began := time.Now()
		if m.levels && step.binary == m.new && step.node == 0 { // not yet, since this one is old
			if err := m.finish(ctx); err == nil {
				return errors.New("the upgrade could be finished with an old broker in the cluster")
			}
		}
		if err := m.restart(ctx, step.node, step.binary); err != nil {
			return fmt.Errorf("broker %d with the %s release: %w", step.node+1, step.what, err)
		}
		fmt.Printf("broker %d runs the %s release, %v\n", step.node+1, step.what, time.Since(began).Round(time.Millisecond))
	}
	if m.levels {
		if err := m.finish(ctx); err != nil {
			return err
		}
	}
	fmt.Println("the upgrade is finished")
	time.Sleep(time.Second) // of load at the new level
	return m.restart(ctx, 1, m.new)
}

// restart follows the rolling restart of the manual, with the commands of the new release.
func (m *mixed) restart(ctx context.Context, node int, binary string) error {
	canStop := []string{"broker", "can-stop", strconv.Itoa(node + 1)}
	if *loadReplicas < 2 {
		canStop = append(canStop, "--allow-downtime")
	}
	if err := m.await(ctx, canStop...); err != nil {
		return err
	}
	b := m.cluster.Nodes[node]
	if err := errors.Join(b.Stop(), m.choose(node, binary), b.Start(ctx)); err != nil {
		return err
	}
	if err := b.WaitReady(ctx); err != nil {
		return err
	}
	if err := m.await(ctx, "cluster", "health"); err != nil {
		return err
	}
	return settled(ctx, m.cluster.Brokers())
}

// cli runs a command of the new release on the cluster.
func (m *mixed) cli(ctx context.Context, args ...string) (string, error) {
	return run(ctx, "", m.new, append(args, "--brokers", strings.Join(m.cluster.Brokers(), ","))...)
}

// await runs a check of the new release until it passes.
func (m *mixed) await(ctx context.Context, check ...string) error {
	_, err := m.cli(ctx, append(check, "--wait", "--timeout", "5m")...)
	return err
}

// finish is what an operator types.
func (m *mixed) finish(ctx context.Context) error {
	_, err := m.cli(ctx, "cluster", "upgrade", "--finish")
	return err
}

// refusesOld starts the old release on a directory of the new level: it must say why it cannot, and change nothing.
func (m *mixed) refusesOld(ctx context.Context) error {
	b := m.cluster.Nodes[2]
	if err := errors.Join(b.Stop(), m.choose(2, m.old)); err != nil {
		return err
	}
	before, err := os.ReadFile(filepath.Join(b.Data, "meta"))
	if err != nil {
		return err
	}
	if err := b.Start(ctx); err != nil {
		return err
	}
	if err := b.Wait(30 * time.Second); err != nil {
		return fmt.Errorf("the old release opened a directory of the new feature level: %w", err)
	}
	if tail := b.LogTail(); !strings.Contains(tail, "use the release that wrote it, or a newer one") {
		return fmt.Errorf("the old release does not explain why it rejects the directory:\n%s", tail)
	}
	if after, err := os.ReadFile(filepath.Join(b.Data, "meta")); err != nil || string(after) != string(before) {
		return fmt.Errorf("the old release modified the directory: %w", err)
	}
	fmt.Println("the old release rejects the directory with an explanation")
	return m.startAgain(ctx, 2)
}

func (m *mixed) startAgain(ctx context.Context, node int) error {
	b := m.cluster.Nodes[node]
	if err := errors.Join(m.choose(node, m.new), b.Start(ctx)); err != nil {
		return err
	}
	if err := b.WaitReady(ctx); err != nil {
		return err
	}
	return settled(ctx, m.cluster.Brokers())
}

// compare looks for everything that was there before, and for what was acknowledged since.
func (m *mixed) compare(ctx context.Context, want *contents) error {
	now, err := read(ctx, m.cluster.Brokers())
	if err != nil {
		return err
	}
	list := want.differences(now)
	acknowledged := 0
	for _, l := range m.loads {
		written := now.Topics[l.topic]
		if written == nil {
			return fmt.Errorf("the workload's topic %s is missing", l.topic)
		}
		list = append(list, l.differences(written)...)
		acknowledged += len(l.acknowledged)
	}
	if len(list) > 0 {
		return fmt.Errorf("the contents changed:\n%s", strings.Join(list, "\n"))
	}
	fmt.Printf("%d records written before and %d during the upgrade are at their offsets, as are the configs and committed offsets\n", want.count(), acknowledged)
	return nil
}

func (c *contents) count() (n int) {
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			n += len(p.Records)
		}
	}
	return n
}
