package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/net/ports"
)

const (
	tieredTopic = "events"
	password    = "the-password-of-alice"
	orderSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`
)

// bucketContents is what clients saw of the broker that wrote a bucket.
type bucketContents struct {
	AtBackup *contents `json:"atBackup"`
	AtEnd    *contents `json:"atEnd"`
}

// bucketBroker is a broker process with a file:// bucket. Its commands run in dir, which has the files that they name.
type bucketBroker struct {
	*broker.Broker
	binary, dir string
	// registry is the URL of its Schema Registry.
	registry string
}

func startBucketBroker(ctx context.Context, r release, binary, dir, data, bucket string, overrides ...string) (*bucketBroker, error) {
	files := map[string]string{"backup.key": strings.Repeat("07", 32), "password": password, "order.avsc": orderSchema}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	free, err := ports.Addresses(2)
	if err != nil {
		return nil, err
	}
	root := dir + "/"
	if runtime.GOOS == "linux" {
		root = workDir
	}
	line := strings.Join(append([]string{
		strings.Replace(broker.MillraceLine(binary), "{data}", root+data, 1) + " --registry=" + free[1] + r.flags(),
		"remote.storage.url=file://" + root + bucket, "log.cleaner.backoff.ms=50",
		// The test data must not expire as it ages.
		"offsets.retention.minutes=2147483647", "producer.id.expiration.ms=2147483647",
	}, overrides...), " --override ")
	b := &bucketBroker{broker.Command("millrace", line, dir, free[0]), binary, dir, "http://" + free[1]}
	b.Data, b.WorkDir = filepath.Join(dir, data), dir
	if err := b.Start(ctx); err != nil {
		return nil, err
	}
	if err := b.WaitURL(ctx, b.registry+"/subjects"); err != nil {
		return nil, errors.Join(err, b.Kill())
	}
	return b, nil
}

func (b *bucketBroker) brokers() []string { return []string{b.Listen} }

// cli runs commands until one fails, and returns the output of the last.
func (b *bucketBroker) cli(ctx context.Context, lines ...string) (out string, err error) {
	for _, line := range lines {
		out, err = run(ctx, b.dir, b.binary, append(strings.Fields(line), "--brokers", b.Listen)...)
		if err != nil {
			break
		}
	}
	return out, err
}

// makeBucket writes NAME.tar.gz, with a killed broker's data in 1 and its bucket in bucket, and NAME.json with their
// bucketContents.
func makeBucket(ctx context.Context, r release, binary, work, dir string) error {
	name := r.dataOf("bucket")
	work = filepath.Join(work, name)
	if err := os.MkdirAll(work, 0o755); err != nil {
		return err
	}
	b, err := startBucketBroker(ctx, r, binary, work, "1/millrace-data", "bucket/objects-data") // as byBroker expects
	if err != nil {
		return err
	}
	want, err := b.writeBucket(ctx)
	if err := errors.Join(err, b.Kill()); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return save(want, work, filepath.Join(dir, name), byBroker)
}

// writeBucket makes two backups, and writes to tiered, plain and compacted topics before, between and after them.
func (b *bucketBroker) writeBucket(ctx context.Context) (want bucketContents, err error) {
	if err := b.fill(ctx); err != nil {
		return want, err
	}
	for round := range 2 {
		if err := b.transactAcrossTopics(ctx, round); err != nil {
			return want, err
		}
		if err := b.awaitOnlyRemote(ctx); err != nil {
			return want, err
		}
		if _, err := b.cli(ctx, "backup --key-file backup.key"); err != nil {
			return want, err
		}
	}
	if want.AtBackup, err = read(ctx, b.brokers()); err != nil {
		return want, err
	}
	for _, topic := range []string{tieredTopic, "orders", "accounts"} {
		if _, err := b.cli(ctx, "produce "+topic+" --key late after-the-last-backup"); err != nil {
			return want, err
		}
	}
	if err := b.awaitOnlyRemote(ctx); err != nil {
		return want, err
	}
	want.AtEnd, err = read(ctx, b.brokers())
	return want, err
}

func (b *bucketBroker) fill(ctx context.Context) error {
	if err := fill(ctx, b.brokers(), 1); err != nil {
		return err
	}
	if err := transact(ctx, b.brokers()); err != nil {
		return err
	}
	if err := compacted(ctx, []*broker.Broker{b.Broker}); err != nil {
		return err
	}
	_, err := b.cli(ctx,
		"topic create "+tieredTopic+" -p 2 -c retention.ms=-1 -c remote.storage.enable=true -c local.retention.ms=100",
		"topic create jobs -p 1 -c retention.ms=-1",
		"config alter group workers --set share.auto.offset.reset=earliest",
		"produce jobs done",
		"consume jobs --share-group workers --count 1",
		"produce jobs waiting",
		"schema register orders-value order.avsc",
		"user add alice --password-file password")
	return err
}

// transactAcrossTopics commits two transactions, and aborts one between them.
func (b *bucketBroker) transactAcrossTopics(ctx context.Context, round int) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Listen), kgo.TransactionalID("across"))
	if err != nil {
		return err
	}
	defer client.Close()
	for n, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		var records []*kgo.Record
		for i := range 18 {
			records = append(records, &kgo.Record{Topic: []string{tieredTopic, "orders", "accounts"}[i%3],
				Key: fmt.Append(nil, "key ", i), Value: fmt.Appendf(nil, "transaction %d.%d, committed %v", round, n, end)})
		}
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		if err := client.EndTransaction(ctx, end); err != nil {
			return err
		}
	}
	return nil
}

var noLocalBytes = regexp.MustCompile(`"localBytes":\s*0\b`)

// awaitOnlyRemote waits until the records of the tiered topic are only in the bucket.
func (b *bucketBroker) awaitOnlyRemote(ctx context.Context) error {
	for {
		time.Sleep(2 * time.Second)
		out, err := b.cli(ctx, "remote status --json")
		if err != nil || noLocalBytes.MatchString(out) {
			return err
		}
	}
}
