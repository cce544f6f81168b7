//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
)

const (
	rackCount = 3
	rackTopic = "racks"
	// rackSettleTime is the time before an idle measurement, in which links that are no longer needed close.
	rackSettleTime = 20 * time.Second
)

// rackLoss grows a cluster in three racks, and fails the controller's rack under a checked load.
type rackLoss struct {
	binary, dir             string
	nodes, partitions, rate int
	idle, load              time.Duration
	freeze                  bool
	cluster                 *broker.Cluster
	client                  *kgo.Client
}

func runRackLoss(ctx context.Context, args []string) (err error) {
	r := &rackLoss{}
	flags := flag.NewFlagSet("rack-loss", flag.ExitOnError)
	flags.StringVar(&r.binary, "binary", "build/millrace", "the broker")
	flags.IntVar(&r.nodes, "nodes", 60, "brokers, in three racks")
	perBroker := flags.Int("partitions", 30, "partitions for each broker, with three replicas each")
	flags.IntVar(&r.rate, "rate", 100, "records per second")
	flags.DurationVar(&r.idle, "idle", 10*time.Second, "duration of the idle measurement; 0 skips it")
	flags.DurationVar(&r.load, "load", 5*time.Second, "duration of the load before the failure, and again after the failover")
	flags.BoolVar(&r.freeze, "freeze", false, "stop the rack with SIGSTOP until the failover, so that its connections stay open as after a power loss")
	parent := flags.String("dir", "", "directory for the brokers' data (default the temporary directory)")
	flags.Parse(args) //nolint:errcheck // it exits
	if r.nodes < rackCount || *perBroker < 1 || r.rate < 1 || r.rate > 100_000 || r.load < time.Second {
		return errors.New("want at least 3 nodes, 1 partition and 1s of load, and a rate from 1 to 100000")
	}
	r.partitions = *perBroker * r.nodes
	if r.dir, err = os.MkdirTemp(*parent, "millrace-bench-"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute+r.idle+2*r.load)
	defer cancel()
	if err := r.run(ctx); err != nil {
		return fmt.Errorf("%w; the logs and the data are in %s", err, r.dir)
	}
	return os.RemoveAll(r.dir)
}

func (r *rackLoss) run(ctx context.Context) (err error) {
	if r.cluster, err = broker.ChooseCluster(ctx, broker.MillraceClusterLine(r.binary)+" --rack {rack}", r.dir, rackCount, nil); err != nil {
		return err
	}
	defer r.cluster.Kill()
	if err := r.grow(ctx); err != nil {
		return err
	}
	r.client, err = kgo.NewClient(kgo.SeedBrokers(r.cluster.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(250*time.Millisecond))
	if err != nil {
		return err
	}
	defer r.client.Close()
	admin, began := kadm.NewClient(r.client), time.Now()
	admin.SetTimeoutMillis(60_000)
	if _, err := admin.CreateTopic(ctx, int32(r.partitions), rackCount, nil, rackTopic); err != nil {
		return fmt.Errorf("creating the topic: %w", err)
	}
	fmt.Printf("%d partitions created in %.1f s\n", r.partitions, time.Since(began).Seconds())
	if r.idle > 0 {
		if err := r.measureIdle(ctx); err != nil {
			return err
		}
	}
	load := startNumberedLoad(ctx, r.client, r.partitions, r.rate)
	defer load.stop()
	if err := r.failRack(ctx); err != nil {
		return err
	}
	return load.verify(ctx, r.cluster.Brokers())
}

// grow starts one broker in each rack and lets the others join. It prints the warnings that they log meanwhile.
func (r *rackLoss) grow(ctx context.Context) error {
	c, began := r.cluster, time.Now()
	if err := startCluster(ctx, c); err != nil {
		return err
	}
	for id := rackCount + 1; id <= r.nodes; id++ {
		b, err := c.Newcomer(id, broker.MillraceJoinLine(r.binary)+" --rack {rack} --peer-listen {peer-listen}", r.dir, nil)
		if err != nil {
			return err
		}
		b.Place.Rack = c.Nodes[(id-1)%rackCount].Place.Rack
		b.JoinAt(c.Nodes[0].Listen)
		c.Nodes = append(c.Nodes, b)
		if err := b.Start(ctx); err != nil {
			return err
		}
		if err := b.WaitReady(ctx); err != nil {
			return err
		}
	}
	if err := awaitCluster(ctx, c); err != nil {
		return err
	}
	var warnings []string
	for _, b := range c.Nodes {
		log, err := os.ReadFile(b.Log)
		if err != nil {
			return err
		}
		for line := range strings.Lines(string(log)) {
			if strings.Contains(line, "WARN") || strings.Contains(line, "ERROR") {
				warnings = append(warnings, "  "+b.Name+": "+line)
			}
		}
	}
	fmt.Printf("%d brokers started in %.1f s, with %d warnings\n%s", r.nodes, time.Since(began).Seconds(), len(warnings),
		strings.Join(warnings[:min(len(warnings), 10)], ""))
	return nil
}

// measureIdle prints what a broker costs at rest.
func (r *rackLoss) measureIdle(ctx context.Context) error {
	if err := ctxtime.Sleep(ctx, rackSettleTime); err != nil {
		return err
	}
	pids := r.cluster.Pids()
	before, err := cpuSecondsOfEach(pids)
	if err != nil {
		return err
	}
	if err := ctxtime.Sleep(ctx, r.idle); err != nil {
		return err
	}
	after, err := cpuSecondsOfEach(pids)
	if err != nil {
		return err
	}
	var total, busiest float64
	var privateKB, sockets int64
	for i, pid := range pids {
		ms := 1000 * (after[i] - before[i]) / r.idle.Seconds()
		kb, err := kilobytes(fmt.Sprintf("/proc/%d/status", pid), "RssAnon")
		if err != nil {
			return err
		}
		total, busiest, privateKB, sockets = total+ms, max(busiest, ms), privateKB+kb, sockets+socketsOf(pid)
	}
	n := int64(len(pids))
	fmt.Printf("at rest, mean of the brokers: %.1f ms of CPU a second (the busiest: %.0f), %d MiB of private memory, %d sockets\n",
		total/float64(n), busiest, privateKB/n/1024, sockets/n)
	return nil
}

func cpuSecondsOfEach(pids []int) ([]float64, error) {
	var seconds []float64
	for _, pid := range pids {
		u, err := usageOf([]int{pid})
		if err != nil {
			return nil, err
		}
		seconds = append(seconds, u.cpuSeconds)
	}
	return seconds, nil
}

func socketsOf(pid int) (n int64) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	for _, f := range files {
		if target, err := os.Readlink(f); err == nil && strings.HasPrefix(target, "socket:") {
			n++
		}
	}
	return n
}

