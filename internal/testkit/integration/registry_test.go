package integration_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/internal/client/admin"
	"millrace/internal/format/schema"
	"millrace/node"
	"millrace/node/schemas"
)

const patience = time.Minute

type registryFixture struct {
	testing.TB
	node   *node.Broker
	client admin.Client
}

func startRegistry(t testing.TB) *registryFixture {
	b, err := millrace.Start(t.Context(), millrace.Options{Dir: t.TempDir(), Properties: map[string]string{
		"offsets.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0",
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &registryFixture{t, b.Node(), admin.NewClient(c, patience)}
}

func (f *registryFixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *registryFixture) register(subject, text string) (v *schemas.Version, err error) {
	_, err = f.node.Schemas().Change(patience, func(m *schemas.Image) (records []schemas.Record, err error) {
		v, records, err = m.Register(subject, schemas.Candidate{Type: schemas.Avro, Text: text})
		return records, err
	})
	return v, err
}

func (f *registryFixture) wantReadOnly(reason string) {
	f.Helper()
	if _, err := f.register("refused", `"long"`); !errors.Is(err, schemas.ErrReadOnly) || !strings.Contains(err.Error(), reason) {
		f.Errorf("registering: got %v, want schemas.ErrReadOnly with %q", err, reason)
	}
}

func TestConcurrentChangesAndRecreatedTopic(t *testing.T) {
	f := startRegistry(t)
	var wg sync.WaitGroup
	for i := range 20 {
		wg.Go(func() {
			if _, err := f.register(fmt.Sprint("s", i), fmt.Sprintf(`{"type":"fixed","name":"f","size":%d}`, i)); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if m := f.node.Schemas().Local(); m.Len() != 20 || m.HighestID(".") != 20 {
		t.Errorf("got %d schemas up to id %d, want 20 of 20", m.Len(), m.HighestID("."))
	}
	unprotect := []kadm.AlterConfig{{Name: "millrace.deletion.protection", Value: new("false")}}
	_, err := f.client.Admin.AlterTopicConfigs(t.Context(), unprotect, schemas.Topic)
	f.must(err)
	_, err = f.client.Admin.DeleteTopic(t.Context(), schemas.Topic)
	f.must(err)
	if m, err := f.node.Schemas().Latest(patience); err != nil || m.Len() != 0 {
		t.Errorf("after deleting the topic: got %d schemas and %v, want none", m.Len(), err)
	}
	if v, err := f.register("s", `"int"`); err != nil || v.ID != 1 {
		t.Errorf("in a new topic: got %+v and %v, want id 1", v, err)
	}
}

func TestReadOnlyBesideAnotherRegistry(t *testing.T) {
	f := startRegistry(t)
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType, join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = "schema-registry", "sr", 600_000, 600_000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "v0"}}
	for range 2 { // the first response assigns the member id
		joined, err := join.RequestWith(t.Context(), f.client.Kafka)
		f.must(err)
		join.MemberID = joined.MemberID
	}
	f.wantReadOnly("another registry")
	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Group, leave.Members = join.Group, []kmsg.LeaveGroupRequestMember{{MemberID: join.MemberID}}
	_, err := leave.RequestWith(t.Context(), f.client.Kafka)
	f.must(err)
	_, err = f.register("s", `"int"`)
	f.must(err)
}

func TestProduceAt(t *testing.T) {
	f := startRegistry(t)
	f.must(f.node.CreateTopic("t", 1, 1, nil))
	for _, step := range []struct{ expect, next int64 }{{1, 0}, {0, 0}, {0, 2}, {3, 2}, {2, 2}} {
		base, err := f.client.ProduceAt(t.Context(), "t", 0, step.expect, kgo.StringRecord("a"), kgo.StringRecord("b"))
		conflict, _ := errors.AsType[*admin.OffsetConflict](err)
		appended := err == nil && base == step.next
		refused := conflict != nil && conflict.Actual == step.next
		if (step.expect == step.next && !appended) || (step.expect != step.next && !refused) {
			t.Errorf("expecting %d where the next offset is %d: got offset %d and %v", step.expect, step.next, base, err)
		}
	}
}

func TestValidation(t *testing.T) {
	f := startRegistry(t)
	const order = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"n","type":"string"}]}`
	var v *schemas.Version
	for _, subject := range []string{"id-value", "full-value", "keys-key", "shop.Order", "both-shop.Order"} {
		var err error
		v, err = f.register(subject, order)
		f.must(err)
	}
	const on, strategy = "confluent.value.schema.validation", "redpanda.value.subject.name.strategy"
	for topic, configs := range map[string]map[string]string{
		"id": {on: "true"}, "other": {on: "true"}, "full": {"millrace.value.schema.check": "full"}, "keys": {"redpanda.key.schema.id.validation": "true"},
		"named": {on: "true", strategy: "io.confluent.kafka.serializers.subject.RecordNameStrategy"},
		"both":  {on: "true", strategy: "TopicRecordNameStrategy"}, "neither": {on: "true", strategy: "TopicRecordNameStrategy"},
	} {
		f.must(f.node.CreateTopic(topic, 1, 1, configs))
	}
	if err := f.node.CreateTopic("bad", 1, 1, map[string]string{on: "true", "millrace.value.schema.check": "none"}); err == nil {
		t.Error("contradictory configs: got no error, want one")
	}
	good, short := schema.Frame(v.ID, []byte("\x02a")), schema.Frame(v.ID, []byte("\x08a"))
	header := []kgo.RecordHeader{{Key: "__value_schema_id", Value: append([]byte{1}, v.GUID[:]...)}}
	next := map[string]int64{}
	for _, c := range []struct {
		topic  string
		record kgo.Record
		want   string
	}{
		{"id", kgo.Record{Value: short}, ""},
		{"id", kgo.Record{Value: []byte("text")}, "record 1: the value has no schema id"},
		{"id", kgo.Record{Value: schema.Frame(99, nil)}, "record 1: schema 99 of the value is not registered"},
		{"other", kgo.Record{Value: good}, "is registered, but not under the subject other-value"},
		{"full", kgo.Record{Value: good}, ""},
		{"full", kgo.Record{Value: good[5:], Headers: header}, ""},
		{"full", kgo.Record{Value: short}, "record 1: the value does not match schema 1"},
		{"keys", kgo.Record{Key: good, Value: []byte("text")}, ""},
		{"keys", kgo.Record{Key: []byte{}}, "the key has no schema id"},
		{"named", kgo.Record{Value: good}, ""},
		{"both", kgo.Record{Value: good}, ""},
		{"neither", kgo.Record{Value: good}, "not under the subject neither-shop.Order"},
	} {
		_, err := f.client.ProduceAt(t.Context(), c.topic, 0, next[c.topic], &kgo.Record{}, &c.record)
		if err == nil {
			next[c.topic] += 2
		}
		refusal, _ := errors.AsType[admin.TopicError](err)
		refused := errors.Is(err, kerr.InvalidRecord) && strings.Contains(refusal.Detail, c.want)
		if (c.want == "" && err != nil) || (c.want != "" && !refused) {
			t.Errorf("%s, value %q: got %v (%s), want %q", c.topic, c.record.Value, err, refusal.Detail, c.want)
		}
	}
}

// BenchmarkRegister measures registrations, one after another.
func BenchmarkRegister(b *testing.B) {
	f := startRegistry(b)
	for i := 0; b.Loop(); i++ {
		_, err := f.register(fmt.Sprint("s", i), fmt.Sprintf(`{"type":"fixed","name":"f","size":%d}`, i))
		f.must(err)
	}
}
