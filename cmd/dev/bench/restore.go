//go:build linux

package main

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/s3server"
	_ "millrace/drivers/all" // for the buckets, and for the brokers that run in this process
	"millrace/internal/backend/objectstore"
	"millrace/node/host"
	"millrace/partition/remote"
)

const (
	restoreTopic = "orders"
	// heartbeatWait is how long a takeover watches the previous owner before it begins; see docs/restore.md.
	heartbeatWait = 15 * time.Second
)

// restoreRun measures backups and restores of one broker on an S3 server, all on this machine.
type restoreRun struct {
	binary, dir, url string
	partitions       int
	records          int64

	// want has a checksum for each partition of the original topic.
	want map[int32]uint32
	// storedMB is the size of the first backup's objects, and getSpeed the MB/s of eight parallel GETs of them.
	storedMB, getSpeed float64
}

func runRestore(ctx context.Context, args []string) (err error) {
	r := new(restoreRun)
	flags := flag.NewFlagSet("restore", flag.ExitOnError)
	flags.StringVar(&r.binary, "millrace", "build/millrace", "the binary")
	flags.IntVar(&r.partitions, "partitions", 12, "partitions of the topic")
	gb := flags.Float64("gb", 5, "GB in the topic; the run needs three times that on disk")
	delay := flags.Duration("delay", 50*time.Millisecond, "added to each request to the store")
	flags.Parse(args) //nolint:errcheck // it exits
	r.records = int64(*gb * 1e9 / 1024)
	if r.records <= 0 || r.partitions <= 0 {
		return errors.New("--gb and --partitions must be positive")
	}
	if r.dir, err = os.MkdirTemp("", "millrace-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.dir)
	server, err := s3server.Start(ctx, s3server.Versity, r.dir)
	if err != nil {
		return err
	}
	defer server.Kill() //nolint:errcheck // the figures are printed
	proxy, err := startDelayProxy(server.Listen, func(string) time.Duration { return *delay })
	if err != nil {
		return err
	}
	defer proxy.Close()
	useServerKeys()
	r.url = s3server.URL(proxy.Addr().String())
	fmt.Printf("%g GB in %d partitions on one broker, %v added to each request\n", *gb, r.partitions, *delay)
	line := broker.MillraceLine(r.binary) + " --override remote.storage.url=" + r.url
	for _, phase := range []func(context.Context, *tieringRun) error{r.backUp, r.download, r.takeOver} {
		if err := onCluster(ctx, line, r.dir, 1, func(c *broker.Cluster) error {
			return phase(ctx, &tieringRun{cluster: c, binary: r.binary})
		}); err != nil {
			return err
		}
	}
	return nil
}

// backUp makes backups 1 and 2 of a plain topic. It then tiers the topic, and makes backup 3 for takeOver.
func (r *restoreRun) backUp(ctx context.Context, t *tieringRun) (err error) {
	if _, err := t.fill(ctx, t.load("produce", restoreTopic, r.records), fmt.Sprint("-p ", r.partitions)); err != nil {
		return err
	}
	if r.want, err = r.checksums(ctx, t); err != nil {
		return err
	}
	first, err := measureCommand(ctx, t, "backup")
	if err != nil {
		return err
	}
	if err := r.measureGets(); err != nil {
		return err
	}
	r.print("first backup", first)
	second, err := measureCommand(ctx, t, "backup")
	if err != nil {
		return err
	}
	r.print("second backup, which verifies", second)
	err = t.cli(ctx, "config alter topic "+restoreTopic+" --set remote.storage.enable=true --set local.retention.ms=1")
	if err != nil {
		return err
	}
	if err := t.awaitLocal(ctx, restoreTopic, 0); err != nil {
		return err
	}
	return t.cli(ctx, "backup --quick")
}

func (r *restoreRun) measureGets() error {
	bucket, err := objectstore.Open(r.url, relativeClock{})
	if err != nil {
		return err
	}
	defer bucket.Close()
	var objects []host.Object
	var largest int64
	for after := ""; ; {
		page, err := bucket.List("", after, bucketDeadline)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			break
		}
		for _, o := range page {
			if _, _, _, hasRecords := remote.ParseObject(o.Name); hasRecords {
				objects, largest = append(objects, o), max(largest, o.Size)
				r.storedMB += float64(o.Size) / 1e6
			}
			after = o.Name
		}
	}
	syncDisks()
	if r.getSpeed, err = getAll(bucket, objects, largest, 8); err != nil {
		return err
	}
	fmt.Printf("%-36s %6.1f s %5.0f MB/s  %.0f MB in %d objects\n", "eight parallel GETs",
		r.storedMB/r.getSpeed, r.getSpeed, r.storedMB, len(objects))
	return nil
}