// failRack lets the load run, fails the controller's rack, and waits until every survivor knows live leaders for all
// partitions. The cluster then lists the survivors only.
func (r *rackLoss) failRack(ctx context.Context) error {
	if err := ctxtime.Sleep(ctx, r.load); err != nil {
		return err
	}
	m, err := r.metadata(ctx, 1)
	if err != nil {
		return err
	}
	if m.ControllerID < 1 {
		return errors.New("the cluster has no controller before the failure")
	}
	rack, signal := r.cluster.Nodes[m.ControllerID-1].Place.Rack, syscall.SIGKILL
	if r.freeze {
		signal = syscall.SIGSTOP
	}
	all := r.cluster.Nodes
	inRack := func(b *broker.Broker) bool { return b.Place.Rack == rack }
	victims := &broker.Cluster{Nodes: slices.DeleteFunc(slices.Clone(all), func(b *broker.Broker) bool { return !inRack(b) })}
	defer victims.Kill()
	r.cluster.Nodes = slices.DeleteFunc(slices.Clone(all), inRack)
	struck := time.Now()
	for _, b := range victims.Nodes {
		if err := b.Signal(signal); err != nil {
			return err
		}
	}
	for _, b := range r.cluster.Nodes {
		if err := r.awaitLeaders(ctx, b.Place.ID, func(id int32) bool { return id > 0 && !inRack(all[id-1]) }); err != nil {
			return err
		}
	}
	fmt.Printf("%d brokers of %s, with the controller, %v: every survivor has live leaders for all partitions after %.1f s\n",
		len(victims.Nodes), rack, signal, time.Since(struck).Seconds())
	victims.Kill()
	return ctxtime.Sleep(ctx, r.load)
}

// metadata asks one broker, by its address, so that the client's own metadata plays no part.
func (r *rackLoss) metadata(ctx context.Context, id int) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: new(rackTopic)}}
	return request.RequestWith(ctx, r.client.SeedBrokers()[id-1])
}

// awaitLeaders polls a broker until it names a live controller, and a live leader for every partition.
func (r *rackLoss) awaitLeaders(ctx context.Context, id int, live func(id int32) bool) error {
	for {
		m, err := r.metadata(ctx, id)
		led := 0
		if err == nil && len(m.Topics) == 1 {
			for _, p := range m.Topics[0].Partitions {
				if live(p.Leader) {
					led++
				}
			}
		}
		if led == r.partitions && live(m.ControllerID) {
			return nil
		}
		if ctxtime.Sleep(ctx, 50*time.Millisecond) != nil {
			return fmt.Errorf("broker %d knows live leaders for %d of %d partitions: %w", id, led, r.partitions, errors.Join(err, ctx.Err()))
		}
	}
}
