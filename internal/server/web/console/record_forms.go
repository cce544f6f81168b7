package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

func (q *request) mayProduce(t *admin.Topic) bool {
	return q.isWritable(t) && q.may(access.Write, access.Topic, t.Name)
}

// producePage returns the page of a form that produces to the route's topic, if the user may do that.
func producePage(q *request, k admin.Client, tab string) (*page, *admin.Topic, error) {
	p, t, err := topicPage(q, k, "")
	if err == nil {
		err = q.require(access.Write, access.Topic, t.Name)
	}
	if err != nil {
		return nil, nil, err
	}
	q.shows("Topic ID", t.ID)
	p = belowRecords(p, t.Name, "Produce")
	p.Space = new(q.spaceOf(k, t.Name))
	p.Tab, p.Tabs = tab, []anchor{{Label: "One record", URL: link("topics", t.Name, "produce")}, {Label: "From a file", URL: link("topics", t.Name, "upload")}}
	return p, t, nil
}

// blockWithoutSpace takes the button from a new form while a topic refuses all records. A submitted one keeps it, so
// that its values can be sent again.
func (q *request) blockWithoutSpace(f *form, p *page, topic string) {
	why, all := q.user.LacksSpace(topic)
	f.Blocked = all && !q.posted()
	if f.Blocked && len(p.Space.Namespaces) == 0 { // a disk is low
		p.Summary = capitalized(why)
	}
}

func partitionField() *field {
	return &field{Name: "partition", Label: "Partition", Type: "number", Placeholder: "Automatic", Hint: "By default the key decides, as in the Java client."}
}

// afterProduce returns the page below the Records tab, or the topic's page for a user who may only write.
func (q *request) afterProduce(topic string, below ...any) string {
	if !q.user.Allowed(access.Read, access.Topic, topic) {
		return link("topics", topic)
	}
	return link(append([]any{"topics", topic, "records"}, below...)...)
}

func produceRecord(q *request, k admin.Client) (*page, error) {
	p, t, err := producePage(q, k, "One record")
	if err != nil {
		return nil, err
	}
	f := &form{Submit: "Produce", Cancel: q.afterProduce(t.Name), Fields: slices.Concat(
		encodingFields(t.Name, "key", option{"null", "Null"}, option{"empty", "Empty (0 bytes)"}),
		encodingFields(t.Name, "value", option{"null", "Null (tombstone)"}, option{"empty", "Empty (0 bytes)"}),
		[]*field{
			{Name: "key", Label: "Key", Type: "textarea", Hint: "Leave the text blank for a null key."},
			{Name: "value", Label: "Value", Type: "textarea"},
			{Name: "headers", Label: "Headers", Type: "textarea", Hint: "One per line: `name=value`, `name=\"with\\nescapes\"`, or only a name for null."},
			partitionField(),
			{Name: "original", Type: "hidden"},
		},
	)}
	if partition, offset, ok := strings.Cut(q.query.Get("copy"), "-"); ok && !q.posted() {
		if err := q.require(access.Read, access.Topic, t.Name); err != nil {
			return nil, err
		}
		r, err := q.readRecord(t.Name, partition, offset)
		if err != nil {
			return nil, err
		}
		q.prefill(f, r.Record, serde.Key)
		q.prefill(f, r.Record, serde.Value)
		f.Field("headers").Value = formatHeaders(r.Headers)
		f.Field("original").Value = fmt.Sprint(r.Partition, " ", keyChecksum(r.Key))
		p.Summary = fmt.Sprintf("A copy of offset %d of partition %d, with a new timestamp.", r.Offset, r.Partition)
		if r.Hidden == browse.Aborted {
			p.Summary += " The original is aborted, but all consumers will get the copy."
		}
	}
	q.blockWithoutSpace(f, p, t.Name)
	submitted := q.submitted(f)
	if partition, _, isCopy := strings.Cut(f.value("original"), " "); isCopy {
		f.Field("partition").Hint = "By default " + partition + ", as for the original. " +
			"If you change the key, the key decides."
	}
	if submitted {
		r := q.enteredRecord(f, t)
		keepPartition(r, f.value("original"), len(t.Partitions))
		if f.valid() && f.succeeded(q.produceOne(k, r)) {
			return q.done(q.afterProduce(t.Name, r.Partition, r.Offset), "Produced the record to partition %d at offset %d.", r.Partition, r.Offset)
		}
	}
	p.Template, p.Data, p.Status = "record-produce", f, f.status()
	return p, nil
}

