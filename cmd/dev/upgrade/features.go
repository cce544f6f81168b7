package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/net/ports"
)

const (
	routedTopic = "clicks"
	upsertTopic = "prices"
	// routedBytes is the size of a record in routedTopic. It exceeds a probe of the bucket, and the cost of a PUT.
	routedBytes = 2048
)

// The parts of shop.yaml. A later version of the file declares only shopKept.
const (
	shopKept = `owner: shop
topics:
  orders: {partitions: 1, replicationFactor: 3, configs: {retention.ms: -1}}
`
	shopPruned = `  returns: {partitions: 1, replicationFactor: 3, configs: {retention.ms: -1}}
  existing: {partitions: 1}
quotas:
  - {user: checkout, producer_byte_rate: 10MB}
`
	// shopUser follows either version. The ledger has a hash of the password.
	shopUser = `users:
  checkout: {password: {file: password}}
...
`
	billingFile = `owner: billing
topics:
  invoices: {partitions: 1, replicationFactor: 3, configs: {retention.ms: -1}}
...
`
)

// featureContents is what clients saw of a featureCluster.
type featureContents struct {
	Contents *contents  `json:"contents"`
	Table    tableState `json:"table"`
}

// featureCluster is three brokers in three zones that use the stored formats of level 8. They share a working directory:
//
//	data/N, wal/N   the data directory and the wal.dir of broker N
//	bucket          the objects of the replication route
//	lake            the tables
type featureCluster struct {
	*broker.Cluster
	// first runs commands against broker 1.
	first *bucketBroker
	// metrics has the URL of each broker's metrics.
	metrics []string
	release release
}

func newFeatureCluster(ctx context.Context, r release, binary, dir string) (*featureCluster, error) {
	const nodes = 3
	// The line has no placeholder for the HTTP address, so it takes the one for a second listener.
	line := strings.NewReplacer("{data}", workDir+"data/{node}", "--http=", "--http={secure}").Replace(broker.MillraceClusterLine(binary))
	line = strings.Join([]string{
		line + " --rack {rack}" + r.flags(),
		"wal.dir=" + workDir + "wal/{node}",
		"table.url=file://" + workDir + "lake",
		"replication.route.url=file://" + workDir + "bucket",
		// With these, a few small records are enough traffic for the bucket.
		"replication.route.put.cost.bytes=256", "replication.route.linger.ms=100",
		// The test data must not expire as it ages.
		"offsets.retention.minutes=2147483647", "producer.id.expiration.ms=2147483647",
	}, " --override ")
	cluster, err := broker.ChooseCluster(ctx, line, dir, nodes, nil)
	if err != nil {
		return nil, err
	}
	addresses, err := ports.Addresses(nodes)
	if err != nil {
		return nil, err
	}
	first := &bucketBroker{Broker: cluster.Nodes[0], binary: binary, dir: dir}
	c := &featureCluster{Cluster: cluster, first: first, release: r}
	for i, b := range cluster.Nodes {
		b.WorkDir, b.Secure = dir, addresses[i]
		c.metrics = append(c.metrics, "http://"+addresses[i]+"/metrics")
	}
	return c, nil
}

func (c *featureCluster) start(ctx context.Context) error {
	if err := c.Start(ctx); err != nil {
		return err
	}
	return settled(ctx, c.Brokers())
}

// makeFeatures writes NAME.tar.gz, with the directories of a killed featureCluster, and NAME.json with its featureContents.
func makeFeatures(
	ctx context.Context, r release, binary, work, dir, kind string,
	fill func(*featureCluster, context.Context) (featureContents, error),
) error {
	name := r.dataOf(kind)
	work = filepath.Join(work, name)
	c, err := newFeatureCluster(ctx, r, binary, work)
	if err != nil {
		return err
	}
	want, err := fill(c, ctx)
	c.Kill()
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return save(want, work, filepath.Join(dir, name), func(path string) string {
		switch top, _, _ := strings.Cut(path, "/"); top {
		case "data", "wal", "bucket", "lake":
			return path
		}
		return ""
	})
}

