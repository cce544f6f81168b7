//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/install"
	"millrace/internal/system/ctxtime"
	"millrace/net/ports"
)

const (
	clientsRoundTrip = 20 * time.Millisecond
	clientsHold      = 2 * time.Minute
	quietRecords     = 30
)

// clientMigration follows the guide with a service for each client at its defaults. A service writes the topic of its
// group's name. It reads that, and the topic quiet, which gets its first records while the group runs nowhere. It runs
// until its input ends, and prints "acked KEY", "read KEY" and "failed ERROR".
type clientMigration struct {
	rollingMigration
	// avroPython, scripts and goService locate the programs.
	avroPython, scripts, goService string
	// oldRegistry is a broker that stands in for Kafka's registry. registries has the URL for each cluster.
	oldRegistry *place
	registries  map[*place]string
	// services has all instances of each group, the oldest first.
	names    []string
	services map[string][]*instance
}

func installClientMigration(ctx context.Context) (_ runner, err error) {
	var tools clientMigration
	if tools.python, err = pythonClient(ctx, "service.py"); err != nil {
		return nil, err
	}
	if tools.avroPython, err = serializersPython(ctx); err != nil {
		return nil, err
	}
	if tools.scripts, err = nodeModules(ctx); err != nil {
		return nil, err
	}
	if tools.goService, err = filepath.Abs(filepath.Join("build", "compat-service")); err != nil {
		return nil, err
	}
	if err := install.Run(ctx, ".ci/tools", "go", "build", "-o", tools.goService, "./compat/service"); err != nil {
		return nil, err
	}
	return installProcedure(ctx, mirrorArea, *kafkaVersion, func(p *procedure) []stage {
		x := new(tools)
		x.procedure, x.registries, x.services = p, map[*place]string{}, map[string][]*instance{}
		x.names = append(x.groups(), "kafka-python", "kafkajs", "sarama", "kafka-go")
		return []stage{
			{"Kafka runs at a round trip of 20 ms", x.startDistant},
			{"seven clients run on Kafka at their defaults, librdkafka with Avro", x.startOnKafka},
			{"each waits for two minutes without an error", x.holdAll},
			{"each group continues here", x.releaseAll},
			{"sarama goes back alone, and moves again", x.returnOne},
			{"the cutover restarts no client, and the registry takes new schemas", x.finish},
			{"no record is lost, reordered, skipped or repeated", x.judgeAll},
		}
	})
}

// startWithRegistry starts one broker, and returns the URL of its Schema Registry.
func (x *clientMigration) startWithRegistry(ctx context.Context, name string) (*place, string, error) {
	http, err := ports.Addresses(1)
	if err != nil {
		return nil, "", err
	}
	c, err := broker.ChooseCluster(ctx, broker.MillraceLine(x.binary)+http[0], filepath.Join(x.dir, name), 1, nil)
	if err != nil {
		return nil, "", err
	}
	p, err := x.start(ctx, c)
	return p, "http://" + http[0], err
}

func (x *clientMigration) startDistant(ctx context.Context) error {
	detour := func(from, _ int, address string) (string, error) {
		if from != 0 {
			return address, nil
		}
		return x.delayProxy(address, clientsRoundTrip)
	}
	c, err := broker.KafkaCluster(ctx, *kafkaVersion, filepath.Join(x.dir, "kafka"), 1, detour)
	if err != nil {
		return err
	}
	c.Nodes[0].JavaOptions = jvm
	if x.kafka, err = x.start(ctx, c); err != nil {
		return err
	}
	if x.oldRegistry, x.registries[x.kafka], err = x.startWithRegistry(ctx, "registry"); err != nil {
		return err
	}
	target, url, err := x.startWithRegistry(ctx, "millrace")
	if err != nil {
		return err
	}
	x.millrace, x.registries[target] = target, url
	// As the guide says for a Kafka without TLS, SASL and ACLs.
	return x.readGuide("kafka:9093", x.kafka.at[0],
		" --source-config /etc/millrace/kafka.properties", "", " --fence", "")
}