func keyChecksum(key []byte) string {
	if key == nil {
		return "null"
	}
	return checksum(key)
}

// keepPartition gives a copy the partition of its original, unless the user has chosen one or has changed the key. The
// original's producer may use another partitioner, and all records of a key belong in one partition.
func keepPartition(r *kgo.Record, original string, partitions int) {
	text, key, _ := strings.Cut(original, " ")
	partition, err := strconv.ParseUint(text, 10, 31)
	if err == nil && int(partition) < partitions && r.Partition < 0 && key == keyChecksum(r.Key) {
		r.Partition = int32(partition)
	}
}

// enteredRecord builds the record of the form, or sets the errors of its fields.
func (q *request) enteredRecord(f *form, t *admin.Topic) *kgo.Record {
	part := func(name string) []byte {
		encode := q.encoderOf(f, t.Name, name)
		if encode == nil {
			return nil
		}
		// Browsers send every line break of a textarea as CRLF.
		data, err := encode([]byte(strings.ReplaceAll(f.value(name), "\r\n", "\n")))
		if err != nil {
			f.Field(name).Error = err.Error()
		}
		return data
	}
	r := &kgo.Record{Topic: t.Name, Partition: int32(f.integer("partition", 0, int64(len(t.Partitions)-1), -1)), Key: part("key"), Value: part("value")}
	if f.value("key-format") == "text" && len(r.Key) == 0 {
		r.Key = nil
	}
	var err error
	if r.Headers, err = parseHeaders(f.value("headers")); err != nil {
		f.Field("headers").Error = err.Error()
	}
	for _, p := range []serde.Part{serde.Key, serde.Value} {
		if f.value(string(p)+"-format") == "schema" {
			p.DropSchemaHeader(r)
		}
	}
	return r
}

func (q *request) produceOne(k admin.Client, r *kgo.Record) error {
	_, err := q.produce(k, []*kgo.Record{r})
	return err
}

// produce writes records as the user. If only some fail, it returns their indexes with the error of the first.
func (q *request) produce(k admin.Client, records []*kgo.Record) (failed []int, _ error) {
	if err := q.checkQuota(); err != nil {
		return nil, err
	}
	errs, err := rest.Produce(q.ctx, q.user, k.Kafka, records)
	lacksSpace, _ := q.user.LacksSpace(records[0].Topic)
	if err != nil {
		return nil, &problem{http.StatusServiceUnavailable, cmp.Or(lacksSpace, "the cluster did not respond in time"),
			"the records may have been written, so look before you try again"}
	}
	for i, err := range errs {
		if err != nil {
			failed = append(failed, i)
		}
	}
	if len(failed) == 0 {
		return nil, nil
	}
	first := errs[failed[0]]
	p := *explain(admin.TopicError{Topic: records[0].Topic, Err: first})
	refusal, isRefusal := errors.AsType[*rest.Error](first)
	switch { // the client drops the broker's own message
	case isRefusal && refusal.Code == http.StatusInsufficientStorage:
		p = problem{refusal.Code, refusal.Message, "nothing was produced"}
	case lacksSpace != "" && p.Hint == retryHint:
		p.Message, p.Hint = lacksSpace, ""
	case errors.Is(first, kerr.InvalidRecord):
		p.Message, p.Hint = "the broker refused a record as invalid", "a compacted topic needs a key, and a topic with schema validation needs a schema of its subject"
	case errors.Is(first, kerr.PolicyViolation):
		p.Message, p.Hint = "the topic is read-only", admin.ReadOnlyHint
	case errors.Is(first, kerr.MessageTooLarge):
		p.Message, p.Hint = "a record is larger than the topic’s `max.message.bytes`", ""
	}
	return failed, &p
}
