//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/clientconfig"
	"millrace/internal/system/ctxtime"
)

// instance is one life of a service that writes and reads rolledTopic. Its output has these lines:
//
//	acked WRITER:NUMBER PARTITION/OFFSET    a WRITER that begins with "plain-" is not idempotent
//	read GROUP PARTITION/OFFSET
//	failed ERROR
type instance struct {
	name, out string
	at        *place
	// stop ends it in order, so that it flushes and commits.
	stop func() error
}

// lines returns the complete lines of one kind, without their first word.
func (i *instance) lines(kind string) (all []string) {
	text, _ := os.ReadFile(i.out)
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, kind+" "); ok && strings.HasSuffix(rest, "\n") {
			all = append(all, strings.TrimSpace(rest))
		}
	}
	return all
}

// awaitWrites waits until the instance has had further writes acknowledged.
func (i *instance) awaitWrites(ctx context.Context) error {
	want := len(i.lines("acked")) + 20
	err := until(ctx, i.name+" writes", func() (bool, error) {
		return len(i.lines("acked")) >= want || i.failure() != nil, nil
	})
	return cmp.Or(i.failure(), err)
}

func (i *instance) failure() error {
	if failures := i.lines("failed"); len(failures) > 0 {
		return fmt.Errorf("%s has %d errors, want none: %s", i.name, len(failures), failures[0])
	}
	return nil
}

// startInstance starts an instance that authenticates as the user shop.
func (x *rollingMigration) startInstance(library string, at *place) (*instance, error) {
	i := &instance{name: fmt.Sprint(library, "-", len(x.lives)), at: at}
	x.lives = append(x.lives, i)
	var addresses []string
	for _, b := range at.cluster.Nodes {
		addresses = append(addresses, b.Secure)
	}
	brokers, properties := strings.Join(addresses, ","), filepath.Join(x.dir, "shop.properties")
	switch library {
	case "java":
		args := append([]string{brokers, properties, rolledTopic, i.name}, x.protocols()...)
		return i, x.startProcess(i, x.java.command(context.Background(), "Instance", args...))
	case "librdkafka":
		login := &access{mechanism: "SCRAM-SHA-512", user: "shop", password: "change-me", dir: x.dir}
		args := append([]string{brokers, rolledTopic, i.name}, login.arguments()...)
		args = slices.DeleteFunc(args, func(arg string) bool { return arg == "-X" })
		return i, x.startProcess(i, x.python(context.Background(), args...))
	}
	return i, x.startFranz(i, addresses, properties)
}

func (x *rollingMigration) startProcess(i *instance, cmd *exec.Cmd) error {
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	a, err := x.launch(i.name, cmd)
	if err != nil {
		return err
	}
	i.out = a.out
	i.stop = func() error {
		defer time.AfterFunc(waitTime, func() { _ = cmd.Process.Kill() }).Stop()
		return errors.Join(input.Close(), cmd.Wait())
	}
	return nil
}

func (x *rollingMigration) startFranz(i *instance, brokers []string, properties string) error {
	login, err := clientconfig.Load(properties)
	if err != nil {
		return err
	}
	out, err := os.CreateTemp(x.dir, i.name)
	if err != nil {
		return err
	}
	c, err := kgo.NewClient(append(login.Options(time.Minute),
		kgo.SeedBrokers(brokers...), kgo.ConsumerGroup("franz-go"), kgo.ConsumeTopics(rolledTopic))...)
	if err != nil {
		return errors.Join(err, out.Close())
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { produceWithFranz(ctx, c, i.name, out) })
	running.Go(func() { consumeWithFranz(ctx, c, out) })
	end := sync.OnceFunc(func() {
		cancel()
		c.Close()
		out.Close()
	})
	x.cleanups = append(x.cleanups, end)
	i.out = out.Name()
	i.stop = func() error {
		defer end()
		cancel()
		running.Wait()
		limited, cancel := context.WithTimeout(context.Background(), waitTime)
		defer cancel()
		_ = c.CommitUncommittedOffsets(limited) // in a rebalance, another member repeats the records
		return c.Flush(limited)
	}
	return nil
}

func produceWithFranz(ctx context.Context, c *kgo.Client, name string, out *os.File) {
	delivered := func(r *kgo.Record, err error) {
		if err != nil {
			fmt.Fprintln(out, "failed", err)
		} else {
			fmt.Fprintf(out, "acked %s %d/%d\n", r.Value, r.Partition, r.Offset)
		}
	}
	for n := 0; ctxtime.Sleep(ctx, 100*time.Millisecond) == nil; n++ {
		value := fmt.Appendf(nil, "%s:%d", name, n)
		c.Produce(context.Background(), &kgo.Record{Topic: rolledTopic, Key: value, Value: value}, delivered)
	}
}

func consumeWithFranz(ctx context.Context, c *kgo.Client, out *os.File) {
	for ctx.Err() == nil {
		fetches := c.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { fmt.Fprintf(out, "read franz-go %d/%d\n", r.Partition, r.Offset) })
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			fmt.Fprintln(out, "failed", err)
		}
	}
}