func (x *clientMigration) startService(group string, at *place) error {
	i := &instance{name: fmt.Sprint(group, "-", len(x.services[group])), at: at}
	x.services[group] = append(x.services[group], i)
	ctx, args := context.Background(), []string{at.brokers(), group, i.name}
	cmd := exec.Command(x.goService, args...)
	switch group {
	case "java-classic", "java-consumer":
		cmd = x.java.command(ctx, "Service", args...)
	case "kafka-python":
		cmd = x.python(ctx, args...)
	case "librdkafka":
		cmd = exec.Command(x.avroPython, append(x.python(ctx, args...).Args[1:], x.registries[at])...)
	case "kafkajs":
		cmd = exec.Command("node", append([]string{filepath.Join(x.scripts, "service.js")}, args...)...)
	}
	return x.startProcess(i, cmd)
}

func (x *clientMigration) newest(group string) *instance {
	return x.services[group][len(x.services[group])-1]
}

// each runs the steps in turn, each for all groups.
func (x *clientMigration) each(steps ...func(group string) error) error {
	for _, step := range steps {
		for _, group := range x.names {
			if err := step(group); err != nil {
				return fmt.Errorf("%s: %w", group, err)
			}
		}
	}
	return nil
}

// progress returns a step that waits until a group's newest instance has read a record that it writes from now on.
func (x *clientMigration) progress(ctx context.Context) func(group string) error {
	return func(group string) error {
		i := x.newest(group)
		earlier := len(i.lines("acked"))
		err := until(ctx, i.name+" reads what it writes", func() (bool, error) {
			read := i.lines("read")
			wasRead := func(key string) bool { return slices.Contains(read, key) }
			return slices.ContainsFunc(i.lines("acked")[earlier:], wasRead) || i.failure() != nil, nil
		})
		return errors.Join(i.failure(), err)
	}
}

func produceAll(ctx context.Context, p *place, records []*kgo.Record) error {
	c, err := newProducer(p, kgo.ProducerBatchCompression(kgo.NoCompression())) // kafkajs has only gzip
	if err != nil {
		return err
	}
	defer c.Close()
	return c.ProduceSync(ctx, records...).FirstErr()
}

func (x *clientMigration) startOnKafka(ctx context.Context) error {
	create := "millrace topic create _schemas -p 1 -c cleanup.policy=compact; millrace topic create quiet -p 3\n" +
		"millrace topic create -p 1 " + strings.Join(x.names, " ")
	if err := x.shell(ctx, x.kafka, create); err != nil {
		return err
	}
	// sarama gives up while Kafka is still creating its offsets topic.
	coordinated := func(group string) error {
		return until(ctx, "Kafka coordinates the group", func() (bool, error) {
			_, err := onClusterValue(x.kafka, func(c *cluster) (kadm.OffsetResponses, error) {
				return kadm.NewClient(c).FetchOffsets(ctx, group)
			})
			return err == nil, err
		})
	}
	start := func(group string) error { return x.startService(group, x.kafka) }
	if err := x.each(coordinated, start, x.progress(ctx)); err != nil {
		return err
	}
	schemas, err := readStable(ctx, x.oldRegistry, "_schemas", kgo.ReadUncommitted())
	if err != nil {
		return err
	}
	return produceAll(ctx, x.kafka, schemas) // where Confluent's registry would have stored them
}

func (x *clientMigration) holdAll(ctx context.Context) error {
	if err := x.shell(ctx, x.millrace, x.guide.check+x.guide.create+x.guide.verify, "_schemas mirroring"); err != nil {
		return err
	}
	err := x.each(
		func(group string) error { return x.startService(group, x.millrace) },
		func(group string) error { return x.await(ctx, x.millrace, x.guide.status, group+" is waiting") })
	if err != nil {
		return err
	}
	if err := ctxtime.Sleep(ctx, clientsHold); err != nil {
		return err
	}
	return x.each(func(group string) error {
		i := x.newest(group)
		if read, written := len(i.lines("read")), len(i.lines("acked")); read > 0 || written == 0 {
			return errors.Join(i.failure(), fmt.Errorf("got %d reads and %d writes, want only writes", read, written))
		}
		return i.failure()
	})
}

