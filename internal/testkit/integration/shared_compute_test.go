package integration_test

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
	"millrace/internal/server/web/webtest"
	"millrace/node/schemas"
)

func postSchemaText(c *webtest.Cluster, subject, format, text string) webtest.Response {
	body, _ := json.Marshal(map[string]string{"schemaType": format, "schema": text}) // strings always encode
	return c.Admin().Do("POST", "/subjects/"+subject+"/versions", string(body), "Content-Type", "application/json")
}

// produceInOneBatch returns the first error.
func produceInOneBatch(t *testing.T, c *webtest.Cluster, topic string, count int, value []byte) error {
	k := c.Kafka(kgo.ManualFlushing(), kgo.MaxBufferedRecords(count), kgo.DisableIdempotentWrite())
	first := kgo.AbortingFirstErrPromise(k)
	for range count {
		k.Produce(t.Context(), &kgo.Record{Topic: topic, Value: value}, first.Promise())
	}
	return errors.Join(k.Flush(t.Context()), first.Err())
}

func TestValidationHasOneBudgetForABatch(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	var doubling strings.Builder
	for i := range 16 {
		fmt.Fprintf(&doubling, `"d%d":{"allOf":[{"$ref":"#/definitions/d%d"},{"$ref":"#/definitions/d%[2]d"}]},`, i, i+1)
	}
	for topic, s := range map[string]struct {
		format, text string
		payload      []byte
		want         error
	}{
		"json": {"JSON", `{"$ref":"#/definitions/d0","definitions":{` + doubling.String() + `"d16":{}}}`, []byte("1"),
			kerr.InvalidRecord},
		// The limit for each Avro record keeps the costliest ones within a batch's budget.
		"avro": {"AVRO", `{"type":"array","items":"null"}`, append(binary.AppendVarint(nil, 8000), 0), nil},
	} {
		// A batch that is begun again must not have been stamped.
		c.Topic(topic, 1, "millrace.value.schema.check", "full", "message.timestamp.type", "LogAppendTime")
		var registered struct{ ID uint32 }
		postSchemaText(c, topic+"-value", s.format, s.text).Want(http.StatusOK).JSON(&registered)
		value := append(binary.BigEndian.AppendUint32([]byte{0}, registered.ID), s.payload...)
		if err := produceInOneBatch(t, c, topic, 5, value); err != nil {
			t.Errorf("%s: got %v for five costly records, want them accepted", topic, err)
		}
		if err := produceInOneBatch(t, c, topic, 5000, value); !errors.Is(err, s.want) {
			t.Errorf("%s: got %v for 5,000 costly records, want %v", topic, err, s.want)
		}
	}
}

func TestRegistryKeepsToItsShareOfTheMemory(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Change: func(o *millrace.Options) { o.Memory = 64 << 20 }})
	record := func(name string, bytes int) string {
		return `{"type":"record","name":"` + name + `","fields":[],"doc":"` + strings.Repeat("x", bytes) + `"}`
	}
	postSchemaText(c, "logs.first-value", "AVRO", record("First", 10)).Want(http.StatusOK)
	var records []*kgo.Record
	for i := range 40 {
		value, _ := json.Marshal(map[string]any{"id": 100 + i, "schema": record(fmt.Sprint("R", i), 900_000)})
		key := fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"shop.t%d-value","version":1,"magic":1}`, i)
		records = append(records, &kgo.Record{Topic: schemas.Topic, Key: key, Value: value})
	}
	k := c.Kafka(kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(40))
	if err := k.ProduceSync(t.Context(), records...).FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("got %v for 36 MB in %s, want INVALID_RECORD", err, schemas.Topic)
	}
	postSchemaText(c, "logs.second-value", "AVRO", record("Second", 10)).Want(http.StatusOK)
	postSchemaText(c, "shop.more-value", "AVRO", record("More", 900_000)).
		Want(http.StatusUnprocessableEntity, "8 MiB of the broker's memory", "shop.more")
	c.Admin().Get("/schemas/ids/100").Want(http.StatusOK, "R0")
	c.Admin().Do("DELETE", "/subjects/shop.t0-value", "").Want(http.StatusOK)
	c.Admin().Do("DELETE", "/subjects/shop.t0-value?permanent=true", "").Want(http.StatusOK)
	postSchemaText(c, "shop.more-value", "AVRO", record("More", 900_000)).Want(http.StatusOK)
}

// TestLargeRecordsUnderAMemoryLimit runs alone, since a broker without a limit would lift that of the process.
func TestLargeRecordsUnderAMemoryLimit(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Change: func(o *millrace.Options) { o.Memory = 64 << 20 }})
	var registered struct{ ID uint32 }
	postSchemaText(c, "avro-value", "AVRO", `{"type":"array","items":{"type":"record","name":"F","fields":[{"name":"`+
		strings.Repeat("x", 600)+`","type":"boolean"}]}}`).Want(http.StatusOK).JSON(&registered)
	flags := binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, registered.ID), 20_000)
	k := c.Kafka(kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(16<<20))
	for topic, value := range map[string][]byte{
		"avro":    append(flags, make([]byte, 20_001)...),
		"escapes": []byte(strings.Repeat(`<"`, 1<<20)),
	} {
		c.Topic(topic, 1)
		if err := k.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		c.Admin().Get("/t/"+topic).Want(http.StatusOK, `"value":{"base64":"`)
	}
	c.Admin().Get("/ui/topics/avro/records/0/0").Want(http.StatusOK, "memory limit allows")
	if got := c.Admin().Get("/ui/topics/escapes/records/export"); !strings.Contains(got.Body, "memory limit allows") {
		t.Errorf("the export: got %.200s, want a refusal that names the memory limit", got.Body)
	}
}
