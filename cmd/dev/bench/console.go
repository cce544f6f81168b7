//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
	"millrace/net/ports"
)

// consoleBench measures the web console on a large cluster.
type consoleBench struct {
	line                       string
	topics, partitions, groups int
	offsets, records, rounds   int
	settle, idle               time.Duration
}

// consoleCluster is a cluster with its first node's console.
type consoleCluster struct {
	*broker.Cluster
	url string
}

func runConsole(ctx context.Context, args []string) error {
	b := &consoleBench{}
	flags := flag.NewFlagSet("console", flag.ExitOnError)
	flags.StringVar(&b.line, "broker", broker.MillraceClusterLine("build/millrace"), "the command line of a node")
	flags.IntVar(&b.topics, "topics", 200, "topics")
	flags.IntVar(&b.partitions, "partitions", 100, "partitions per topic")
	flags.IntVar(&b.groups, "groups", 10_000, "consumer groups")
	flags.IntVar(&b.offsets, "offsets", 10, "committed offsets per group")
	flags.IntVar(&b.records, "records", 300_000, "JSON records in the topic that is searched")
	parent := flags.String("dir", "", "directory for the brokers' data (default the temporary directory)")
	flags.IntVar(&b.rounds, "rounds", 9, "requests per page")
	flags.DurationVar(&b.settle, "settle", 20*time.Second, "pause before the idle measurement")
	flags.DurationVar(&b.idle, "idle", 30*time.Second, "duration of the idle measurement; 0 skips it")
	flags.Parse(args) //nolint:errcheck // it exits
	dir, err := os.MkdirTemp(*parent, "millrace-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	modes := []string{"off", "on"}
	if b.idle == 0 {
		modes = modes[1:]
	}
	var clusters []consoleCluster
	for _, mode := range modes {
		c, err := broker.ChooseCluster(ctx, b.line, filepath.Join(dir, mode), 3, nil)
		if err != nil {
			return err
		}
		defer c.Kill()
		began := time.Now()
		url, err := startConsole(ctx, c, mode)
		if err == nil {
			err = b.fill(ctx, c)
		}
		if err != nil {
			return fmt.Errorf("preparing the cluster with --console=%s: %w\n%s", mode, err, c.Nodes[0].LogTail())
		}
		fmt.Fprintf(os.Stderr, "prepared the cluster with --console=%s in %.0f s: %s\n", mode, time.Since(began).Seconds(), url)
		clusters = append(clusters, consoleCluster{c, url})
	}
	on := clusters[len(clusters)-1]
	if err := b.measurePages(ctx, on); err != nil {
		return err
	}
	if err := b.measureSearch(ctx, on); err != nil || b.idle == 0 {
		return err
	}
	return b.measureIdle(ctx, clusters[0], on)
}

func startConsole(ctx context.Context, c *broker.Cluster, mode string) (url string, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	addresses, err := ports.Addresses(len(c.Nodes))
	if err != nil {
		return "", err
	}
	for i, b := range c.Nodes {
		if err := b.Prepare(ctx); err != nil {
			return "", err
		}
		if err := b.StartArgs(append(b.Args(), "--http="+addresses[i], "--console="+mode)); err != nil {
			return "", err
		}
	}
	return "http://" + addresses[0] + "/ui/", awaitCluster(ctx, c)
}

// fill creates the topics and groups. Each group is one record behind in the first partitions of a topic; the others are empty.
func (b *consoleBench) fill(ctx context.Context, c *broker.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer client.Close()
	var records []*kgo.Record
	offsets := make([]kadm.Offsets, b.topics)
	for t := range b.topics {
		topic := fmt.Sprintf("crowd-%04d", t)
		_, err := kadm.NewClient(client).CreateTopic(ctx, int32(b.partitions), int16(len(c.Nodes)), nil, topic)
		if err != nil {
			return fmt.Errorf("create topic %s: %w", topic, err)
		}
		for p := range int32(min(b.offsets, b.partitions)) {
			records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte("{}")})
			offsets[t].AddOffset(topic, p, 0, -1)
		}
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	offsetsOf := func(group int) kadm.Offsets { return offsets[group%b.topics] }
	if err := commitInParallel(ctx, client, b.groups, offsetsOf); err != nil {
		return err
	}
	return b.fillSearched(ctx, c)
}

