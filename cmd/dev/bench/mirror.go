//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/kafka"
	"millrace/internal/system/ctxtime"
)

// mirrorRun copies a topic from one broker of Apache Kafka to one of Millrace, by a mirror and by MirrorMaker 2.
type mirrorRun struct {
	binary string
	source load
}

func runMirror(ctx context.Context, args []string) error {
	m := &mirrorRun{source: defaults("produce")}
	flags := flag.NewFlagSet("mirror", flag.ExitOnError)
	flags.StringVar(&m.binary, "millrace", "build/millrace", "the binary")
	flags.Int64Var(&m.source.records, "records", 3_000_000, "records of 1 KiB")
	flags.IntVar(&m.source.partitions, "partitions", 6, "partitions of the topic")
	rounds := flags.Int("rounds", 3, "rounds")
	flags.Parse(args) //nolint:errcheck // it exits
	return onCluster(ctx, "kafka", "", 1, func(c *broker.Cluster) error {
		m.source.brokers = c.Brokers()
		if _, err := m.source.run(ctx); err != nil {
			return err
		}
		consumer := m.source
		consumer.kind, consumer.pids = "consume", []int{os.Getpid()}
		var speed, cpu, plain, plainCPU, failover ratio
		var direct []float64
		for range *rounds {
			var ours, theirs, produced result
			syncDisks()
			read, err := consumer.run(ctx)
			if err != nil {
				return err
			}
			if err := m.onTarget(ctx, func(l load) error { return m.byMirror(ctx, l, &ours, &failover) }); err != nil {
				return err
			}
			if err := m.onTarget(ctx, func(l load) error { return m.byMirrorMaker(ctx, l, &theirs) }); err != nil {
				return err
			}
			if err := m.onTarget(ctx, func(l load) (err error) {
				produced, err = l.run(ctx)
				return err
			}); err != nil {
				return err
			}
			speed.add(ours.MBPerSecond, theirs.MBPerSecond)
			cpu.add(ours.CPUSecPerGB, theirs.CPUSecPerGB)
			plain.add(ours.MBPerSecond, read.MBPerSecond)
			plainCPU.add(ours.CPUSecPerGB, read.CPUSecPerGB)
			direct = append(direct, produced.MBPerSecond)
		}
		speed.atLeast(2, "MB/s of the mirror and of MirrorMaker 2")
		cpu.atMost(0.2, "CPU-s/GB of both, with the target broker")
		plain.atLeast(0.9, "MB/s of the mirror and of a consumer")
		plainCPU.atMost(1.3, "CPU-s/GB of both")
		failover.atMost(7, "seconds, with five of silence, from a planned failover to the first acknowledged write")
		fmt.Printf("a producer writes %.0f MB/s to the same target\n", median(direct))
		return nil
	})
}

// onTarget starts an empty broker, and passes the load that produces to it.
func (m *mirrorRun) onTarget(ctx context.Context, measure func(load) error) error {
	syncDisks()
	return onCluster(ctx, broker.MillraceLine(m.binary), "", 1, func(c *broker.Cluster) error {
		l := m.source
		l.brokers, l.pids = c.Brokers(), c.Pids()
		return measure(l)
	})
}

// measureCopy measures from a tenth of the records to their end, which leaves out the start of a JVM.
func measureCopy(ctx context.Context, l load, r *result) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	return l.admin(func(a *kadm.Client) error {
		await := func(least int64) (sum int64) {
			for sum < least && ctxtime.Sleep(ctx, 25*time.Millisecond) == nil {
				ends, _ := a.ListEndOffsets(ctx, l.topic) // the topic may not exist yet
				sum = 0
				ends.Each(func(o kadm.ListedOffset) { sum += max(o.Offset, 0) })
			}
			return sum
		}
		first := await(l.records / 10)
		return l.measured(r, func() (int64, error) { return (await(l.records) - first) * int64(l.size), ctx.Err() })
	})
}

func (m *mirrorRun) byMirror(ctx context.Context, l load, r *result, failover *ratio) error {
	_, err := runCLI(ctx, m.binary, l.brokers, "mirror create bench --topics "+l.topic+" --source "+m.source.brokers[0])
	if err != nil {
		return err
	}
	if err := measureCopy(ctx, l, r); err != nil {
		return err
	}
	c, err := kgo.NewClient(l.clientOptions()...)
	if err != nil {
		return err
	}
	defer c.Close()
	began := time.Now()
	_, err = runCLI(ctx, m.binary, l.brokers, "mirror failover bench --planned")
	if err != nil {
		return err
	}
	err = c.ProduceSync(ctx, &kgo.Record{Topic: l.topic}).FirstErr()
	failover.add(time.Since(began).Seconds(), 1)
	return err
}

// mirrorMakerConfig has the usual tuning for throughput.
const mirrorMakerConfig = `clusters=a,b
a.bootstrap.servers=%s
b.bootstrap.servers=%s
a->b.enabled=true
a->b.topics=%s
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
emit.heartbeats.enabled=false
tasks.max=2
b.producer.batch.size=500000
b.producer.linger.ms=5
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
`

func (m *mirrorRun) byMirrorMaker(ctx context.Context, l load, r *result) error {
	jars, err := kafka.FetchMirrorMaker(ctx)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "millrace-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	config, worker := filepath.Join(dir, "mm2.properties"), broker.Command("MirrorMaker", "", dir, "")
	if err := os.WriteFile(config, fmt.Appendf(nil, mirrorMakerConfig, m.source.brokers[0], l.brokers[0], l.topic), 0o600); err != nil {
		return err
	}
	if err := worker.StartArgs(jars.Command(ctx, kafka.BrokerOptions, "org.apache.kafka.connect.mirror.MirrorMaker", config).Args); err != nil {
		return err
	}
	l.pids = append(l.pids, worker.Pid())
	return errors.Join(measureCopy(ctx, l, r), worker.Kill())
}