// releaseAll stops the old instances together, so that the quiet topic's records arrive before the first release.
func (x *clientMigration) releaseAll(ctx context.Context) error {
	stopped := make(chan error, len(x.names))
	for _, group := range x.names {
		go func() { stopped <- x.services[group][0].stop() }()
	}
	time.Sleep(3 * time.Second)
	var records []*kgo.Record
	for n := range int32(quietRecords) {
		records = append(records, &kgo.Record{Topic: "quiet", Partition: n % 3, Key: fmt.Append(nil, "quiet:", n)})
	}
	if err := produceAll(ctx, x.millrace, records); err != nil {
		return err
	}
	return x.each(func(string) error { return <-stopped }, x.progress(ctx))
}

func (x *clientMigration) returnOne(ctx context.Context) error {
	const group = "sarama"
	for _, to := range []*place{x.kafka, x.millrace} {
		if err := x.newest(group).stop(); err != nil {
			return err
		}
		if to == x.kafka {
			if err := x.shell(ctx, x.millrace, strings.ReplaceAll(x.guide.backAlone, "billing", group)); err != nil {
				return err
			}
		}
		if err := x.startService(group, to); err != nil {
			return err
		}
		if err := x.progress(ctx)(group); err != nil {
			return err
		}
	}
	return nil
}

func (x *clientMigration) finish(ctx context.Context) error {
	x.oldRegistry.cluster.Kill()
	if err := x.await(ctx, x.millrace, x.guide.status, "nothing is left to move"); err != nil {
		return err
	}
	if err := x.shell(ctx, x.millrace, x.guide.cutOver, "nothing is missing"); err != nil {
		return err
	}
	x.kafka.cluster.Kill()
	register := `echo '"string"' > new.avsc; millrace schema register new-value new.avsc --registry ` +
		x.registries[x.millrace]
	if err := x.shell(ctx, x.millrace, x.guide.remove+register); err != nil {
		return err
	}
	return x.each(x.progress(ctx))
}

func (x *clientMigration) judgeAll(ctx context.Context) error {
	return x.each(func(group string) error { return x.newest(group).stop() }, func(group string) error {
		records, err := readStable(ctx, x.millrace, group, kgo.ReadUncommitted())
		var stored, read []string
		for _, r := range records {
			stored = append(stored, string(r.Key))
		}
		for _, i := range x.services[group] {
			own, _ := splitByPrefix(stored, i.name+":")
			err = errors.Join(err, i.failure(), sameLines("the writes of "+i.name, own, i.lines("acked")))
			read = append(read, i.lines("read")...)
		}
		quiet, read := splitByPrefix(read, "quiet:")
		distinct := len(slices.Compact(slices.Sorted(slices.Values(quiet))))
		if len(quiet) != quietRecords || distinct != quietRecords {
			return fmt.Errorf("got %d reads of %d quiet records, want each of %d once",
				len(quiet), distinct, quietRecords)
		}
		// The group's first position follows its auto.offset.reset, and it stops before its last writes.
		first, last := slices.Index(stored, read[0]), slices.Index(stored, read[len(read)-1])
		if first < 0 || last < first {
			return fmt.Errorf("got reads from offset %d to %d, want a range of the log", first, last)
		}
		return errors.Join(err, sameLines("the reads", read, stored[first:last+1]))
	})
}

func splitByPrefix(keys []string, prefix string) (with, without []string) {
	for _, key := range keys {
		if strings.HasPrefix(key, prefix) {
			with = append(with, key)
		} else {
			without = append(without, key)
		}
	}
	return with, without
}
