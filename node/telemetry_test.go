package node

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/encoding/protowire"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
)

func subscribeToClients(t *testing.T, b *Broker, metrics, intervalMs string) {
	t.Helper()
	r := partsOf(b).core.Store.Change(catalog.SetConfigs{Type: catalog.ResourceClientMetrics, Name: "all",
		Changes: []catalog.ConfigChange{{Name: "metrics", Value: metrics}, {Name: "interval.ms", Value: intervalMs}}}, partsOf(b).core.Host.Clock.Now().Add(time.Minute))
	if r.Error != wire.ErrNone {
		t.Fatal(r)
	}
}

// lagOfGroup returns an OTLP payload with one gauge for each topic.
func lagOfGroup(group string, topics ...string) []byte {
	field := func(number protowire.Number, parts ...[]byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
	}
	pair := func(key, value string) []byte {
		return append(field(1, []byte(key)), field(2, field(1, []byte(value)))...)
	}
	var points []byte
	for _, topic := range topics {
		points = append(points, field(1, protowire.AppendFixed64(protowire.AppendTag(nil, 6, protowire.Fixed64Type), 3), field(7, pair("topic", topic)))...)
	}
	return field(1, field(1, field(1, pair("group_id", group))), field(2, field(2, field(1, []byte("org.apache.kafka.consumer.lag")), field(5, points))))
}

func getSubscription(r *rawConn, id wire.UUID) *wire.GetTelemetrySubscriptionsResponse {
	return ask[*wire.GetTelemetrySubscriptionsResponse](r, &wire.GetTelemetrySubscriptionsRequest{ClientInstanceId: id}, 0)
}

func pushMetrics(r *rawConn, to *wire.GetTelemetrySubscriptionsResponse, codec int8, payload []byte) wire.ErrorCode {
	q := &wire.PushTelemetryRequest{ClientInstanceId: to.ClientInstanceId, SubscriptionId: to.SubscriptionId, CompressionType: codec, Metrics: payload}
	return ask[*wire.PushTelemetryResponse](r, q, 0).ErrorCode
}

func clientSeries(b *Broker, prefix string) (n int) {
	for _, m := range b.Metrics() {
		if strings.HasPrefix(m.Name, prefix) {
			n += len(m.Samples)
		}
	}
	return n
}

func TestTelemetryFollowsSubscriptions(t *testing.T) {
	b := newBroker(t)
	r := dialRaw(t, b)
	none := getSubscription(r, wire.UUID{})
	if none.ErrorCode != wire.ErrNone || none.ClientInstanceId.IsZero() || len(none.RequestedMetrics) > 0 || none.PushIntervalMs != 300_000 {
		t.Fatalf("got %+v, want an instance id and no metrics for five minutes", none)
	}
	subscribeToClients(t, b, "org.apache.kafka.consumer.", "3600000")
	if got := pushMetrics(r, none, 0, nil); got != wire.ErrUnknownSubscriptionId {
		t.Errorf("a push for the old subscription: got %v, want UNKNOWN_SUBSCRIPTION_ID", got)
	}
	sub := getSubscription(r, none.ClientInstanceId)
	if got := pushMetrics(r, sub, 0, lagOfGroup("g", "a", "b")); got != wire.ErrNone || clientSeries(b, "org_apache_kafka_consumer_lag") != 2 {
		t.Errorf("a push for %+v: got %v and %d series, want two", sub, got, clientSeries(b, "org_"))
	}
	if got := pushMetrics(r, sub, 0, nil); got != wire.ErrThrottlingQuotaExceeded {
		t.Errorf("an early push: got %v, want THROTTLING_QUOTA_EXCEEDED", got)
	}
	subscribeToClients(t, b, "", "3600000")
	getSubscription(r, none.ClientInstanceId)
	if clientSeries(b, "org_") != 0 {
		t.Errorf("%d series outlive their subscription, want none", clientSeries(b, "org_"))
	}
}

