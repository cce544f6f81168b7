package console

import (
	"context"
	"fmt"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/fetch"
	"github.com/twmb/franz-go/pkg/kgo"
)

// wantRecord consumes an offset of a topic's first partition. Headers are pairs of a name and a value.
func (u tour) wantRecord(topic string, offset int64, key, value string, headers ...string) {
	u.t.Helper()
	ctx, cancel := context.WithTimeout(u.t.Context(), *patience)
	defer cancel()
	consumer := u.client(u.t, kgo.FetchMaxWait(100*time.Millisecond), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(offset)}}))
	fetches := consumer.PollRecords(ctx, 1)
	must(u.t, fetches.Err())
	r := fetches.Records()[0]
	got := []string{string(r.Key), string(r.Value)}
	for _, h := range r.Headers {
		got = append(got, h.Key, string(h.Value))
	}
	must(u.t, equal("key, value and headers", fmt.Sprintf("%q", got), fmt.Sprintf("%q", append([]string{key, value}, headers...))))
}

// openRecords opens the records of a topic that may be new to the broker.
func (u tour) openRecords(topic, text string) {
	u.t.Helper()
	u.open("topics/" + topic + "/records")
	u.reloadUntil(text, "!unavailable")
}

func (u tour) browse() {
	u.follow("Topics", "orders", "Records")
	u.see("order-1599", "!order-1000")
	u.audit("records")
	u.choose("Show", "From an offset")
	u.fill("Offset", "150", "Partition", "1")
	u.follow("Search")
	u.see("Value 1 150 ")
	u.choose("Show", "From a time")
	u.fill("Time (UTC) or age", order(590).Timestamp.UTC().Format(time.DateTime), "Partition", "")
	u.follow("Search")
	u.see("10 records", "order-1590", "!order-1589")

	u.open("topics/orders/records")
	u.fill("Key", "order-1042")
	u.follow("Search")
	u.see("1 found", `"id":1042`)
	u.audit("records-key")
	u.fill("Key", "", "Filter", "value.total >")
	u.follow("Search")
	u.until("document.querySelector('[aria-invalid]')")
	u.audit("records-filter-error")
	u.fill("Filter", `value.id < 1010 && value.customer == "Grace Hopper"`)
	u.follow("Search")
	u.see("2 found in 600 records searched", "order-1001", "order-1006")
	u.audit("records-filter")
	u.fill("Filter", "", "Contains", "ORDER-1042")
	u.follow("Search")
	u.see("1 found in 600 records searched", `"id":1042`)

	u.createTopic(u.t, "counts", 1, 3)
	count := &kgo.Record{Topic: "counts", Key: []byte("\x12\x3e\x45\x67\xe8\x9b\x12\xd3\xa4\x56\x42\x66\x14\x17\x40\x00"), Value: []byte{0, 0, 0, 0, 0, 0, 4, 210}}
	must(u.t, u.client(u.t).ProduceSync(u.t.Context(), count).FirstErr())
	u.openRecords("counts", "123e4567-e89b")
	u.audit("records-guessed")
	u.follow("0")
	u.choose("Value format", "int64 (Long)")
	u.follow("Decode")
	u.see("1234 The bytes: 00 00 00 00 00 00 04 d2")
	u.audit("record-decoded")
}

// stop interrupts a search, whose request Chromium holds back meanwhile.
func (u tour) stop() {
	u.open("topics/orders/records")
	u.fill("Filter", "value.id < 1070")
	u.follow("Search")
	u.see("50 found")
	call(u.browser, fetch.Enable, fetch.EnableParams{Patterns: []*fetch.RequestPattern{{URLPattern: "*/stream*"}}})
	u.click("Show older records")
	u.until("document.querySelector('progress').checkVisibility()")
	u.click("Stop")
	call(u.browser, fetch.Disable, cdp.Empty{})
	u.see("50 found", "!Stop")
	u.click("Continue")
	u.see("70 found in 600 records searched")
	u.until("document.querySelectorAll('tbody tr').length === 70")
}

func (u tour) produce() {
	u.createTopic(u.t, "reviews", 1, 3)
	u.openRecords("reviews", "This topic has no records")
	u.audit("records-empty")
	u.follow("Produce a record")
	u.choose("Format of the value", "JSON")
	u.fill("Key", "review-1", "Value", `{"stars": 5, "text": "Arrived a day early"}`, "Headers", "source=console")
	u.audit("produce")
	u.follow("Produce")
	const review = `{"stars":5,"text":"Arrived a day early"}`
	u.wantRecord("reviews", 0, "review-1", review, "source", "console")
	u.see("Offset 0 of partition 0", `"stars": 5`)
	u.audit("record")
	u.follow("Hex")
	u.see("7b", "!stars")

	u.follow("Produce a copy")
	u.fill("Key", "review-2")
	u.follow("Produce")
	u.wantRecord("reviews", 1, "review-2", review, "source", "console")
	u.follow("Explain")
	u.see("Leader", "Follower", "Show the record")
	u.audit("explain-offset")

	u.follow("Records", "Produce", "From a file")
	u.upload("\ufeffa:first\r\nb:second\r\n")
	u.fill("Key separator", ":")
	u.audit("produce-file")
	u.follow("Produce")
	u.see("Produced 2 records.")
	u.wantRecord("reviews", 2, "a", "first")
	u.wantRecord("reviews", 3, "b", "second")
}

// hostileRecord arrives while the topic is followed, so that the script inserts it. The server then renders it on the other pages.
func (u tour) hostileRecord() {
	u.createTopic(u.t, "comments", 1, 3)
	u.openRecords("comments", "This topic has no records")
	u.choose("Show", "Live")
	u.follow("Search")
	u.see("Waiting for records")
	producer := u.client(u.t, kgo.DefaultProduceTopic("comments"))
	must(u.t, producer.ProduceSync(u.t.Context(),
		&kgo.Record{Key: []byte(markup), Value: []byte(markup + "\u202e"), Headers: []kgo.RecordHeader{{Key: hostile, Value: []byte(markup)}}},
		&kgo.Record{Key: []byte(hostile), Value: []byte(hostile + "\x00\xff")}).FirstErr())
	u.see(markup + " " + markup + `\u202e`)
	u.see("2 records")
	u.click("Pause")
	u.audit("records-live")
	must(u.t, producer.ProduceSync(u.t.Context(), kgo.StringRecord("written during the pause")).FirstErr())
	u.see("Paused", "!written during the pause")
	u.click("Resume")
	u.see("written during the pause")

	u.open("topics/comments/records?format=text")
	u.see(escaped + `\u0000\xff`)
	u.audit("records-hostile")
	u.follow("0")
	u.see(markup+`\u202e`, escaped+" "+markup)
	u.audit("record-hostile")
	u.follow("Produce a copy")
	u.audit("produce-copy")
	u.follow("Produce")
	u.wantRecord("comments", 3, markup, markup+"\u202e", hostile, markup)
}
