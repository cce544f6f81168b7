package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	broker "millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
	"millrace/node/config"
)

const zoneRecordBytes = 500_000

// startZones starts brokers 1 and 2 in zone a and broker 3 in zone b. Topic t has one record, on broker 1 alone.
func startZones(t *testing.T, networks string) *webtest.Cluster {
	c := webtest.Start(t, webtest.Options{
		Brokers: 3, Properties: map[string]string{config.ClientRackNetworks: networks, "balance.enable": "false"},
		Change: func(o *broker.Options) { o.Rack = []string{"a", "a", "b"}[o.NodeID-1] },
	})
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "t", NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}},
	}}
	if r, err := q.RequestWith(t.Context(), c.Kafka()); err != nil || r.Topics[0].ErrorCode != 0 {
		t.Fatalf("create the topic: got %+v and error %v", r, err)
	}
	produceForZones(t, c)
	return c
}

func produceForZones(t *testing.T, c *webtest.Cluster) {
	producer := c.Kafka(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.UnknownTopicRetries(-1))
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, zoneRecordBytes)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func consumeInRack(t *testing.T, c *webtest.Cluster, rack string) {
	consumer := c.Kafka(kgo.ConsumeTopics("t"), kgo.Rack(rack))
	defer consumer.Close()
	if fetches := consumer.PollFetches(t.Context()); fetches.NumRecords() != 1 {
		t.Fatalf("in rack %q: got %d records and error %v, want 1", rack, fetches.NumRecords(), fetches.Err())
	}
}

// zoneRecords returns the traffic of topic t since the start, in records, as cross-zone/same-zone/unknown for each cause.
func zoneRecords(t *testing.T, c *webtest.Cluster) string {
	r := millrace("", "zones", "--since-start", "--json", "--brokers", c.Brokers[0].Addr())
	var bill admin.ZoneBill
	if err := json.Unmarshal([]byte(r.out), &bill); err != nil || r.code != cli.ExitOK || len(bill.Topics) != 1 {
		t.Fatalf("got %+v and error %v, want one topic", r, err)
	}
	of := func(b adminapi.ZoneBytes) string {
		return fmt.Sprintf("%d/%d/%d", b.CrossZone/zoneRecordBytes, b.SameZone/zoneRecordBytes, b.Unknown/zoneRecordBytes)
	}
	l := bill.Topics[0]
	return fmt.Sprintf("replication %s repair %s producers %s consumers %s", of(l.Replication), of(l.Repair), of(l.Producers), of(l.Consumers))
}

func TestZonesCountsEachCause(t *testing.T) {
	c := startZones(t, "")
	addr := c.Brokers[0].Addr()
	for _, rack := range []string{"a", "b", "b", "", "elsewhere", "elsewhere"} {
		consumeInRack(t, c, rack)
	}
	if got, want := zoneRecords(t, c), "replication 0/0/0 repair 0/0/0 producers 0/0/1 consumers 2/1/3"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	r := millrace("", "zones", "--since-start", "--brokers", addr)
	if want := "t 0 B 0 B unknown >= 1.0 MB"; !strings.Contains(strings.Join(strings.Fields(r.out), " "), want) {
		t.Errorf("got %+v, want the row %q", r, want)
	}

	var assignment kadm.AlterPartitionAssignmentsReq
	assignment.Assign("t", 0, []int32{1, 2, 3})
	if _, err := c.Kadm().AlterPartitionAssignments(t.Context(), assignment); err != nil {
		t.Fatal(err)
	}
	webtest.Eventually(t, "the reassignment", func() bool {
		moving, err := c.Kadm().ListPartitionReassignments(t.Context(), kadm.TopicsSet{"t": {0: {}}})
		return err == nil && len(moving.Sorted()) == 0
	})
	produceForZones(t, c)
	// A busy machine may cause retransmissions, which count too.
	webtest.Eventually(t, "a copy of each record for the other zone", func() bool {
		got := zoneRecords(t, c)
		return !strings.Contains(got, "replication 0/") && !strings.Contains(got, "repair 0/")
	})

	c.Stop(2)
	r = millrace("", "zones", "--period", "1s", "--brokers", addr)
	if r.code != cli.ExitInconclusive || !strings.Contains(r.out, "Broker 3 is not counted") {
		t.Errorf("without broker 3: got %+v, want exit code 8, and that it is not counted", r)
	}
}

func TestZonesKnowsClientsByNetwork(t *testing.T) {
	c := startZones(t, "a=127.0.0.0/8,b=127.0.0.0/24")
	consumeInRack(t, c, "a")
	if got, want := zoneRecords(t, c), "replication 0/0/0 repair 0/0/0 producers 1/0/0 consumers 1/0/0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestZonesNeedsRacks(t *testing.T) {
	addr := webtest.Start(t, webtest.Options{}).Brokers[0].Addr()
	r := millrace("", "zones", "--brokers", addr)
	if r.code != cli.ExitInconclusive || r.out != "Broker 1 is not counted: it has no broker.rack.\n" {
		t.Errorf("got %+v, want exit code 8 and no figures", r)
	}
	millrace("", "zones", "--price-gb", "-1").wantError(t, cli.ExitUsage, "is not a price")
	millrace("", "zones", "--period", "0s").wantError(t, cli.ExitUsage, "at least 1s")
	millrace("", "zones", "--period", "5s", "--since-start").wantError(t, cli.ExitUsage, "exclude each other")
	_, err := broker.Start(t.Context(), broker.Options{
		Dir: t.TempDir(), Listen: "127.0.0.1:0", Properties: map[string]string{config.ClientRackNetworks: "a=10.0.0.0/8"},
	})
	if err == nil || !strings.Contains(err.Error(), "needs broker.rack") {
		t.Errorf("networks without a rack: got error %v, want a refusal", err)
	}
}