func TestTelemetryIsAdvertisedToLibrdkafkaOnlyWithASubscription(t *testing.T) {
	b := newBroker(t)
	check := func(software string, want int) {
		t.Helper()
		q := wire.NewApiVersionsRequest()
		q.ClientSoftwareName, q.ClientSoftwareVersion = software, "2.16.1"
		got := 0
		for _, api := range ask[*wire.ApiVersionsResponse](dialRaw(t, b), q, 3).ApiKeys {
			if api.ApiKey == wire.KeyGetTelemetrySubscriptions || api.ApiKey == wire.KeyPushTelemetry {
				got++
			}
		}
		if got != want {
			t.Errorf("%s: got %d telemetry APIs, want %d", software, got, want)
		}
	}
	check("librdkafka", 0)
	check("confluent-kafka-python", 0)
	check("apache-kafka-java", 2)
	subscribeToClients(t, b, "*", "3600000")
	check("confluent-kafka-python", 2)
}

func TestTelemetryPayloads(t *testing.T) {
	b := newBroker(t)
	subscribeToClients(t, b, "*", "3600000")
	gzipped := func(data []byte) []byte {
		var out bytes.Buffer
		w := gzip.NewWriter(&out)
		w.Write(data)
		w.Close()
		return out.Bytes()
	}
	r, tooLarge := dialRaw(t, b), make([]byte, 1<<20+1)
	for i, c := range []struct {
		codec   int8
		payload []byte
		want    wire.ErrorCode
	}{
		{1, gzipped(lagOfGroup("g", "t")), wire.ErrNone}, {0, nil, wire.ErrNone}, {-1, nil, wire.ErrUnsupportedCompressionType},
		{0, tooLarge, wire.ErrTelemetryTooLarge}, {1, gzipped(tooLarge), wire.ErrTelemetryTooLarge}, {0, []byte("junk"), wire.ErrInvalidRecord},
		{1, []byte("junk"), wire.ErrInvalidRecord}, {2, []byte("junk"), wire.ErrInvalidRecord}, {3, []byte("junk"), wire.ErrInvalidRecord}, {4, []byte("junk"), wire.ErrInvalidRecord},
	} {
		if got := pushMetrics(r, getSubscription(r, wire.UUID{}), c.codec, c.payload); got != c.want {
			t.Errorf("payload %d with codec %d: got %v, want %v", i, c.codec, got, c.want)
		}
	}
	if got := pushMetrics(r, &wire.GetTelemetrySubscriptionsResponse{}, 0, nil); got != wire.ErrInvalidRequest {
		t.Errorf("no instance id: got %v, want INVALID_REQUEST", got)
	}
}

func TestTelemetryOfAGroupNeedsPermissions(t *testing.T) {
	b := guardedBroker(t)
	subscribeToClients(t, b, "*", "3600000")
	r := dialFrom(t, b, strangerHost)
	pushMetrics(r, getSubscription(r, wire.UUID{}), 0, lagOfGroup("g", "open", "secret"))
	visible := func() string {
		send := func(payload []byte) ([]byte, error) {
			q := wire.NewDescribeLogDirsRequest()
			q.MillraceExplain = payload
			return ask[*wire.DescribeLogDirsResponse](r, q, 4).MillraceExplained, nil
		}
		q := &adminapi.ActivityRequest{Clients: &adminapi.TelemetryQuery{Group: "g"}}
		report, err := adminapi.CallActivity.Invoke(send, q)
		if err != nil {
			t.Fatal(err)
		}
		var values []adminapi.TelemetryValue
		for _, c := range report.Clients {
			values = append(values, c.Metrics...)
		}
		return fmt.Sprint(values)
	}
	allow(t, b, strangerHost, access.Describe, access.Topic, "open")
	if got := visible(); got != "[]" {
		t.Errorf("without DESCRIBE on the group: got %s, want nothing", got)
	}
	allow(t, b, strangerHost, access.Describe, access.Group, "g")
	if got, want := visible(), "[{org_apache_kafka_consumer_lag map[group_id:g topic:open] 3}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTelemetryOfFranzGo(t *testing.T) {
	b := newBroker(t)
	subscribeToClients(t, b, "org.apache.kafka.", "100")
	client := newClient(t, b)
	makeTopic(t, client, "t", 1)
	eventually(t, time.Minute, func() string {
		if err := client.ProduceSync(testContext(t), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
			return err.Error()
		}
		if clientSeries(b, "org_apache_kafka_producer_") == 0 {
			return "no metric of the producer is exported"
		}
		return ""
	})
}
