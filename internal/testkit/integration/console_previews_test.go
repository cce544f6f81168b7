package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/server/web/webtest"
)

// fillHourly creates a topic with one record for each hour of 2020-01-06 up to 09:00 UTC.
func fillHourly(t *testing.T, c *webtest.Cluster, topic string) {
	t.Helper()
	c.Topic(topic, 1, "retention.ms", "-1")
	var records []*kgo.Record
	for hour := range 10 {
		records = append(records, &kgo.Record{Topic: topic, Timestamp: time.Date(2020, 1, 6, hour, 0, 0, 0, time.UTC)})
	}
	noError(t, c.Kafka().ProduceSync(t.Context(), records...).FirstErr())
}

func TestResetPreview(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	fillHourly(t, c, "orders")
	fillHourly(t, c, "sales")
	commitOffset(t, c, "billing", "orders", 8)
	k := c.Admin()
	f := k.Get("/ui/groups/billing/reset").Want(200, "in UTC").Form()
	at := func(time string) webtest.Response { return f.Submit("strategy", "to-datetime", "value", time) }
	at("2020-01-06 05:00").Want(200, "2020-01-06 05:00:00 UTC", "Reads 3 records again, skips 0")
	at("2020-01-06 05:00 +01:00").Want(200, "2020-01-06 04:00:00 UTC", "Reads 4 records again")
	at("2999-01-01").Want(200, "in the future", "moves to the end of 1 partition", "skips 2")
	at("0").Want(200, "moves to the end of 1 partition")
	f.Submit("topics", "sales").Want(200, "Reads 10 records and skips 0 in 1 partition without a committed offset")
	f.Submit("topics", "sales:0,0,orders").Want(200, "Reads 8 records again, skips 0; reads 10 records", "2 of 2")
	f.Submit("topics", "sales, a/b").Want(422, "There is no topic <code>a/b</code>")
	lacks(t, f.Submit("topics", "sales", "strategy", "shift-by", "value", "1").Want(422, "for sales-0 to shift"),
		"--topic", "--to-")

	const wrong = "2020-01-06 05:30"
	earliest := f.Submit().Want(200, "Moves to the earliest record").Form().With("confirm", "billing")
	other := earliest.Submit("strategy", "to-datetime", "value", wrong).
		Want(409, "for other values", "<td>The earliest record</td><td>A time</td>", "Reads 2 records again").Form()
	mistyped := other.Submit("confirm", "biling").Want(422, "does not match", "Reads 2 records again").Form()
	if got := mistyped.Values.Get("strategy") + " " + mistyped.Values.Get("value"); got != "to-datetime "+wrong {
		t.Errorf("after a mistyped name: got the choice %s, want to-datetime %s", got, wrong)
	}
	mistyped.With("confirm", "billing").Press("Preview").Want(200)
	k.Get("/ui/groups/billing?json").Want(200, `"committed":8`)
	mistyped.Submit("confirm", "billing").Want(303)
	k.Get("/ui/groups/billing?json").Want(200, `"committed":6`)

	latest := f.Submit("strategy", "to-latest").Want(200, "skips 4").Form()
	noError(t, c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	latest.Submit("confirm", "billing").Want(303)
	k.Get("/ui/groups/billing?json").Want(200, `"committed":10,"end":11`)

	earliest = f.Submit().Want(200, "Reads 10 records again").Form()
	before := kadm.Offsets{}
	before.AddOffset("orders", 0, 4, -1)
	_, err := c.Kadm().DeleteRecords(t.Context(), before)
	noError(t, err)
	earliest.Submit("confirm", "billing").Want(409, "no longer in its partition", "<td>0</td><td>4</td>",
		"Reads 6 records again")
	k.Get("/ui/groups/billing?json").Want(200, `"committed":10,`)
}

func TestConfigPreview(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Properties: map[string]string{"log.roll.hours": "48"}})
	fillHourly(t, c, "orders")
	k := c.Admin()
	open := func(name string) webtest.Form { return k.Form(ordersPage + "configs/" + name) }
	f := open("retention.ms")
	if got := f.Values.Get("value"); got != "-1" {
		t.Errorf("got a field with %q, want the present value -1", got)
	}
	f.Submit("value", "").Want(200, "the default: <code>604800000</code>, which is 7 days", "will delete 10 records")
	age := time.Since(time.Date(2020, 1, 6, 3, 30, 0, 0, time.UTC))
	f.Submit("value", fmt.Sprint(age.Milliseconds())).Want(200, "will delete 4 records", "before its whole segment")
	f.Submit("value", "36500d").Want(200, "no record is beyond the limits yet", "Type orders")
	open("retention.bytes").Submit("value", "0").Want(200, "which is 0 B", "will delete about 10 records")
	compact := open("cleanup.policy").Submit("value", "compact")
	lacks(t, compact.Want(200, "can remove records", "Type orders"), "no record")
	lacks(t, open("segment.ms").Submit("value", "1d").Want(200, "24 h"), "Type orders")
	open("segment.ms").Submit("value", "1d").Form().Submit().Want(303)
	open("segment.ms").Submit("value", "").Want(200, "<code>172800000</code>, which is 2 days")

	short := f.Submit("value", "30").Want(200, "<code>30</code>, which is 30 ms", "will delete 10 records").Form()
	short.Submit().Want(422, "does not match")
	post(k, ordersPage+"configs/retention.ms", "value=30&apply=on").Want(422, "does not match")
	short.Submit("value", "31", "confirm", "orders").Want(409, "for other values", "<td>30</td><td>31</td>")
	k.Get(ordersPage+"configs?json").Want(200, `"name":"retention.ms","value":"-1"`)
	f.Submit("value", "36500d").Form().Submit("confirm", "orders").Want(303)
	short.Submit("confirm", "orders").Want(409, "Current value", "-1, which is no limit")
	k.Get(ordersPage+"configs?json").Want(200, `"name":"retention.ms","value":"3153600000000"`)
}

