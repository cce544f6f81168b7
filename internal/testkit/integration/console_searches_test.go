package integration_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
	"millrace/internal/server/web/webtest"
)

// foundRecords is the response to a search with ?json.
type foundRecords struct {
	Records                []browse.Match
	Summary, Warning, Next string
	UnavailablePartitions  []int32
}

func searchOrders(k webtest.Client, query string) (found foundRecords) {
	k.Get(ordersPage + "records?json&" + strings.TrimPrefix(query, "?")).Want(200).JSON(&found)
	return found
}

// values returns the records' values in alphabetical order, each with the reason why it is hidden.
func (f foundRecords) values() string {
	var all []string
	for _, m := range f.Records {
		all = append(all, strings.TrimSuffix(m.Value.Text+":"+string(m.Hidden), ":"))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func wantFound(t *testing.T, k webtest.Client, query, want string) foundRecords {
	t.Helper()
	found := searchOrders(k, query)
	if got := found.values(); got != want {
		t.Errorf("%s: got the records %q (%s), want %q", query, got, found.Warning, want)
	}
	return found
}

// wantExported compares the values of an export of orders, in alphabetical order.
func wantExported(t *testing.T, k webtest.Client, query, want string) {
	t.Helper()
	var values []string
	for line := range strings.Lines(k.Get(ordersPage + "records/export?" + query).Want(200).Body) {
		var r struct{ Value string }
		must(0, json.Unmarshal([]byte(line), &r))
		values = append(values, r.Value)
	}
	slices.Sort(values)
	if got := strings.Join(values, " "); got != want {
		t.Errorf("export of %q: got %q, want %q", query, got, want)
	}
}

func orderProducer(c *webtest.Cluster, options ...kgo.Opt) *kgo.Client {
	return c.Kafka(append(options, kgo.DefaultProduceTopic("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// writeOrders produces each value with the key "k", in a batch of its own.
func writeOrders(t *testing.T, k *kgo.Client, partition int32, values ...string) {
	t.Helper()
	for _, value := range values {
		r := &kgo.Record{Partition: partition, Key: []byte("k"), Value: []byte(value)}
		if err := k.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatalf("producing %s: %v", value, err)
		}
	}
}

// transact writes a transaction to partition 0 of orders, and waits for its marker.
func transact(t *testing.T, k *kgo.Client, end kgo.TransactionEndTry, values ...string) {
	t.Helper()
	must(0, k.BeginTransaction())
	writeOrders(t, k, 0, values...)
	must(0, k.EndTransaction(t.Context(), end))
	awaitStable(t, k)
}

func awaitStable(t *testing.T, k *kgo.Client) {
	t.Helper()
	webtest.Eventually(t, "the transaction's marker", func() bool {
		stable, _ := kadm.NewClient(k).ListCommittedOffsets(t.Context(), "orders")
		ends, _ := kadm.NewClient(k).ListEndOffsets(t.Context(), "orders")
		return stable["orders"][0].Offset > 0 && stable["orders"][0].Offset == ends["orders"][0].Offset
	})
}

func TestAbortedAndHeldBackRecordsAreMarked(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1, "cleanup.policy", "compact")
	k, plain, txn := c.Admin(), orderProducer(c), orderProducer(c, kgo.TransactionalID("x"))
	writeOrders(t, plain, 0, "a")            // offset 0
	transact(t, txn, kgo.TryAbort, "b", "c") // 1 and 2
	transact(t, txn, kgo.TryCommit, "d")     // 4
	must(0, txn.BeginTransaction())
	writeOrders(t, txn, 0, "e")   // 6
	writeOrders(t, plain, 0, "f") // 7
	for _, query := range []string{"from=newest", "from=oldest", "key=k"} {
		wantFound(t, k, query, "a b:aborted c:aborted d e:held-back f:held-back")
	}
	wantFound(t, k, "from=offset&offset=2", "c:aborted d e:held-back f:held-back")
	wantFound(t, k, "from=offset&offset=7", "f:held-back")
	wantFound(t, k, "committed=on", "a d")
	if got := strings.Count(k.Get(ordersPage+"records").Want(200, ">Held back<").Body, ">Aborted<"); got != 2 {
		t.Errorf("got %d rows that are marked as aborted, want 2", got)
	}
	k.Get(ordersPage+"records/0/2").Want(200, ">Aborted<", "never get it")
	k.Get(ordersPage+"records/0/7").Want(200, ">Held back<", "do not get it yet")
	lacks(t, k.Get(ordersPage+"records/0/4").Want(200, "Transactional"), "Aborted", "Held back")
	k.Get(ordersPage+"explain?offset=2").Want(200, ">Aborted<", "aborted: key")

	client := admin.NewClient(plain, time.Minute)
	for offset, want := range map[int64][2]string{
		0: {"present: ", "offset 4 has the same key"}, // and not the aborted 1
		1: {"aborted: ", "compaction will remove it"},
		4: {"present: ", "segment: "},
		7: {"held back: ", "open from offset 6 on"},
	} {
		got := strings.Join(must(client.ExplainRecord(t.Context(), "orders", 0, offset))[0].Text, "\n")
		if !strings.HasPrefix(got, want[0]) || !strings.Contains(got, want[1]) {
			t.Errorf("offset %d: got the explanation %q, want %q", offset, got, want)
		}
	}

	must(0, txn.EndTransaction(t.Context(), kgo.TryAbort))
	awaitStable(t, txn)
	wantFound(t, k, "from=offset&offset=4", "d e:aborted f")
}

func TestSearchFromATimeLeavesOutOlderRecords(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	now, k := time.Now(), c.Admin()
	for i, at := range []time.Time{now.Add(-2 * time.Hour), now, time.UnixMilli(1), now.Add(49 * time.Minute)} {
		must(orderProducer(c).ProduceSync(t.Context(), &kgo.Record{Timestamp: at, Value: fmt.Append(nil, i)}).First())
	}
	found := wantFound(t, k, "from=time&time=1h", "1 3")
	if strings.Contains(found.Next, "time=1h") {
		t.Errorf("got the continuation %s, want it to keep the time that the age meant", found.Next)
	}
	wantFound(t, k, found.Next, "")
	wantFound(t, k, "from=time&time=1h&filter=offset>0", "1 3")
	wantExported(t, k, "from=time&time=1h", "1 3")
	lacks(t, k.Get(ordersPage+"records/0/3").Want(200, `UTC">in 4`, " min</time>"), "just now")
}

func TestMatchesShowTheWord(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	k := c.Admin()
	value := fmt.Sprintf(`{"pad": %q, "note": "wants a <Refund> now"}`, strings.Repeat("x", 2000))
	produceForm(k, "key", "eu-17", "value", value, "headers", "trace=4bf92f").Want(303)
	for query, want := range map[string]string{
		"contains=refund":                        "wants a &lt;<mark>Refund</mark>&gt; now",
		"filter=refund":                          "<mark>Refund</mark>",
		"filter=valueText.contains(%22wants%22)": "<mark>wants</mark>",
		"contains=EU-":                           "<mark>eu-</mark>17",
		"contains=bf9":                           "trace=4<mark>bf9</mark>2f",
	} {
		var rows strings.Builder
		for line := range strings.Lines(k.Get(ordersPage + "records/stream?" + query).Want(200).Body) {
			var update struct{ Rows string }
			must(0, json.Unmarshal([]byte(line), &update))
			rows.WriteString(update.Rows)
		}
		if !strings.Contains(rows.String(), want) {
			t.Errorf("%s: got the rows %s, want %s", query, rows.String(), want)
		}
	}
}

func TestLiveResumesWithoutUncountedGaps(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	k := c.Admin()
	writeOrders(t, orderProducer(c), 0, "x", "y", "z")
	paused, paged := searchOrders(k, "from=live"), searchOrders(k, "from=oldest")
	must(c.Kadm().DeleteTopic(t.Context(), "orders"))
	c.Topic("orders", 1)
	writeOrders(t, orderProducer(c), 0, strings.Split("12345678", "")...)
	k.Get(ordersPage+"records"+paged.Next).Want(404, "deleted and created again")
	paused = wantFound(t, k, paused.Next, "1 2 3 4 5 6 7 8")
	if !strings.Contains(paused.Warning, "deleted and created again") {
		t.Errorf("got the warning %q, want one about the new topic", paused.Warning)
	}

	// During the next pause, a partition is added and two new records are deleted.
	must(c.Kadm().UpdatePartitions(t.Context(), 2, "orders"))
	producer := orderProducer(c)
	writeOrders(t, producer, 0, "a", "b", "c")
	writeOrders(t, producer, 1, "d")
	before := kadm.Offsets{}
	before.AddOffset("orders", 0, 10, -1)
	must(c.Kadm().DeleteRecords(t.Context(), before))
	if got, want := wantFound(t, k, paused.Next, "c d").Summary, "10 records, 2 offsets skipped"; got != want {
		t.Errorf("got the summary %q, want %q", got, want)
	}
}

func TestHeaderLinesNeedAnEqualsSign(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	k := c.Admin()
	for _, line := range []string{"trace-id: abc", "trace-id:abc", "auth: Basic YQ=="} {
		produceForm(k, "headers", line).Want(422, "is not of the form NAME=VALUE")
	}
	produceForm(k, "headers", "urn:id=a: b\n\"a: b\"").Want(303)
	k.Get(ordersPage+"records/0/0?json").Want(200,
		`"urn:id","value":{"format":"text","text":"a: b"`, `"a: b","value":{"format":"null"`)
	k.Get(ordersPage+"produce?copy=0-0").Want(200, "urn:id=a: b\n&#34;a: b&#34;\n")
}
