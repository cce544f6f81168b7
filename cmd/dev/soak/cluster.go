//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sys/unix"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
)

const (
	brokers = 3
	// seedAddress is the client address of broker 1, which never changes.
	seedAddress = "127.1.0.1:9092"
	// nameLag is how long a name keeps its old address after a restart.
	nameLag = 3 * time.Second
)

// brokerConfigs shorten everything that expires, so that the state of one day is gone a few days later.
var brokerConfigs = []string{
	"auto.create.topics.enable=false",
	"group.initial.rebalance.delay.ms=0",
	"group.share.record.lock.duration.ms=15000",
	"log.cleaner.backoff.ms=2000",
	"log.cleaner.delete.retention.ms=5000",
	"log.retention.check.interval.ms=2000",
	"offsets.retention.check.interval.ms=5000",
	"offsets.retention.minutes=1",
	"offsets.topic.num.partitions=3",
	"offsets.topic.segment.bytes=1048576",
	"producer.id.expiration.check.interval.ms=5000",
	"producer.id.expiration.ms=90000",
	"remote.delete.grace.ms=5000",
	"transaction.remove.expired.transaction.cleanup.interval.ms=5000",
	"transaction.state.log.num.partitions=3",
	"transaction.state.log.segment.bytes=1048576",
	"transactional.id.expiration.ms=60000",
}

// node is a broker with its disk and its current IP address.
type node struct {
	*broker.Broker
	id   int
	disk *disk
	ip   string
}

func (n *node) url(path string) string { return "http://" + n.ip + ":9644" + path }

func hostName(id int) string { return fmt.Sprintf("broker-%d.soak.test", id) }
func rackName(id int) string { return fmt.Sprint("rack-", id) }

// cluster is the brokers and their bucket. Only one goroutine uses it.
type cluster struct {
	binary, dir string
	nodes       []*node
	bucket      *disk
	// addresses counts the IP addresses that were assigned.
	addresses int
}

// start mounts the disks and starts the brokers. The caller calls close even if it fails.
func (c *cluster) start(ctx context.Context) (err error) {
	c.bucket, err = mountDisk(filepath.Join(c.dir, "bucket"))
	if err != nil {
		return err
	}
	for id := 1; id <= brokers; id++ {
		d, err := mountDisk(filepath.Join(c.dir, fmt.Sprint("disk-", id)))
		if err != nil {
			return err
		}
		b := &broker.Broker{Name: fmt.Sprint("broker ", id), Log: filepath.Join(c.dir, fmt.Sprintf("broker-%d.log", id))}
		c.nodes = append(c.nodes, &node{Broker: b, id: id, disk: d, ip: c.newAddress()})
		go d.watch(ctx)
	}
	if err := os.WriteFile(filepath.Join(c.dir, "secret"), []byte(rand.Text()+rand.Text()), 0o600); err != nil {
		return err
	}
	if err := c.publishNames(); err != nil {
		return err
	}
	if err := unix.Mount(filepath.Join(c.dir, "hosts"), "/etc/hosts", "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount the brokers' names at /etc/hosts: %w", err)
	}
	for _, n := range c.nodes {
		if err := c.startNode(n); err != nil {
			return err
		}
	}
	return c.waitInSync(ctx)
}

func (c *cluster) close() {
	for _, n := range c.nodes {
		_ = n.Kill() // it fails if the broker has exited, which exited reports
		n.disk.unmount()
	}
	if c.bucket != nil {
		c.bucket.unmount()
	}
}

func (c *cluster) newAddress() string {
	c.addresses++
	return fmt.Sprintf("127.1.%d.%d", c.addresses/256, c.addresses%256)
}

// publishNames rewrites the file in place, since a bind mount does not follow a rename.
func (c *cluster) publishNames() error {
	var text strings.Builder
	text.WriteString("127.0.0.1 localhost\n")
	for _, n := range c.nodes {
		text.WriteString(n.ip + " " + hostName(n.id) + "\n")
	}
	return os.WriteFile(filepath.Join(c.dir, "hosts"), []byte(text.String()), 0o644)
}