// fill restarts the brokers halfway, so that some of the data is in checkpoints and the rest only in the WALs.
func (c *featureCluster) fill(ctx context.Context) (want featureContents, err error) {
	if err := c.start(ctx); err != nil {
		return want, err
	}
	if err := c.createTopics(ctx); err != nil {
		return want, err
	}
	if _, err := c.upsert(ctx, "apple:1", "bread:1", "cheese:1", "dates:1", "eggs:1", "figs:1", "grapes:1", "honey:1"); err != nil {
		return want, err
	}
	if err := c.restart(ctx); err != nil {
		return want, err
	}
	// The table gets position deletes for a replaced row and a deleted one.
	if want.Table, err = c.upsert(ctx, "cheese:", "apple:2"); err != nil {
		return want, err
	}
	if _, err := c.writeThroughBucket(ctx); err != nil {
		return want, err
	}
	want.Contents, err = read(ctx, c.Brokers())
	return want, err
}

func (c *featureCluster) restart(ctx context.Context) error {
	for _, b := range c.Nodes {
		if err := b.Stop(); err != nil {
			return err
		}
	}
	return c.start(ctx)
}

func (c *featureCluster) createTopics(ctx context.Context) error {
	if err := c.writeFiles(shopKept + shopPruned + shopUser); err != nil {
		return err
	}
	_, err := c.first.cli(ctx,
		"topic create "+routedTopic+" -p 1 -r 3 -c retention.ms=-1 -c replication.route=bucket",
		"topic create "+upsertTopic+" -p 1 -r 3 -c cleanup.policy=compact -c table.enable=true -c table.mode=upsert"+
			" -c table.commit.interval.ms=1000",
		// shop.yaml declares this topic, but has not created it, and so does not own it.
		"topic create existing -p 1 -r 3 -c retention.ms=-1",
		"apply shop.yaml billing.yaml",
		"produce orders first second")
	return err
}

// writeFiles writes the input of `millrace apply`.
func (c *featureCluster) writeFiles(shop string) error {
	for name, text := range map[string]string{"shop.yaml": shop, "billing.yaml": billingFile, "password": password} {
		if err := os.WriteFile(filepath.Join(c.first.dir, name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// upsert writes records of the form KEY:VALUE, where no value is a tombstone, and returns the table's state once it has them.
func (c *featureCluster) upsert(ctx context.Context, records ...string) (tableState, error) {
	_, err := c.first.cli(ctx, "produce "+upsertTopic+" --key-delimiter : --empty-as-null "+strings.Join(records, " "))
	if err != nil {
		return tableState{}, err
	}
	return c.first.tableState(ctx, upsertTopic)
}

// writeThroughBucket writes to routedTopic until the followers have downloaded records, and returns those that it wrote.
func (c *featureCluster) writeThroughBucket(ctx context.Context) (written []*kgo.Record, err error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	const maxRecords = 2000
	for len(written) < maxRecords {
		r := &kgo.Record{Topic: routedTopic, Value: fmt.Appendf(nil, "click %-*d", routedBytes, len(written))}
		if err := client.ProduceSync(ctx, r).FirstErr(); err != nil {
			return nil, err
		}
		written = append(written, r)
		downloaded, err := c.metric(ctx, `millrace_route_bytes_total{kind="get"}`)
		if err != nil {
			return nil, err
		}
		if downloaded >= 4*routedBytes {
			return written, nil
		}
	}
	return nil, fmt.Errorf("none of %d records was replicated through the bucket", maxRecords)
}

// metric returns the sum of a series over all brokers.
func (c *featureCluster) metric(ctx context.Context, series string) (sum float64, err error) {
	for _, url := range c.metrics {
		text, err := get(ctx, url)
		if err != nil {
			return 0, err
		}
		_, rest, found := strings.Cut(text, "\n"+series+" ")
		if !found {
			return 0, fmt.Errorf("%s has no series %s", url, series)
		}
		number, _, _ := strings.Cut(rest, "\n")
		value, err := strconv.ParseFloat(number, 64)
		if err != nil {
			return 0, err
		}
		sum += value
	}
	return sum, nil
}

func get(ctx context.Context, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(response.Body)
	return string(body), errors.Join(err, response.Body.Close())
}
