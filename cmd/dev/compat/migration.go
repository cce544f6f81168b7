//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	mirrorArea    = "mirroring"
	migrationPage = "docs/coming-from-kafka.md"
	// applyLate declares a topic: on Kafka while the mirror runs, and on Millrace after the failover.
	applyLate = `printf '%s\n' 'owner: shop' 'topics: {late: {partitions: 3, configs: {retention.ms: 123456789}}}' ... | millrace apply -`
)

// migration follows the guide from three brokers of Apache Kafka to three of Millrace.
type migration struct {
	*procedure
	kafka, millrace *place
	// guide has the page's code blocks, with this run's addresses and directory.
	guide struct {
		properties, check, create, verify, status, cutOver, remove string
		failOver, audit, billing, shop                             string
		backAlone, back, again                                     string
	}
	consumers []*application
	streams   *application
	// rounds counts the calls of work.
	rounds int
	// open has a transaction open, and stopLoad ends the producers.
	open     *kgo.Client
	stopLoad func() error
}

func installMigration(ctx context.Context) (runner, error) {
	return installProcedure(ctx, mirrorArea, *kafkaVersion, func(p *procedure) []stage {
		p.classicGroups = kafkaMajor() == "3"
		x := &migration{procedure: p}
		return []stage{
			{"Kafka runs with TLS, SCRAM and ACLs", x.startClusters},
			{"producers, both kinds of groups and Kafka Streams run on Kafka", x.startApplications},
			{"mirror check and mirror create", x.create},
			{"mirror verify, after brokers on both sides were killed", x.killBrokers},
			{"three applications that share topics move one after another", x.moveApplications},
			{"they return to Kafka after writing here", x.returnApplications},
			{"a planned failover leaves the same contents and offsets", x.failOver},
			{"Java, librdkafka and franz-go continue with no record skipped or repeated", x.continueClients},
			{"Kafka Streams continues exactly once", x.continueStreams},
		}
	})
}

// readGuide applies pairs of old and new texts before its own replacements.
func (x *migration) readGuide(replace ...string) error {
	page, err := os.ReadFile(migrationPage)
	if err != nil {
		return err
	}
	steps, _, _ := strings.Cut(string(page), "\n## Commands")
	g, blocks := &x.guide, regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(steps, -1)
	into := []*string{
		&g.properties, &g.check, &g.create, &g.verify, &g.status, &g.cutOver, &g.remove,
		&g.failOver, &g.audit, &g.billing, &g.shop, &g.backAlone, &g.back, &g.again,
	}
	if len(blocks) != len(into) {
		return fmt.Errorf("%s has %d code blocks, want %d", migrationPage, len(blocks), len(into))
	}
	here := strings.NewReplacer(append(replace,
		"millrace:9092", x.millrace.at[0], "kafka:9093", x.kafka.cluster.Nodes[0].Secure, "/etc/millrace", x.dir)...)
	for i, block := range blocks {
		*into[i] = here.Replace(block[1])
	}
	return os.WriteFile(filepath.Join(x.dir, "kafka.properties"), []byte(g.properties), 0o600)
}

