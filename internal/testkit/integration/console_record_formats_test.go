package integration_test

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/browse"
	"millrace/internal/server/web/webtest"
)

func TestSearchAndFormats(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	c.Topic("orders", 1)
	k.Do("POST", "/subjects/orders-value/versions", `{"schema":"{\"type\":\"record\",\"name\":\"O\",\"fields\":[{\"name\":\"total\",\"type\":\"int\"}]}"}`,
		"Content-Type", "application/json").Want(200)
	const id = "123e4567-e89b-12d3-a456-426614174000"
	if err := c.Kafka(kgo.DefaultProduceTopic("orders")).ProduceSync(t.Context(),
		&kgo.Record{Key: []byte("Refund-1"), Value: []byte(`{"note": "Gr\u00fc\u00dfe", "id": 7}`)},
		&kgo.Record{Key: []byte("\x00\x00\x00\x00\x00\x00\x00\x61"), Value: []byte("\x40\x04\x00\x00\x00\x00\x00\x00")},
		&kgo.Record{Key: []byte(id), Value: []byte(`say "hi") || <b>`), Headers: []kgo.RecordHeader{{Key: "reason", Value: []byte("a REFUND")}}},
		&kgo.Record{Key: []byte("\x12\x3e\x45\x67\xe8\x9b\x12\xd3\xa4\x56\x42\x66\x14\x17\x40\x00"), Value: []byte("\x00\x00\x00\x00\x01\xe0\x01")},
		&kgo.Record{},
	).FirstErr(); err != nil {
		t.Fatal(err)
	}
	search := func(pairs ...string) string {
		v := url.Values{"from": {"oldest"}}
		for pair := range slices.Chunk(pairs, 2) {
			v.Set(pair[0], pair[1])
		}
		return ordersPage + "records?" + v.Encode()
	}
	for address, want := range map[string][]int64{
		search("contains", "refund"): {0, 2}, search("filter", "refund"): {0, 2}, search("contains", "reason"): {2},
		search("contains", "GRÜßE"): {0}, search("contains", `"id":7`): {0}, search("contains", `"hi") || <b>`): {2},
		search("contains", `"total":112`): {3}, search("contains", "97"): {1}, search("contains", "E89B-12d3"): {2, 3},
		search("contains", "refund", "filter", "offset > 0"): {2}, search("contains", "null"): nil, search("contains", "r.f"): nil,
		search("key-format", "int64", "filter", "key == 97"): {1}, search("value-format", "float64", "filter", "value > 2.4"): {1},
		search("key-format", "int64", "filter", "key == null"): {4}, search("key-format", "uuid", "filter", `key.endsWith("4000")`): {2, 3},
		search("key-format", "int64", "key", "97"): {1}, search("key-format", "uuid", "key", strings.ToUpper(id)): {2, 3},
		search("filter", `key == "\x00\x00\x00\x00\x00\x00\x00a"`): {1},
	} {
		var page struct{ Records []browse.Match }
		k.Get(address + "&json").Want(200).JSON(&page)
		var got []int64
		for _, r := range page.Records {
			got = append(got, r.Offset)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got the offsets %v, want %v", address, got, want)
		}
	}
	k.Get(search("filter", "refund")).Want(200, "searched for as text")
	k.Get(search("contains", "value.id > 1")).Want(200, "An expression belongs under")
	lacks(t, k.Get(search("contains", `"hi") || <b>`)).Want(200, "1 found"), "|| <b>")
	for _, filter := range []string{"vlaue.id > 1", "value.id = 1", "value.id gt 1", `key.contains("a"`} {
		k.Get(search("filter", filter)).Want(422, "At character")
	}
	k.Get(search("key-format", "int16", "key", "70000")).Want(422, "range of int16")
	k.Get(search("format", "int64")).Want(422, `class="error"`)
	k.Get(search("key-format", "int32", "filter", "key == 1")).Want(200, "The filter failed on 4 records", "instead of 4 bytes")

	k.Get(search()).Want(200, "int64, guessed", "00 00 00 00 00 00 00 61", ">2.5<", "uuid, guessed")
	k.Get(ordersPage+"records/0/1?json").Want(200, `"key":{"format":"hex","text":"00 00 00 00 00 00 00 61"`, `"guess":"97"`)
	k.Get(search("key-format", "int32")).Want(200, "not int32", `/records/0/1?key-format=int32"`)
	k.Get(ordersPage+"records/0/1?key-format=int64&value-format=int16").Want(200, "\n97</pre>", "00 00 00 61", "its length is 8 instead of 2 bytes")
	k.Get(ordersPage+"records/0/1?key-format=long").Want(400, "int64")
	k.Get("/ui/topics/orders").Want(200, `href="/ui/schemas/orders-value"`)
	lacks(t, k.Get("/ui/topics/orders"), "orders-key", "/ui/tables/orders")
	lacks(t, k.Get("/ui/topics/_schemas/empty").Want(422, "Schema Registry"), "cleanup.policy")
}

// TestConsumerOffsets decodes what real groups have stored.
func TestConsumerOffsets(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Properties: map[string]string{"offsets.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0"}})
	k := c.Admin()
	fill(t, c, "billing")
	if _, err := c.Kadm().DeleteGroup(t.Context(), "billing"); err != nil {
		t.Fatal(err)
	}
	c.Kafka(kgo.ConsumerGroup("classic"), kgo.ConsumeTopics("orders")).PollFetches(t.Context())
	c.Kafka(kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"))
	const records = "/ui/topics/__consumer_offsets/records"
	var page string
	webtest.Eventually(t, "the records of a share group", func() bool {
		page = k.Get("/t/__consumer_offsets?key_format=consumer-offsets&format=consumer-offsets").Body
		return strings.Contains(page, "share-group-topic")
	})
	for _, want := range []string{
		`{"type":"offset-commit","group":"billing","topic":"orders","partition":0}`, `"value":{"version":4,"offset":2,`, `"value":null`,
		`"subscription":{"topics":["orders"]`, `"assignment":{"assignedPartitions":[{"topic":"orders","partitions":[0]}]`,
		`"topic":"orders","subscribedAt":{`, `"initialPartitions":1,"partitions":1`,
	} {
		if !strings.Contains(page, want) || strings.Contains(page, `error":`) {
			t.Errorf("got %s, want %s and no error", page, want)
		}
	}
	k.Get(records+"?filter="+url.QueryEscape(`key.group == "billing" && value.offset == 2`)).Want(200, "1 found", "offset-commit")
	k.Get(records+"/0/0").Want(200, "offset-commit", "The bytes")
	lacks(t, k.Get(records+"?json").Want(200, `"format":"hex"`), "offset-commit")
	k.Get("/ui/topics/__consumer_offsets/empty").Want(422, "it is internal")
}
