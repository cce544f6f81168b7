//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/loopdisk"
	"millrace/net/ports"
)

const (
	nodes      = 3
	topic      = "checked"
	partitions = 6
	diskBytes  = 4 << 30
)

// cluster is the brokers and their disks. Both are addressed by their index, which is the node id less one.
type cluster struct {
	*broker.Cluster
	disks   []*loopdisk.Disk
	http    []string
	random  *rand.Rand
	started bool
	binary  string
	waits   waitCounts
	// replicas is the topic's replication factor, and assigned has the broker ids of each partition, which must not change.
	replicas int16
	assigned [partitions][]int32
}

func (c *cluster) open(ctx context.Context, binary, dir string) (err error) {
	if c.Cluster, err = broker.ChooseCluster(ctx, broker.MillraceClusterLine(binary), dir, nodes, nil); err != nil {
		return err
	}
	c.binary = binary
	if c.http, err = ports.Addresses(nodes); err != nil {
		return err
	}
	for _, b := range c.Nodes {
		path := filepath.Join(dir, fmt.Sprint("disk-", b.Place.ID))
		b.Data, b.Log = filepath.Join(path, "data"), path+".log"
		d, err := loopdisk.NewDisk(path, diskBytes)
		if err != nil {
			return err
		}
		d.Set(loopdisk.Behavior{Volatile: true})
		c.disks = append(c.disks, d)
	}
	all := []int{0, 1, 2}
	if err := c.start(all); err != nil {
		return err
	}
	if err := c.awaitReady(ctx, all); err != nil {
		return err
	}
	return c.withAdmin(func(admin *kadm.Client) error {
		// Segments roll in most rounds.
		_, err := admin.CreateTopic(ctx, partitions, c.replicas, map[string]*string{"segment.bytes": new("4194304")}, topic)
		if err != nil {
			return err
		}
		m, err := admin.Metadata(ctx, topic)
		if err == nil && len(m.Topics[topic].Partitions) != partitions {
			return fmt.Errorf("got the metadata %+v, want %d partitions", m.Topics[topic], partitions)
		}
		for i, p := range m.Topics[topic].Partitions {
			c.assigned[i] = p.Replicas
		}
		return err
	})
}

func (c *cluster) close() (err error) {
	for _, d := range c.disks {
		d.Resume()
	}
	if c.Cluster != nil {
		c.Kill()
	}
	for _, d := range c.disks {
		err = errors.Join(err, d.Close())
	}
	return err
}

func (c *cluster) start(which []int) error {
	for _, i := range which {
		if err := c.Nodes[i].StartArgs(append(c.Nodes[i].Args(), "--http", c.http[i])); err != nil {
			return err
		}
		c.started = true
	}
	return nil
}

func (c *cluster) awaitReady(ctx context.Context, which []int) error {
	for _, i := range which {
		if err := c.Nodes[i].WaitURL(ctx, "http://"+c.http[i]+"/readyz"); err != nil {
			return err
		}
	}
	return nil
}

// cutPower kills brokers at one instant of their disks, ends all stalls, and mounts what is left. Each unflushed sector survives
// with the probability keep.
func (c *cluster) cutPower(victims []int, keep float64) error {
	for _, i := range victims {
		c.disks[i].CutPower()
	}
	var err error
	for _, i := range victims {
		if b := c.Nodes[i]; b.Ended() {
			err = errors.Join(err, fmt.Errorf("%s exited by itself:\n%s", b.Name, b.LogTail()))
		} else {
			err = errors.Join(err, b.Signal(syscall.SIGKILL))
		}
	}
	if err != nil {
		return err
	}
	for _, d := range c.disks {
		d.Resume()
	}
	var discarded []int
	for _, i := range victims {
		if err := c.Nodes[i].Wait(time.Minute); err != nil {
			return err
		}
		bytes, err := c.disks[i].PowerOn(c.random, keep)
		if err != nil {
			return err
		}
		discarded = append(discarded, bytes>>10)
	}
	fmt.Printf("  cut the power of brokers %v, which discarded %v KiB of their disks' caches\n", nodeIDs(victims), discarded)
	return nil
}

func nodeIDs(indexes []int) (ids []int) {
	for _, i := range indexes {
		ids = append(ids, i+1)
	}
	return ids
}

// leaders returns the index of each partition's leader, once all partitions have one among the given brokers.
func (c *cluster) leaders(ctx context.Context, among []int) (leaders []int, err error) {
	running := map[int]bool{}
	for _, i := range among {
		running[i] = true
	}
	err = retry(ctx, "waiting for leaders", func() error {
		return c.withAdmin(func(admin *kadm.Client) error {
			m, err := admin.Metadata(ctx, topic)
			if err != nil {
				return err
			}
			leaders = nil
			for _, p := range m.Topics[topic].Partitions.Sorted() {
				if running[int(p.Leader)-1] {
					leaders = append(leaders, int(p.Leader)-1)
				}
			}
			if len(leaders) < partitions {
				return fmt.Errorf("%d of %d partitions have a leader", len(leaders), partitions)
			}
			return nil
		})
	})
	return leaders, err
}

// withAdmin uses a new client, which has no cached metadata.
func (c *cluster) withAdmin(f func(*kadm.Client) error) error {
	client, err := newClient(c.Brokers())
	if err != nil {
		return err
	}
	defer client.Close()
	return f(kadm.NewClient(client))
}

func newClient(brokers []string, more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(brokers...), kgo.DisableClientMetrics(), kgo.MetadataMinAge(100 * time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
	}, more...)...)
}
