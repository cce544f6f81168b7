package recordapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
	"millrace/internal/system/textfile"
)

const (
	headerPrefix = "Kafka-Header-"
	// outcomeBytes is the longest response line of a record that was written.
	outcomeBytes = 64
)

// produce serves POST /t/TOPIC.
func (c *call) produce() error {
	if coding := c.Header.Get("Content-Encoding"); coding != "" && coding != "identity" {
		return refuse(http.StatusUnsupportedMediaType, "Content-Encoding %.100q is not supported", coding)
	}
	w, err := c.newWriter()
	if err != nil {
		return err
	}
	defer w.guard.close()
	expect, err := w.parseCondition()
	if err != nil {
		return err
	}
	mediaType, _, _ := strings.Cut(strings.ToLower(c.Header.Get("Content-Type")), ";")
	lines := slices.Contains([]string{linesType, "application/ndjson", "application/jsonl"}, strings.TrimSpace(mediaType))
	if c.ContentLength < 0 || (lines && c.ContentLength > batchBytes) {
		end, err := c.beginStream()
		if err != nil {
			return err
		}
		defer end()
	}
	if !lines {
		return w.produceValue(expect)
	}
	if err := c.without("NDJSON", "tombstone"); err != nil {
		return err
	}
	if expect >= 0 {
		return w.produceLinesAt(expect)
	}
	return w.upload()
}

// requestHeaders returns the record headers of a request. Their names are in lower case, since HTTP does not preserve it.
func requestHeaders(h http.Header) (headers []kgo.RecordHeader) {
	for _, field := range slices.Sorted(maps.Keys(h)) {
		if name, ok := strings.CutPrefix(field, headerPrefix); ok {
			for _, value := range h[field] {
				headers = append(headers, kgo.RecordHeader{Key: strings.ToLower(name), Value: []byte(value)})
			}
		}
	}
	return headers
}

// parseCondition returns the offset that If-Match expects, or -1. It decides the partition of a conditional produce.
func (w *writer) parseCondition() (int64, error) {
	if w.Header["If-None-Match"] != nil {
		return 0, invalid(`If-None-Match is not supported; If-Match: "0" requires a partition that has never had a record`)
	}
	text := strings.Join(w.Header["If-Match"], ",")
	if w.Header["If-Match"] == nil || text == "*" {
		return -1, nil
	}
	tag := strings.Trim(text, `"`)
	named := strings.Contains(tag, ":")
	if !named {
		tag = "0:" + tag
	}
	at, err := parsePosition(tag)
	switch {
	case err != nil || len(at) != 1:
		return 0, invalid(`If-Match must be one next offset, such as "17", or PARTITION:OFFSET, not %.100q`, text)
	case named && w.partition != anyPartition && w.partition != at[0].partition:
		return 0, invalid("If-Match names partition %d, but the parameter partition is %d", at[0].partition, w.partition)
	case named:
		w.partition = at[0].partition
	case w.partition != anyPartition:
	case len(w.metadata.Partitions) > 1 && w.key == nil:
		return 0, invalid("topic %s has %d partitions, so If-Match needs the parameter partition or key", w.topic, len(w.metadata.Partitions))
	default:
		w.partition = w.partitionOf(w.key, 0)
	}
	return at[0].offset, checkPartition(w.metadata, w.partition)
}

func (w *writer) readValue() ([]byte, error) {
	tombstone, err := w.flag("tombstone")
	if err != nil {
		return nil, err
	}
	body, limit, s := io.Reader(w.Body), w.maxRecord, w.requested[serde.Value]
	if s != nil {
		body, limit = textfile.NewReader(body), w.maxText()
	}
	if w.ContentLength > int64(limit) {
		return nil, w.tooLarge(limit)
	}
	value, err := w.hold.ReadAll(body, w.ContentLength, limit)
	switch {
	case errors.Is(err, memory.ErrBusy), errors.Is(err, memory.ErrSlowClient):
		return nil, err
	case err != nil:
		return nil, invalid("cannot read the request body: %v", err)
	case len(value) > limit:
		return nil, w.tooLarge(limit)
	case tombstone && len(value) > 0:
		return nil, invalid("a tombstone has no body")
	case tombstone:
		return nil, nil
	case s != nil:
		return w.encodeText(s, serde.Value, value)
	}
	return value, nil
}

func (w *writer) produceValue(expect int64) error {
	value, err := w.readValue()
	if err != nil {
		return ofRecord(1, err)
	}
	it := &item{number: 1, record: &kgo.Record{Topic: w.topic, Partition: w.partition, Key: w.key, Value: value, Headers: w.headers}}
	for p, s := range w.requested {
		if s != nil {
			p.DropSchemaHeader(it.record)
		}
	}
	if expect >= 0 {
		if err := w.appendAt(expect, []*item{it}); err != nil {
			return err
		}
	} else {
		errs, err := rest.Produce(w.Context(), w.user, w.admin.Kafka, []*kgo.Record{it.record})
		if err != nil {
			return err
		}
		// The shared batch may have been refused for another request's record, and the producer drops the broker's reason.
		if it.err = errs[0]; refusedRecord(it.err) && it.record.Partition >= 0 {
			_ = w.appendBatch([]*item{it}) // the outcome is in the item
		} else if it.err != nil && explain(it.err).Status == http.StatusServiceUnavailable {
			it.err = refuse(http.StatusServiceUnavailable, "it may or may not have been written: %v", it.err)
		}
	}
	if it.err != nil {
		return ofRecord(1, it.err)
	}
	w.setETag(it.record.Offset + 1)
	w.w.Header().Set("Location", fmt.Sprintf("%s/t/%s/%d/%d", endpoint.PathPrefix(w.Request), w.topic, it.record.Partition, it.record.Offset))
	w.send(jsonType, it.appendOutcome(nil))
	return nil
}