func (c *cluster) startNode(n *node) error {
	var peers []string
	for _, p := range c.nodes {
		peers = append(peers, fmt.Sprintf("%d@%s:9192", p.id, hostName(p.id)))
	}
	// The heap profile samples four times as often as by default, which halves its noise.
	args := []string{"env", "GODEBUG=memprofilerate=131072", c.binary, "start", "--node-id", fmt.Sprint(n.id), "--rack", rackName(n.id), "--data", filepath.Join(n.disk.path, "data"),
		"--peers", strings.Join(peers, ","), "--peer-listen", n.ip + ":9192", "--secret-file", filepath.Join(c.dir, "secret"),
		"--listen", n.ip + ":9092", "--http", n.ip + ":9644", "--pprof", "--log-level", "info",
		"--override", "remote.storage.url=file://" + c.bucket.path}
	for _, config := range brokerConfigs {
		args = append(args, "--override", config)
	}
	return n.StartArgs(args)
}

// restart performs the restart of a day, and describes it. Broker 1 is never restarted.
func (c *cluster) restart(ctx context.Context, day int, swaps bool) (string, error) {
	swap := swaps && day%5 == 0
	nodes := []*node{c.nodes[1+day%2]}
	if swap {
		nodes = c.nodes[1:]
	}
	how, stop := "stopped", (*node).Stop
	if day%3 == 0 {
		how, stop = "killed", (*node).Kill
	}
	for _, n := range nodes {
		if err := stop(n); err != nil {
			return "", err
		}
	}
	what := fmt.Sprintf("broker %d %s and moved", nodes[0].id, how)
	if swap {
		nodes[0].ip, nodes[1].ip = nodes[1].ip, nodes[0].ip
		what = fmt.Sprintf("brokers 2 and 3 %s and swapped", how)
	} else {
		nodes[0].ip = c.newAddress()
	}
	for _, n := range nodes {
		if err := c.startNode(n); err != nil {
			return "", err
		}
	}
	if err := ctxtime.Sleep(ctx, nameLag); err != nil {
		return "", err
	}
	if err := c.publishNames(); err != nil {
		return "", err
	}
	return what, c.waitInSync(ctx)
}

// exited returns an error if a broker has ended by itself.
func (c *cluster) exited() error {
	for _, n := range c.nodes {
		if n.Ended() {
			return fmt.Errorf("%s exited; its log ends with:\n%s", n.Name, n.LogTail())
		}
	}
	return nil
}

// waitInSync waits until all brokers are ready at their current addresses, and in every ISR.
func (c *cluster) waitInSync(ctx context.Context) error {
	client, err := newClient()
	if err != nil {
		return err
	}
	defer client.Close()
	return retry(ctx, "wait for all replicas to be in sync", func(ctx context.Context) error {
		if err := c.exited(); err != nil {
			return permanent{err}
		}
		for _, n := range c.nodes {
			if _, err := get(ctx, n.url("/readyz")); err != nil {
				return err
			}
		}
		metadata, err := kadm.NewClient(client).Metadata(ctx)
		if err != nil {
			return err
		}
		return c.checkInSync(metadata)
	})
}

func (c *cluster) checkInSync(metadata kadm.Metadata) (err error) {
	if len(metadata.Brokers) != brokers {
		return fmt.Errorf("the metadata lists %d brokers, want %d", len(metadata.Brokers), brokers)
	}
	for _, b := range metadata.Brokers {
		if want := c.nodes[b.NodeID-1].ip; b.Host != want {
			return fmt.Errorf("broker %d is listed at %s, want %s", b.NodeID, b.Host, want)
		}
	}
	metadata.Topics.EachPartition(func(p kadm.PartitionDetail) {
		if len(p.ISR) < len(p.Replicas) {
			err = fmt.Errorf("%s-%d has the ISR %v, want %v", p.Topic, p.Partition, p.ISR, p.Replicas)
		}
	})
	return err
}
