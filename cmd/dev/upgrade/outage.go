package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
)

const (
	queueTopic    = "payments"
	debeziumTopic = "customers"
	// pairTopic has two replicas, and a partition for each pair of brokers.
	pairTopic = "pairs"
)

// fillDuringOutage uses the stored formats of level 9, and then kills broker 3. The partitions of pairTopic that it had
// continue on their other broker, rescued at level 9 and by a grant from level 10 on.
func (c *featureCluster) fillDuringOutage(ctx context.Context) (want featureContents, err error) {
	if err := c.start(ctx); err != nil {
		return want, err
	}
	_, err = c.first.cli(ctx,
		"topic create "+pairTopic+" -p 3 -r 2 -c retention.ms=-1",
		"topic create "+debeziumTopic+" -p 1 -r 3 -c cleanup.policy=compact -c table.enable=true -c table.mode=upsert"+
			" -c table.envelope=debezium -c table.commit.interval.ms=1000",
		"topic create "+queueTopic+" -p 1 -r 3 -c retention.ms=-1 -c millrace.share.deliver.at=timestamp",
		"config alter group ledger --set millrace.share.order=key --set share.auto.offset.reset=earliest",
		"produce "+queueTopic+" --key ann open deposit close",
		"consume "+queueTopic+" --share-group ledger --count 1")
	if err != nil {
		return want, err
	}
	if err := c.writePairs(ctx, "on-both"); err != nil {
		return want, err
	}
	if _, err := c.change(ctx, event{"r", 1, "ann"}, event{"r", 2, "bob"}, event{"c", 3, "cy"}); err != nil {
		return want, err
	}
	if err := c.restart(ctx); err != nil {
		return want, err
	}
	if want.Table, err = c.change(ctx, event{"u", 1, "anne"}, event{"d", 2, "bob"}); err != nil {
		return want, err
	}
	if err := c.Nodes[2].Kill(); err != nil {
		return want, err
	}
	if err := c.awaitPairReplicas(ctx, 1, 1, 2); err != nil {
		return want, err
	}
	if err := c.writePairs(ctx, "during-the-outage"); err != nil {
		return want, err
	}
	want.Contents, err = c.readDuringOutage(ctx)
	return want, err
}

// readDuringOutage reads the contents while broker 3 is down. Listing the groups fails until that broker is fenced.
func (c *featureCluster) readDuringOutage(ctx context.Context) (*contents, error) {
	for {
		got, err := read(ctx, c.Brokers()[:2])
		if err == nil || ctxtime.Sleep(ctx, time.Second) != nil {
			return got, err
		}
	}
}

func (c *featureCluster) writePairs(ctx context.Context, value string) error {
	for partition := range 3 {
		if _, err := c.first.cli(ctx, fmt.Sprintf("produce %s -p %d %s", pairTopic, partition, value)); err != nil {
			return err
		}
	}
	return nil
}

// awaitPairReplicas waits until the partitions of pairTopic have these numbers of in-sync replicas, in ascending
// order. Only broker 3 may be out of sync, and only where one replica is left.
func (c *featureCluster) awaitPairReplicas(ctx context.Context, want ...int) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.first.Listen))
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		topics, err := kadm.NewClient(client).ListTopics(ctx, pairTopic)
		var got []int
		for _, p := range topics[pairTopic].Partitions {
			alone := len(p.ISR) == 1 && slices.Equal(p.OfflineReplicas, []int32{3})
			if p.Leader >= 0 && (alone || len(p.ISR) == len(p.Replicas)) {
				got = append(got, len(p.ISR))
			}
		}
		slices.Sort(got)
		if slices.Equal(got, want) {
			return nil
		}
		if ctxtime.Sleep(ctx, 200*time.Millisecond) != nil {
			return fmt.Errorf("%s: got %v replicas in sync and error %v, want %v", pairTopic, got, err, want)
		}
	}
}

// event is a change of a row in the source of debeziumTopic. op is Debezium's code for its kind.
type event struct {
	op   string
	id   int
	name string
}

// The schemas that Kafka Connect's JsonConverter puts into each record.
const (
	idField   = `{"field":"id","type":"int32"}`
	rowSchema = `"type":"struct","optional":true,"name":"shop.public.customers.Value","fields":[` + idField +
		`,{"field":"name","type":"string"},{"field":"born","type":"int32","name":"io.debezium.time.Date"}]`
	keySchema   = `{"type":"struct","name":"shop.public.customers.Key","fields":[` + idField + `]}`
	eventSchema = `{"type":"struct","name":"shop.public.customers.Envelope","fields":[` +
		`{"field":"before",` + rowSchema + `},{"field":"after",` + rowSchema + `},` +
		`{"field":"source","type":"struct","fields":[{"field":"connector","type":"string"}]},` +
		`{"field":"op","type":"string"}]}`
)

// line returns the event's record as KEY|VALUE.
func (e event) line() string {
	before, after := "null", fmt.Sprintf(`{"id":%d,"name":%q,"born":%d}`, e.id, e.name, 7000+e.id)
	if e.op == "d" {
		before, after = after, before
	}
	payload := fmt.Sprintf(`{"before":%s,"after":%s,"source":{"connector":"postgresql"},"op":%q}`, before, after, e.op)
	return fmt.Sprintf(`{"schema":%s,"payload":{"id":%d}}|{"schema":%s,"payload":%s}`, keySchema, e.id, eventSchema, payload)
}

// change writes events to debeziumTopic, and returns the table's state once it has them.
func (c *featureCluster) change(ctx context.Context, events ...event) (tableState, error) {
	var lines strings.Builder
	for _, e := range events {
		lines.WriteString(e.line() + "\n")
	}
	if err := os.WriteFile(filepath.Join(c.first.dir, "events"), []byte(lines.String()), 0o600); err != nil {
		return tableState{}, err
	}
	if _, err := c.first.cli(ctx, "produce "+debeziumTopic+" --key-delimiter | --file events"); err != nil {
		return tableState{}, err
	}
	return c.first.tableState(ctx, debeziumTopic)
}
