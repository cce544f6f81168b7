package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
	"millrace/net/ports"
)

const (
	// electedTopic has lost a record by an unclean election. Broker 3 has it in a set-aside copy.
	electedTopic = "elected"
	// grantedTopic is on brokers 2 and 3. Broker 2 holds the grant, and has the only copy of the last record.
	grantedTopic = "granted"
	// movingTopic is being reassigned from broker 1 to broker 2, at a rate that would take days.
	movingTopic = "moving"
	// rollingTopic belongs to the rolling mirror "legacy", which has released the group "billing".
	rollingTopic = "rolling"
)

// movingRecords is the contents of movingTopic, one record a line. It is too large for featureContents.
func movingRecords() string {
	var lines strings.Builder
	for n := range 8 {
		fmt.Fprintf(&lines, "%0*d\n", 512<<10, n)
	}
	return lines.String()
}

// fillUnfinished begins the operations whose state level 10 stores, and finishes none of them. Broker 3 is down when
// the data is saved.
func (c *featureCluster) fillUnfinished(ctx context.Context) (want featureContents, err error) {
	// The metadata records the source's address, so it gets a loopback address on which no other test listens.
	source, err := c.startSource(ctx, "127.0.10.1")
	if err != nil {
		return want, err
	}
	defer source.Kill() //nolint:errcheck // it may have ended already
	_, err = source.cli(ctx, "topic create "+rollingTopic+" -c retention.ms=-1", "produce "+rollingTopic+" direct")
	if err != nil {
		return want, err
	}
	if err := c.start(ctx); err != nil {
		return want, err
	}
	_, err = c.first.cli(ctx,
		"mirror create legacy --rolling "+rollingTopic+" --source "+source.Listen,
		"mirror status --wait",
		"produce "+rollingTopic+" forwarded",
		"consume "+rollingTopic+" --group billing --from-beginning --count 2")
	if err != nil {
		return want, err
	}
	// The restart puts the earlier state into checkpoints. The later state is only in the WALs.
	for _, step := range []func(context.Context) error{c.setCopyAside, c.restart, c.beginReassignment, c.takeGrant} {
		if err := step(ctx); err != nil {
			return want, err
		}
	}
	if want.Contents, err = c.readDuringOutage(ctx); err != nil {
		return want, err
	}
	delete(want.Contents.Topics, movingTopic)
	return want, c.first.await(ctx, "move list", movingTopic)
}

// startSource starts the single broker that the cluster mirrors, with its data in data/source.
func (c *featureCluster) startSource(ctx context.Context, host string) (*bucketBroker, error) {
	free, err := ports.Addresses(1)
	if err != nil {
		return nil, err
	}
	_, port, _ := strings.Cut(free[0], ":")
	binary, dir := c.first.binary, c.first.dir
	line := strings.Replace(broker.MillraceLine(binary), "{data}", workDir+"data/source", 1) + c.release.flags()
	b := &bucketBroker{Broker: broker.Command("source", line, dir, host+":"+port), binary: binary, dir: dir}
	b.WorkDir = dir
	if err := b.Start(ctx); err != nil {
		return nil, err
	}
	if err := b.WaitReady(ctx); err != nil {
		return nil, errors.Join(err, b.Kill())
	}
	return b, nil
}

// createOn creates a topic of one partition with an explicit assignment.
func (c *featureCluster) createOn(ctx context.Context, topic string, replicas ...int32) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.first.Listen))
	if err != nil {
		return err
	}
	defer client.Close()
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
		Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: new("-1")}},
	}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].ErrorCode)
}

// writeWithout creates a topic on two brokers, and writes one record before and one after it kills the second.
func (c *featureCluster) writeWithout(ctx context.Context, topic string, survivor, killed int32) error {
	if err := c.createOn(ctx, topic, survivor, killed); err != nil {
		return err
	}
	if _, err := c.first.cli(ctx, "produce "+topic+" on-both"); err != nil {
		return err
	}
	if err := c.Nodes[killed-1].Kill(); err != nil {
		return err
	}
	_, err := c.first.cli(ctx, "produce "+topic+" on-one")
	return err
}

func (c *featureCluster) takeGrant(ctx context.Context) error {
	return c.writeWithout(ctx, grantedTopic, 2, 3)
}

// setCopyAside elects broker 2, which lacks a record of electedTopic, and then starts broker 3, which has it.
func (c *featureCluster) setCopyAside(ctx context.Context) error {
	if err := c.writeWithout(ctx, electedTopic, 3, 2); err != nil {
		return err
	}
	if err := c.Nodes[2].Kill(); err != nil {
		return err
	}
	if err := c.Nodes[1].Start(ctx); err != nil {
		return err
	}
	if err := c.first.await(ctx, "topic elect-leaders --unclean "+electedTopic+":0", "surviving replica"); err != nil {
		return err
	}
	if err := c.Nodes[2].Start(ctx); err != nil {
		return err
	}
	if err := c.first.await(ctx, "recover copies list", electedTopic); err != nil {
		return err
	}
	return settled(ctx, c.Brokers())
}

func (c *featureCluster) beginReassignment(ctx context.Context) error {
	// The test expects the assignments that follow, and the balancer would change them for load.
	if _, err := c.first.cli(ctx, "balance pause"); err != nil {
		return err
	}
	if err := c.createOn(ctx, movingTopic, 1); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(c.first.dir, "records"), []byte(movingRecords()), 0o600); err != nil {
		return err
	}
	_, err := c.first.cli(ctx,
		"produce "+movingTopic+" --compression none --file records",
		"move start "+movingTopic+":0 --to 2 --exactly --throttle 10 --reason unfinished")
	return err
}

// await repeats a command until it succeeds, and its output matches a regular expression.
func (b *bucketBroker) await(ctx context.Context, line, pattern string) error {
	for want := regexp.MustCompile(pattern); ; {
		out, err := b.cli(ctx, line)
		if err == nil && want.MatchString(out) {
			return nil
		}
		if ctxtime.Sleep(ctx, time.Second) != nil {
			return errors.Join(fmt.Errorf("%s: got %q, want %q", line, out, pattern), err)
		}
	}
}
