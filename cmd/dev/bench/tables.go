//go:build linux

package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/icebergtools"
	"millrace/cmd/internal/s3server"
	"millrace/internal/system/ctxtime"
	"millrace/net/ports"
)

// tablesRun compares Millrace's tables with Kafka Connect's Iceberg sink. Both use one broker, S3 server and reference catalog.
type tablesRun struct {
	binary, dir           string
	rounds, warm, records int
	interval              time.Duration

	node, s3, catalog *broker.Broker
	registry          string
	client            *kgo.Client
}

// tableFeed is a topic and what writes its table.
type tableFeed struct {
	// namespace is empty if there is no table.
	namespace, topic string
	// prefix precedes each value.
	prefix []byte
	pids   []int
	sent   int
}

// tableCosts has the mean CPU time of the rounds, since only some of them merge files, and the maximum of the other figures.
type tableCosts struct{ cpuPerGB, delay, rssMB float64 }

func runTables(ctx context.Context, args []string) (err error) {
	t := new(tablesRun)
	flags := flag.NewFlagSet("tables", flag.ExitOnError)
	flags.StringVar(&t.binary, "millrace", "build/millrace", "the binary")
	flags.IntVar(&t.rounds, "rounds", 3, "measured rounds")
	flags.IntVar(&t.warm, "warm", 3, "rounds before those, for the JVM's compiler")
	flags.IntVar(&t.records, "records", 1_000_000, "records of each round")
	flags.DurationVar(&t.interval, "interval", 10*time.Second, "commit interval of both")
	flags.Parse(args) //nolint:errcheck // it exits
	if t.rounds < 1 || t.records < 1 {
		return fmt.Errorf("got %d rounds of %d records, want at least one of each", t.rounds, t.records)
	}
	if t.dir, err = os.MkdirTemp("", "millrace-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(t.dir)
	if t.s3, err = s3server.Start(ctx, s3server.Versity, t.dir); err != nil {
		return err
	}
	defer t.s3.Kill() //nolint:errcheck // the figures are printed
	if t.catalog, err = icebergtools.StartCatalog(ctx, t.dir, t.s3.Listen); err != nil {
		return err
	}
	defer t.catalog.Kill() //nolint:errcheck // the figures are printed
	free, err := ports.Addresses(1)
	if err != nil {
		return err
	}
	t.registry = free[0]
	line := fmt.Sprintf("env %s %s --registry=%s --override table.url=%s --override table.catalog.url=http://%s",
		icebergtools.Environment, broker.MillraceLine(t.binary), t.registry, icebergtools.TableURL(t.s3.Listen), t.catalog.Listen)
	return onCluster(ctx, line, t.dir, 1, func(c *broker.Cluster) (err error) {
		t.node = c.Nodes[0]
		if t.client, err = kgo.NewClient(kgo.SeedBrokers(t.node.Listen), kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
			return err
		}
		defer t.client.Close()
		return t.compare(ctx)
	})
}

func (t *tablesRun) compare(ctx context.Context) error {
	for _, line := range []string{"topic create plain sink -p 3", "topic create control-iceberg"} {
		if err := t.cli(ctx, line); err != nil {
			return err
		}
	}
	plain, err := t.measure(ctx, &tableFeed{topic: "plain", pids: []int{t.node.Pid()}})
	if err != nil {
		return err
	}
	own, err := t.measureTable(ctx, "appended", false)
	if err != nil {
		return err
	}
	merged, err := t.measureTable(ctx, "merged", true)
	if err != nil {
		return err
	}
	worker, err := icebergtools.Sink{Brokers: t.node.Listen, Catalog: t.catalog.Listen, S3: t.s3.Listen, Topic: "sink",
		Properties: []string{fmt.Sprint("iceberg.control.commit.interval-ms=", t.interval.Milliseconds())}}.Start(ctx, t.dir)
	if err != nil {
		return err
	}
	defer worker.Kill() //nolint:errcheck // the figures are printed
	sink, err := t.measure(ctx, &tableFeed{namespace: "connect", topic: "sink", pids: []int{t.node.Pid(), worker.Pid()}})
	if err != nil {
		return fmt.Errorf("%w\nlast output of Connect:\n%s", err, worker.LogTail())
	}
	var appending, merging ratio
	appending.add(own.cpuPerGB-plain.cpuPerGB, sink.cpuPerGB-plain.cpuPerGB)
	merging.add(merged.cpuPerGB-plain.cpuPerGB, sink.cpuPerGB-plain.cpuPerGB)
	merging.atMost(0.333, "CPU seconds per GB beyond those of producing, Millrace and Connect")
	appending.atMost(0.333, "the same without merging files, which Connect does not do")
	limit := t.interval.Seconds() + 5
	aimed(os.Stdout, merged.delay <= limit, "longest delay of a record in seconds: %.1f, Connect %.1f (aim: at most %g)", merged.delay, sink.delay, limit)
	fmt.Printf("resident MiB: the broker without a table %.0f, with one %.0f; Connect's worker %.0f\n", plain.rssMB, merged.rssMB, sink.rssMB)
	return nil
}

func (t *tablesRun) cli(ctx context.Context, line string) error {
	_, err := runCLI(ctx, t.binary, []string{t.node.Listen}, line)
	return err
}

func (t *tablesRun) measureTable(ctx context.Context, topic string, merge bool) (tableCosts, error) {
	prefix, err := registerOrderEvents(ctx, t.registry, topic)
	if err != nil {
		return tableCosts{}, err
	}
	const create = "topic create %s -p 3 -c table.enable=true -c table.commit.interval.ms=%d -c table.merge.enable=%t"
	if err := t.cli(ctx, fmt.Sprintf(create, topic, t.interval.Milliseconds(), merge)); err != nil {
		return tableCosts{}, err
	}
	return t.measure(ctx, &tableFeed{namespace: "millrace", topic: topic, prefix: prefix, pids: []int{t.node.Pid()}})
}

// measure runs the rounds of a feed, and deletes its topic.
func (t *tablesRun) measure(ctx context.Context, f *tableFeed) (costs tableCosts, _ error) {
	for round := -t.warm; round < t.rounds; round++ {
		before, err := usageOf(f.pids)
		if err != nil {
			return costs, err
		}
		gb, delay, err := t.deliver(ctx, f, t.records)
		if err != nil {
			return costs, err
		}
		after, err := usageOf(f.pids)
		if err != nil {
			return costs, err
		}
		rss, err := residentMB(f.pids[len(f.pids)-1])
		if err != nil {
			return costs, err
		}
		cpu := (after.cpuSeconds - before.cpuSeconds) / gb
		fmt.Printf("%s, round %d: %.2f GB, %.1f CPU-s/GB, complete %.1f s after the last acknowledgement\n", f.topic, round, gb, cpu, delay.Seconds())
		if round >= 0 {
			costs.cpuPerGB += cpu / float64(t.rounds)
			costs.rssMB = max(costs.rssMB, rss)
		}
	}
	// These records directly follow a commit, so they wait longest.
	for range t.rounds {
		_, delay, err := t.deliver(ctx, f, 1000)
		if err != nil {
			return costs, err
		}
		costs.delay = max(costs.delay, delay.Seconds())
	}
	return costs, t.cli(ctx, "topic delete --yes "+f.topic)
}

// deliver produces records, and waits until the catalog shows exactly the rows that were sent.
func (t *tablesRun) deliver(ctx context.Context, f *tableFeed, records int) (gb float64, delay time.Duration, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute+3*t.interval)
	defer cancel()
	bytes, err := f.produce(ctx, t.client, records)
	if err != nil {
		return 0, 0, err
	}
	acknowledged := time.Now()
	for rows := 0; f.namespace != "" && rows != f.sent; {
		if ctxtime.Sleep(ctx, 200*time.Millisecond) != nil || rows > f.sent {
			return 0, 0, fmt.Errorf("table %s has %d rows, want %d", f.topic, rows, f.sent)
		}
		if rows, err = t.visibleRows(ctx, f); err != nil {
			return 0, 0, err
		}
	}
	return float64(bytes) / 1e9, time.Since(acknowledged), nil
}

// visibleRows returns the row count of a table's current snapshot, or 0 if there is none yet.
func (t *tablesRun) visibleRows(ctx context.Context, f *tableFeed) (int, error) {
	url := fmt.Sprintf("http://%s/v1/namespaces/%s/tables/%s", t.catalog.Listen, f.namespace, f.topic)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusNotFound {
		return 0, fmt.Errorf("GET %s: %s", url, response.Status)
	}
	var table struct {
		Metadata struct {
			Current   int64 `json:"current-snapshot-id"`
			Snapshots []struct {
				ID      int64 `json:"snapshot-id"`
				Summary struct {
					Rows int `json:"total-records,string"`
				}
			}
		}
	}
	if err := json.NewDecoder(response.Body).Decode(&table); err != nil {
		return 0, err
	}
	for _, s := range table.Metadata.Snapshots {
		if s.ID == table.Metadata.Current {
			return s.Summary.Rows, nil
		}
	}
	return 0, nil
}
