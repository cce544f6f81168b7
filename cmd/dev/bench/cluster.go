//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
)

// onCluster measures on a new cluster, whose data is kept in a directory of parent meanwhile. When that fails, it shows the end of
// what each node printed.
func onCluster(ctx context.Context, what, parent string, nodes int, measure func(*broker.Cluster) error) error {
	dir, err := os.MkdirTemp(parent, "millrace-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	c, err := broker.ChooseCluster(ctx, what, dir, nodes, nil)
	if err != nil {
		return err
	}
	defer c.Kill()
	starting, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := startCluster(starting, c); err != nil {
		return err
	}
	if err := measure(c); err != nil {
		for _, b := range c.Nodes {
			fmt.Fprintf(os.Stderr, "last output of %s:\n%s\n", b.Name, b.LogTail())
		}
		return err
	}
	return nil
}

// startCluster starts all nodes and waits until they have found each other.
func startCluster(ctx context.Context, c *broker.Cluster) error {
	if err := c.Start(ctx); err != nil {
		return err
	}
	return awaitCluster(ctx, c)
}

// awaitCluster waits until the nodes have found each other.
func awaitCluster(ctx context.Context, c *broker.Cluster) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...))
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	for {
		m, err := admin.BrokerMetadata(kadm.WithAuthorizedOps(ctx)) // without this it would answer from its cache
		if err == nil && len(m.Brokers) == len(c.Nodes) {
			return nil
		}
		if serr := ctxtime.Sleep(ctx, 50*time.Millisecond); serr != nil {
			return fmt.Errorf("waiting for %d nodes, there are %d (%v): %w", len(c.Nodes), len(m.Brokers), err, serr)
		}
	}
}
