//go:build linux

package main

import (
	"context"
	_ "embed"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/kafka"
)

var kafkaVersion = flag.String("kafka", kafka.Version, `the release of Apache Kafka in the checks on and from kafka`)

// kafkaMajor returns the first number of --kafka.
func kafkaMajor() string {
	major, _, _ := strings.Cut(*kafkaVersion, ".")
	return major
}

// commandsText has the checks of the commands that work with Apache Kafka, after a description of its format.
//
//go:embed commands.txt
var commandsText string

// exitsFunction is the shell function `exits CODE COMMAND...`.
const exitsFunction = `exits() { want=$1; shift; got=0; "$@" || got=$?; [ $got = $want ] || { echo "got exit code $got, want $want"; return 1; }; }`

// commandRun runs Millrace's commands against Apache Kafka. That has one broker, so a change that was seen once stays visible.
type commandRun struct {
	*procedure
	kafka, millrace *place
}

func installCommands(ctx context.Context) (runner, error) {
	return installProcedure(ctx, "tools", *kafkaVersion, func(p *procedure) []stage {
		x := &commandRun{procedure: p}
		stages := []stage{{"Kafka runs with an open transaction", x.setUp}}
		for _, check := range strings.Split(commandsText, "\n# ")[1:] {
			title, text, _ := strings.Cut(check, "\n")
			name, major, limited := strings.Cut(title, ", on Kafka ")
			if !limited || major == kafkaMajor() {
				stages = append(stages, stage{name, func(ctx context.Context) error { return x.follow(ctx, text) }})
			}
		}
		return stages
	})
}

// startKafka starts brokers of the release in --kafka, which have an authorizer and a second listener with TLS and SASL.
func (x *procedure) startKafka(ctx context.Context, brokers int) (*place, error) {
	login, err := makeAccess(ctx, x.dir)
	if err != nil {
		return nil, err
	}
	configs := slices.Concat(secureSettings(x.dir), settings, kafkaSettings, []string{fmt.Sprint("default.replication.factor=", brokers),
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000"})
	c, err := broker.KafkaCluster(ctx, *kafkaVersion, filepath.Join(x.dir, "kafka"), brokers, nil, configs...)
	if c, err = securePorts(c, login, err); err != nil {
		return nil, err
	}
	for _, b := range c.Nodes {
		b.JavaOptions = jvm // JVMs that optimize their code starve the clients
	}
	return x.start(ctx, c)
}

// withACLs are the configs of a Millrace that takes over Kafka's ACLs.
var withACLs = []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}

func (x *commandRun) setUp(ctx context.Context) (err error) {
	if x.kafka, err = x.startKafka(ctx, 1); err != nil {
		return err
	}
	if x.millrace, err = x.startMillrace(ctx, "millrace", "", withACLs...); err != nil {
		return err
	}
	if err := x.shell(ctx, x.kafka, "millrace topic create payments -p 3"); err != nil {
		return err
	}
	open, err := newProducer(x.kafka, kgo.TransactionalID("stuck"), kgo.TransactionTimeout(15*time.Minute))
	if err != nil {
		return err
	}
	x.cleanups = append(x.cleanups, open.Close)
	return transact(ctx, open, 3, 10, "payments")
}

// follow runs the commands of one check.
func (x *commandRun) follow(ctx context.Context, text string) error {
	prelude := fmt.Sprintf("%s\nSECURE=%s TARGET=%s\n", exitsFunction, x.kafka.cluster.Nodes[0].Secure, x.millrace.brokers())
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		line, repeats := strings.CutPrefix(line, "? ")
		run := x.shell
		if repeats {
			run = x.await
		}
		parts := strings.Split(line, " => ")
		if err := run(ctx, x.kafka, prelude+parts[0], parts[1:]...); err != nil {
			return err
		}
	}
	return nil
}