func (r *restoreRun) download(ctx context.Context, t *tieringRun) error {
	cost, err := r.restore(ctx, t, "--read-only --backup 2")
	if err != nil {
		return err
	}
	r.print("restore that downloads everything", cost)
	var speed ratio
	speed.add(r.storedMB/cost.Seconds, r.getSpeed)
	speed.atLeast(0.5, "MB/s of that restore, and of eight parallel GETs")
	return nil
}

func (r *restoreRun) takeOver(ctx context.Context, t *tieringRun) error {
	cost, err := r.restore(ctx, t, "--yes")
	if err != nil {
		return err
	}
	r.print("takeover of tiered records", cost)
	cost.Seconds -= heartbeatWait.Seconds()
	if cost.Seconds <= 0 {
		return fmt.Errorf("the takeover did not watch the heartbeat for %v", heartbeatWait)
	}
	r.print(fmt.Sprint("  without the heartbeat wait of ", heartbeatWait), cost)
	fmt.Printf("both restores have the original's %d records, with their offsets and timestamps\n", r.records)
	return nil
}

// restore measures a restore, and then compares its contents with the original's.
func (r *restoreRun) restore(ctx context.Context, t *tieringRun, flags string) (result, error) {
	cost, err := measureCommand(ctx, t, "recover bucket "+flags)
	if err != nil {
		return cost, err
	}
	got, err := r.checksums(ctx, t)
	if err == nil && !maps.Equal(got, r.want) {
		err = fmt.Errorf("recover bucket %s: the partitions have the checksums %v, want %v", flags, got, r.want)
	}
	return cost, err
}

func (r *restoreRun) print(what string, cost result) {
	speed := r.storedMB / cost.Seconds
	fmt.Printf("%-36s %6.1f s %5.0f MB/s  %.2f of the GETs; broker: %.2f CPU-s/GB, peak %.0f MiB\n",
		what, cost.Seconds, speed, speed/r.getSpeed, 1000*cost.CPUSec/r.storedMB, cost.RSSMB)
}

// measureCommand returns the time of a command, with the broker's CPU time and sampled peak memory.
func measureCommand(ctx context.Context, t *tieringRun, line string) (cost result, err error) {
	syncDisks()
	var peak float64
	l := load{pids: t.cluster.Pids()}
	err = l.measured(&cost, func() (int64, error) {
		done := make(chan error, 1)
		go func() { done <- t.cli(ctx, line) }()
		for {
			select {
			case err := <-done:
				return 0, err
			case <-time.After(20 * time.Millisecond):
			}
			now, err := residentMB(l.pids[0])
			if err != nil {
				return 0, err
			}
			peak = max(peak, now)
		}
	})
	cost.RSSMB = max(cost.RSSMB, peak)
	return cost, err
}

// checksums reads the topic, and returns a CRC of each partition's offsets, timestamps and values.
func (r *restoreRun) checksums(ctx context.Context, t *tieringRun) (map[int32]uint32, error) {
	c, err := kgo.NewClient(kgo.SeedBrokers(t.cluster.Brokers()...), kgo.ConsumeTopics(restoreTopic),
		kgo.FetchMaxPartitionBytes(4<<20), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ends, err := kadm.NewClient(c).ListEndOffsets(ctx, restoreTopic)
	if err := errors.Join(err, ends.Error()); err != nil {
		return nil, err
	}
	var unread int64
	ends.Each(func(o kadm.ListedOffset) { unread += o.Offset })
	if unread != r.records {
		return nil, fmt.Errorf("the topic has %d offsets, want %d", unread, r.records)
	}
	sums, table, position := map[int32]uint32{}, crc32.MakeTable(crc32.Castagnoli), make([]byte, 16)
	for unread > 0 {
		polling, cancel := context.WithTimeout(ctx, time.Minute)
		fetches := c.PollFetches(polling)
		cancel()
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("%d records are unread: %w", unread, err)
		}
		fetches.EachRecord(func(record *kgo.Record) {
			binary.BigEndian.PutUint64(position, uint64(record.Offset))
			binary.BigEndian.PutUint64(position[8:], uint64(record.Timestamp.UnixMilli()))
			sum := crc32.Update(sums[record.Partition], table, position)
			sums[record.Partition] = crc32.Update(sum, table, record.Value)
			unread--
		})
	}
	return sums, nil
}
