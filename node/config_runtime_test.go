package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/net/wire"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// TestConfigsChangeAtRuntime sets the bound of batches for all brokers, for this one and for a topic, and produces.
func TestConfigsChangeAtRuntime(t *testing.T) {
	if err := changeConfigs(t); err != nil {
		t.Error(err)
	}
}

// changeConfigs says what is wrong when configs change while a connection produces.
func changeConfigs(t *testing.T) error {
	b := newBroker(t)
	makeTopic(t, newClient(t, b), "t", 1)
	r := dialRaw(t, b)
	produced := func() wire.ErrorCode {
		q := produceRequest("t", -1, rawBatch(40, nil)) // of about 380 bytes
		return ask[*wire.ProduceResponse](r, q, 9).Responses[0].PartitionResponses[0].ErrorCode
	}
	for _, step := range []struct {
		kind                int8
		name, config, value string
		want                wire.ErrorCode
	}{
		{4, "", "log.retention.ms", "100000000", wire.ErrNone},
		{4, "", "message.max.bytes", "100", wire.ErrMessageTooLarge},
		{4, "1", "message.max.bytes", "1000", wire.ErrNone},
		{2, "t", "max.message.bytes", "50", wire.ErrMessageTooLarge},
		{2, "t", "retention.ms", "5000000", wire.ErrMessageTooLarge},
		{2, "t", "max.message.bytes", "", wire.ErrNone},
		{4, "1", "message.max.bytes", "", wire.ErrMessageTooLarge},
		{4, "", "message.max.bytes", "", wire.ErrNone},
	} {
		if err := alterConfig(r, step.kind, step.name, step.config, step.value); err != nil {
			return err
		}
		if code := produced(); code != step.want {
			return fmt.Errorf("after %s=%s for %d %q: %v, want %v", step.config, step.value, step.kind, step.name, code, step.want)
		}
	}
	q := wire.NewDescribeConfigsRequest()
	q.Resources = []wire.DescribeConfigsRequestResource{{ResourceType: 2, ResourceName: "t", ConfigurationKeys: []string{"retention.ms"}}}
	if c := ask[*wire.DescribeConfigsResponse](r, q, 4).Results[0].Configs[0]; core.StringValue(c.Value) != "5000000" || c.ConfigSource != 1 {
		return fmt.Errorf("retention.ms is %s from %d", core.StringValue(c.Value), c.ConfigSource)
	}
	return nil
}

// alterConfig sets one config, or deletes it when the value is empty.
func alterConfig(r *rawConn, kind int8, name, config, value string) error {
	q := wire.NewIncrementalAlterConfigsRequest()
	q.Resources = []wire.IncrementalAlterConfigsRequestAlterConfigsResource{{ResourceType: kind, ResourceName: name,
		Configs: []wire.IncrementalAlterConfigsRequestAlterableConfig{{Name: config, Value: &value}}}}
	if value == "" {
		q.Resources[0].Configs[0].ConfigOperation = 1
	}
	a := ask[*wire.IncrementalAlterConfigsResponse](r, q, 1).Responses[0]
	if a.ErrorCode != wire.ErrNone {
		return fmt.Errorf("%s=%s: %v %s", config, value, a.ErrorCode, core.StringValue(a.ErrorMessage))
	}
	return nil
}

// TestConnectionBoundsChangeAtRuntime lets connections in, and no more, as the configs of the moment say.
func TestConnectionBoundsChangeAtRuntime(t *testing.T) {
	b := newBroker(t)
	admin := dialRaw(t, b) // the only connection that stays
	for _, step := range []struct {
		name, config, value string
		admitted            bool
	}{
		{"", "max.connections.per.ip", "1", false},
		{"", "max.connections.per.ip.overrides", "127.0.0.1:2", true},
		{"", "max.connections", "1", false},
		{"1", "max.connections", "2", true},
		{"", "max.connections.per.ip.overrides", "", false},
		{"", "max.connections.per.ip", "", true},
	} {
		if err := alterConfig(admin, 4, step.name, step.config, step.value); err != nil {
			t.Fatal(err)
		}
		other := dialRaw(t, b)
		if step.admitted {
			ask[*wire.ApiVersionsResponse](other, wire.NewApiVersionsRequest(), 0)
		} else if !other.closed() {
			t.Errorf("after %s=%s a connection more is let in", step.config, step.value)
		}
		other.conn.Close()
		for partsOf(b).core.Server.Numbers.Connections.Load() > 1 {
			time.Sleep(time.Millisecond)
		}
	}
	if err := alterConfig(admin, 4, "", "max.connections.per.ip.overrides", "here"); err == nil {
		t.Error("a bound that is none was taken")
	}
}

// TestCleaningChangesAtRuntime starts a broker that never gets to compacting, and has it compact.
func TestCleaningChangesAtRuntime(t *testing.T) {
	c := testConfig()
	c.Properties = map[string]string{"log.cleaner.backoff.ms": "86400000", "log.cleaner.io.max.bytes.per.second": "1"}
	b, _ := startBroker(t, t.TempDir(), c)
	cl, admin := newClient(t, b, kgo.ProducerBatchCompression(kgo.NoCompression())), dialRaw(t, b)
	makeTopic(t, cl, "t", 2, "cleanup.policy", "compact", "segment.bytes", "1048576", "min.cleanable.dirty.ratio", "0")
	for partition := range int32(2) {
		for range 5 { // a segment holds two
			r := &kgo.Record{Topic: "t", Partition: partition, Key: []byte("k"), Value: make([]byte, 500_000)}
			if err := cl.ProduceSync(testContext(t), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	for config, value := range map[string]string{
		"log.cleaner.dedupe.buffer.size": "2097152", "log.cleaner.threads": "2", "log.cleaner.backoff.ms": "10",
		"log.cleaner.io.max.bytes.per.second": "1e9",
	} {
		if err := alterConfig(admin, 4, "", config, value); err != nil {
			t.Fatal(err)
		}
	}
	for ctx := testContext(t); partsOf(b).core.Store.Cleaner.Counters().Removed.Load() < 2; time.Sleep(time.Millisecond) {
		if ctx.Err() != nil {
			t.Fatal("nothing was compacted")
		}
	}
	want := store.CompactionOptions{Every: 10 * time.Millisecond, Rate: 1e9, Memory: 2 << 20, Threads: 2}
	if got := partsOf(b).core.StoreOptions().Cleaning(partsOf(b).core.Store.Catalog()); got != want {
		t.Errorf("%+v is in force, want %+v", got, want)
	}
}