// commitInParallel creates the groups group-0, group-1 and so on by committing their offsets.
func commitInParallel(ctx context.Context, client *kgo.Client, groups int, offsets func(group int) kadm.Offsets) error {
	errs := make([]error, 64)
	var committers sync.WaitGroup
	for i := range errs {
		committers.Go(func() {
			for g := i; g < groups && errs[i] == nil; g += len(errs) {
				errs[i] = kadm.NewClient(client).CommitAllOffsets(ctx, fmt.Sprint("group-", g), offsets(g))
			}
		})
	}
	committers.Wait()
	return cmp.Or(errs...)
}

// awaitLag waits until the brokers' periodic measurement has reached every group: before that, the pages have less to do.
func awaitLag(ctx context.Context, c consoleCluster) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		var body bytes.Buffer
		if err := readPage(ctx, c.url+"groups?sort=lag&json", &body); err != nil || !bytes.Contains(body.Bytes(), []byte(`"lag":0`)) {
			return err
		}
		if err := ctxtime.Sleep(ctx, 500*time.Millisecond); err != nil {
			return fmt.Errorf("waiting for the lag of all groups: %w", err)
		}
	}
}

func (b *consoleBench) measurePages(ctx context.Context, c consoleCluster) error {
	if err := awaitLag(ctx, c); err != nil {
		return err
	}
	fmt.Printf("%d partitions, %d groups with %d offsets each\n\n", b.topics*b.partitions, b.groups, b.offsets)
	fmt.Printf("| page | first request, ms | median of %d, ms | slowest, ms |\n|---|---:|---:|---:|\n", b.rounds)
	for _, path := range []string{
		"", "topics", "topics?q=crowd-01", "topics?sort=-size", "topics/crowd-0001", "topics/crowd-0001/consumers", "topics/crowd-0001/configs",
		"groups", "groups?q=group-99", "groups?sort=-lag", "groups/group-1", "brokers", "brokers/reassignments", "brokers/transactions",
		"topics/crowd-0001/records", "topics/events/records", "topics/events/records?from=oldest", "topics/events/records?key=event-7",
	} {
		if err := b.timeRow("/ui/"+path, func() error { return readPage(ctx, c.url+path, io.Discard) }); err != nil {
			return err
		}
	}
	return nil
}

// timeRow repeats a request, and prints its row of the table.
func (b *consoleBench) timeRow(name string, request func() error) error {
	var ms []float64
	for range b.rounds {
		began := time.Now()
		if err := request(); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		ms = append(ms, time.Since(began).Seconds()*1000)
	}
	fmt.Printf("| %s | %.0f | %.0f | %.0f |\n", name, ms[0], median(ms), slices.Max(ms))
	return nil
}

func readPage(ctx context.Context, url string, into io.Writer) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("got %s, want 200", response.Status)
	}
	_, err = io.Copy(into, response.Body)
	return err
}

// measureIdle observes both clusters during the same time, so that the machine affects them alike.
func (b *consoleBench) measureIdle(ctx context.Context, off, on consoleCluster) error {
	var used [2][2]usage
	for i, pause := range []time.Duration{b.settle, b.idle} {
		err := ctxtime.Sleep(ctx, pause)
		for j, c := range []consoleCluster{off, on} {
			if err == nil {
				used[j][i], err = usageOf(c.Pids())
			}
		}
		if err != nil {
			return err
		}
	}
	fmt.Printf("\n| idle for %v, three nodes together | %% of a core | resident MiB |\n|---|---:|---:|\n", b.idle)
	for j, mode := range []string{"off", "on"} {
		fmt.Printf("| --console=%s | %.2f | %.0f |\n", mode, 100*(used[j][1].cpuSeconds-used[j][0].cpuSeconds)/b.idle.Seconds(), used[j][1].rssMB)
	}
	return nil
}