func TestCopyKeepsItsPartitionOnlyWithItsKey(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 3)
	k := c.Admin()
	partitionOf := func(r webtest.Response) string {
		return strings.Split(strings.TrimPrefix(r.Want(303).Header.Get("Location"), ordersPage), "/")[1]
	}
	blank := k.Form(ordersPage + "produce")
	blank.Submit("key", "cust-1", "partition", "2").Want(303)
	copied := k.Get(ordersPage+"produce?copy=2-0").Want(200, "By default 2, as for the original").Form()
	for _, c := range []struct{ key, partition, want string }{
		{"cust-1", "", "2"}, {"cust-1", "1", "1"}, {"cust-99999", "", "0"},
	} {
		if got := partitionOf(copied.Submit("key", c.key, "partition", c.partition)); got != c.want {
			t.Errorf("a copy with the key %s and the partition %q: got partition %s, want %s",
				c.key, c.partition, got, c.want)
		}
	}
}

func TestRefusedDeletionNeedsANewConfirmation(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	k := c.Admin()
	f := k.Form(ordersPage + "delete")
	post(k, ordersPage+"delete", "confirm=orders").Want(303)
	c.Topic("orders", 4)
	again := f.Submit("confirm", "orders").
		Want(409, "Partitions</th><td>1</td><td>4</td>", "deletes 4 partitions", "had no records").Form()
	again.Submit().Want(422, "is required")
	again.Submit("confirm", "orders").Want(303)
	k.Get("/ui/topics/orders").Want(404)
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAFormThatShowedNoRecordsDeletesNone(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1, "retention.ms", "-1")
	k := c.Admin()
	produce := func() {
		old := &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-time.Hour)}
		noError(t, c.Kafka().ProduceSync(t.Context(), old).FirstErr())
	}
	retention := k.Form(ordersPage+"configs/retention.ms").Submit("value", "30").Want(200, "no record is").Form()
	deletion, emptying := k.Form(ordersPage+"delete"), k.Form(ordersPage+"empty")
	produce()
	const difference = "Records to delete</th><td>None</td><td>1</td>"
	retention.Submit("confirm", "orders").Want(409, difference)
	deletion = deletion.Submit("confirm", "orders").Want(409, difference).Form()
	emptying.Submit("confirm", "orders").Want(303)
	k.Get("/ui/topics/orders?json").Want(200, `"logStartOffset":0,"logEndOffset":1`)
	produce()
	deletion.Submit("confirm", "orders").Want(303)
}

func TestPreviewCountsTheRecordsOfOneBroker(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	old := &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-time.Hour)}
	noError(t, c.Kafka().ProduceSync(t.Context(), old).FirstErr())
	c.Admin().Form("/ui/brokers/1/configs/log.retention.ms").Submit("value", "30m").
		Want(200, "retention can delete 1 record of 1 topic, in the partitions on broker 1")
}