func (x *migration) startClusters(ctx context.Context) (err error) {
	if x.kafka, err = x.startKafka(ctx, 3); err != nil {
		return err
	}
	if x.millrace, err = x.startMillrace(ctx, "millrace", "", withACLs...); err != nil {
		return err
	}
	if err := x.readGuide(); err != nil {
		return err
	}
	if err := x.shell(ctx, x.kafka, "echo change-me > password; millrace user add mirror --password-file password"); err != nil {
		return err
	}
	return onCluster(x.kafka, func(c *cluster) error {
		_, err := kadm.NewClient(c).CreateACLs(ctx, kadm.NewACLs().ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:mirror").Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs))
		if err != nil {
			return err
		}
		_, err = kadm.NewClient(c).CreateACLs(ctx, kadm.NewACLs().ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:mirror").Groups("*").Clusters().Operations(kadm.OpDescribe))
		return err
	})
}

func (x *migration) startApplications(ctx context.Context) (err error) {
	if err := x.shell(ctx, x.kafka, `millrace topic create events payments orders moves counts -p 3
millrace topic create table -p 3 -c cleanup.policy=compact -c segment.ms=500 -c min.cleanable.dirty.ratio=0`); err != nil {
		return err
	}
	if kafkaMajor() == "3" { // topics with a long history have configs that Kafka 4 removed
		if err := x.await(ctx, x.kafka, "millrace config alter topic events --set message.downconversion.enable=false --set message.format.version=3.0"); err != nil {
			return err
		}
	}
	if err := commitAndAbort(ctx, x.kafka, 6, 30, 10, "events", "payments", "table", "table"); err != nil {
		return err
	}
	if err := x.order(ctx, x.kafka, 0); err != nil {
		return err
	}
	if err := x.startStreams(x.kafka); err != nil {
		return err
	}
	x.startLoad()
	if x.open, err = newProducer(x.kafka, kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute)); err != nil {
		return err
	}
	x.cleanups = append(x.cleanups, x.open.Close)
	x.consumers, err = x.startConsumers(x.kafka, "events")
	if err != nil {
		return err
	}
	for _, a := range x.consumers {
		if err := a.await(ctx, 200); err != nil {
			return err
		}
	}
	if err := transact(ctx, x.open, 9, 10, "payments"); err != nil {
		return err
	}
	return x.awaitCounts(ctx, x.kafka, orderCount/2)
}

// startLoad starts a producer for each codec.
func (x *migration) startLoad() {
	ctx, cancel := context.WithCancel(context.Background())
	all := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	var wg sync.WaitGroup
	failures := make([]error, len(all))
	for i, codec := range all {
		wg.Go(func() {
			c, err := newProducer(x.kafka, kgo.ProducerBatchCompression(codec))
			if err != nil {
				failures[i] = err
				return
			}
			defer c.Close()
			var sent kgo.FirstErrPromise
			for n := 0; ctx.Err() == nil; n++ {
				value := fmt.Append(nil, valuePrefix, codecs[i], n, strings.Repeat("x", compressible))
				c.Produce(context.Background(), &kgo.Record{Topic: []string{"events", "table"}[n%2], Partition: int32(n % rulePartitions), Key: fmt.Append(nil, n%60), Value: value}, sent.Promise())
				time.Sleep(25 * time.Millisecond)
			}
			defer time.AfterFunc(waitTime, c.Close).Stop()
			failures[i] = sent.Err()
		})
	}
	x.stopLoad = func() error {
		cancel()
		wg.Wait()
		return errors.Join(failures...)
	}
	x.cleanups = append(x.cleanups, cancel)
}

// order writes half of the orders for Kafka Streams.
func (x *migration) order(ctx context.Context, p *place, first int) error {
	c, err := newProducer(p)
	if err != nil {
		return err
	}
	defer c.Close()
	var records []*kgo.Record
	for n := first; n < first+orderCount/2; n++ {
		records = append(records, &kgo.Record{Topic: "orders", Partition: int32(n % rulePartitions), Key: fmt.Append(nil, n), Value: fmt.Append(nil, amount(n))})
	}
	return c.ProduceSync(ctx, records...).FirstErr()
}

func (x *migration) startStreams(p *place) (err error) {
	// Streams is idle when it is stopped, so nothing waits for this timeout. A busy machine must not reach it.
	const transactionMillis = "120000"
	x.streams, err = x.launch("streams", x.java.command(context.Background(), "Moves", p.brokers(), "orders", "moves", "counts", filepath.Join(x.dir, "state"), "classic", transactionMillis))
	return err
}

func (x *migration) awaitCounts(ctx context.Context, p *place, orders int) error {
	want := fmt.Sprintf("map[0:%d 1:%[1]d 2:%[1]d]", orders/rulePartitions)
	return until(ctx, "Kafka Streams has counted "+want, func() (bool, error) {
		got, err := (&suite{p: p}).counted(ctx, "counts")
		return got == want, cmp.Or(err, errors.New(got))
	})
}

func (x *migration) create(ctx context.Context) error {
	atOnce := strings.NewReplacer(" --rolling '*'", "") // as the guide says for a maintenance window
	x.guide.check, x.guide.create = atOnce.Replace(x.guide.check), atOnce.Replace(x.guide.create)
	if err := x.shell(ctx, x.millrace, x.guide.check, `passwords cannot be read.*\s+mirror`,
		`Streams group cannot move.*\s+moves-group`); err != nil {
		return err
	}
	if err := x.shell(ctx, x.millrace, x.guide.create, `events mirroring`); err != nil {
		return err
	}
	return x.shell(ctx, x.millrace, "millrace acl list; ! echo refused | millrace produce events", "User:mirror", "read-only mirror")
}

func (x *migration) killBrokers(ctx context.Context) error {
	if err := crash(ctx, x.millrace.cluster.Nodes[0]); err != nil {
		return err
	}
	if err := crash(ctx, x.kafka.cluster.Nodes[0]); err != nil {
		return err
	}
	if err := crash(ctx, x.millrace.cluster.Nodes[1]); err != nil {
		return err
	}
	if err := awaitInSync(ctx, x.kafka); err != nil {
		return err
	}
	if err := x.shell(ctx, x.kafka, applyLate); err != nil {
		return err
	}
	if err := commitAndAbort(ctx, x.kafka, 6, 30, 10, "events", "payments", "table", "late"); err != nil {
		return err
	}
	if err := awaitInSync(ctx, x.millrace); err != nil {
		return err
	}
	if err := x.await(ctx, x.millrace, "millrace topic describe late; millrace mirror status --wait", "123456789"); err != nil {
		return err
	}
	return x.shell(ctx, x.millrace, x.guide.verify, "same")
}

func (x *migration) failOver(ctx context.Context) error {
	x.streams.stop(syscall.SIGTERM)
	if err := x.stopLoad(); err != nil {
		return err
	}
	all, err := sortedValues(ctx, x.kafka, "events")
	if err != nil {
		return err
	}
	for _, a := range x.consumers { // idle, because kcat commits a record that arrives during its shutdown without printing it
		if err := a.await(ctx, len(all)); err != nil {
			return err
		}
		if err := awaitNoLag(ctx, x.kafka, "events", a.name); err != nil {
			return err
		}
		a.stop(syscall.SIGTERM)
	}
	// No group has read these records.
	if err := commitAndAbort(ctx, x.kafka, 3, 30, 10, "events"); err != nil {
		return err
	}
	if err := x.await(ctx, x.millrace, "! "+strings.TrimSpace(x.guide.failOver)+" --timeout 2s", "payments: a transaction is open"); err != nil {
		return err
	}
	if err := x.open.EndTransaction(ctx, kgo.TryAbort); err != nil {
		return err
	}
	if err := x.shell(ctx, x.millrace, x.guide.failOver, "nothing is missing"); err != nil {
		return err
	}
	for _, topic := range []string{"events", "payments", "table", "late", "orders", "moves", "counts"} {
		if err := sameTopic(ctx, x.millrace, x.kafka, topic, topic == "table"); err != nil {
			return err
		}
	}
	x.kafka.cluster.Kill()
	return x.shell(ctx, x.millrace, x.guide.remove+applyLate, "matches the files")
}

func (x *migration) continueClients(ctx context.Context) error {
	if err := x.startStreams(x.millrace); err != nil {
		return err
	}
	if err := x.produceWithAll(ctx, x.millrace, "events"); err != nil {
		return err
	}
	if err := commitAndAbort(ctx, x.millrace, 3, 30, 10, "events"); err != nil {
		return err
	}
	return x.continueConsumers(ctx, x.millrace, "events", x.consumers)
}

func (x *migration) continueStreams(ctx context.Context) error {
	if err := x.order(ctx, x.millrace, orderCount/2); err != nil {
		return err
	}
	if err := x.awaitCounts(ctx, x.millrace, orderCount); err != nil {
		return err
	}
	moved, all, err := readMoves(ctx, x.millrace, "orders", "moves", "moves-group")
	if err != nil {
		return err
	}
	return judge(moved, all)
}