// produceLinesAt appends all lines as one batch, or none.
func (w *writer) produceLinesAt(expect int64) error {
	var items []*item
	in, size := w.newLineReader(), 0
	for it := w.readItem(in, w.hold); it != nil; it = w.readItem(in, w.hold) {
		if it.err == nil && it.record.Partition != w.partition {
			it.err = malformed("it names partition %d, but If-Match is for partition %d", it.record.Partition, w.partition)
		}
		if it.err != nil {
			return ofRecord(it.number, it.err)
		}
		if items, size = append(items, it), size+it.size(); size > w.maxRecord {
			return refuse(http.StatusRequestEntityTooLarge, "with If-Match the records are one batch, which is limited to %d bytes", w.maxRecord)
		}
		if err := w.hold.GrowAndReceive(0); err != nil { // the batch is kept while the next line arrives
			return err
		}
	}
	if len(items) == 0 {
		return invalid("the body has no record")
	}
	if err := w.hold.Grow(outcomeBytes * len(items)); err != nil {
		return err
	}
	w.judge(items)
	if err := firstFailure(w.guard.release()); err != nil {
		return err
	}
	if err := w.appendAt(expect, items); err != nil {
		return err
	}
	w.verifyAges(items)
	if err := firstFailure(items); err != nil {
		return err
	}
	var body []byte
	for _, it := range items {
		body = it.appendOutcome(body)
	}
	w.setETag(expect + int64(len(items)))
	w.send(linesType, body)
	return nil
}

func firstFailure(items []*item) error {
	for _, it := range items {
		if it.err != nil {
			return ofRecord(it.number, it.err)
		}
	}
	return nil
}

func (w *writer) appendAt(expect int64, items []*item) error {
	_, err := w.admin.ProduceAt(context.WithoutCancel(w.Context()), w.topic, w.partition, expect, recordsOf(items)...)
	if err == nil {
		setOffsets(items, expect)
		return nil
	}
	f := explain(err)
	if f.NextOffset != nil {
		w.setETag(*f.NextOffset)
	}
	refusal, _ := errors.AsType[admin.TopicError](err)
	if i := refusal.Record - 1; errors.Is(err, kerr.InvalidRecord) && i < len(items) && (i >= 0 || len(items) == 1) {
		return ofRecord(items[max(i, 0)].number, err)
	}
	return f
}

func (w *writer) tooLarge(limit int) error {
	return refuse(http.StatusRequestEntityTooLarge, "it is larger than %d bytes, the limit that follows from the topic's max.message.bytes (at most %d)", limit, rest.MaxBody)
}

// maxText limits the JSON of a record, which may be larger than the record.
func (w *writer) maxText() int { return min(2*w.maxRecord+64<<10, rest.MaxBody) }

func (c *call) newWriter() (*writer, error) {
	w := &writer{call: c, headers: requestHeaders(c.Header), maxRecord: rest.MaxBody, hold: &c.user.Memory().Hold}
	k, err1 := c.user.Kafka()
	partition, err2 := c.partition()
	err := cmp.Or(err1, err2, rest.CheckQuota(c.user), rest.CheckBudget(c.user, c.topic))
	if err != nil {
		return nil, err
	}
	w.admin, w.partition = admin.NewClient(k, produceTimeout).WithProducers(c.producers), partition
	if w.metadata, err = rest.TopicForProduce(c.Context(), k, c.topic, partition, http.StatusNotFound); err != nil {
		return nil, err
	}
	if n, ok := c.server.Broker().Gateway().MaxMessageBytes(c.topic); ok {
		w.maxRecord = min(n, w.maxRecord)
	}
	keys, err1 := c.requestedSchema(serde.Key, "key_schema")
	values, err2 := c.requestedSchema(serde.Value, "schema")
	if err := cmp.Or(checkPartition(w.metadata, partition), err1, err2); err != nil {
		return nil, err
	}
	w.message = c.query.Get("message")
	w.requested = map[serde.Part]*serde.Schema{serde.Key: keys, serde.Value: values}
	if c.query.Has("key") {
		w.key = []byte(c.query.Get("key"))
		if keys != nil {
			w.key, err = w.encodeText(keys, serde.Key, w.key)
		}
	}
	if values == nil {
		err = cmp.Or(err, c.without("a request without the parameter schema", "message"))
	} else if c.query.Get("message") != "" && values.Type() != schema.Protobuf {
		err = invalid("the parameter message applies only to Protobuf, but schema %d is %s", values.ID, values.Type())
	}
	return w, err
}
