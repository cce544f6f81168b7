package v3

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
	"millrace/internal/system/textfile"
	"millrace/node/access"
)

// A stream reads ahead by at most this much while a batch is being written.
const (
	batchRecords = 1000
	batchBytes   = 1 << 20
)

// notationPatience is how long a record waits for a later one that shows the notation of the stream.
const notationPatience = time.Second

type producer struct {
	server   endpoint.Server
	registry *registry.Service
}

type report struct {
	Code      int           `json:"error_code"`
	Cluster   string        `json:"cluster_id"`
	Topic     string        `json:"topic_name"`
	Partition int32         `json:"partition_id"`
	Offset    int64         `json:"offset"`
	Timestamp string        `json:"timestamp"`
	Key       *responseData `json:"key,omitempty"`
	Value     *responseData `json:"value,omitempty"`
}

// item is one object of the stream: a record or an error.
type item struct {
	record     *kgo.Record
	key, value *responseData
	err        error
	hold       *memory.Hold
	remarks    schema.Remarks
	// last means that the rest of the body cannot be read after err.
	last bool
	// drained is closed once the item is answered; the reader waits for it after batchBytes.
	drained chan struct{}
}

// refusedForMemory reports whether the body ends at an object that the client should send again.
func (it item) refusedForMemory() bool {
	return it.last && rest.Explain(it.err).Code == http.StatusServiceUnavailable
}

// produce answers each object of the body in order, while the body still arrives.
func (p producer) produce(c *call) (any, error) {
	name := c.PathValue("topic")
	if err := rest.Require(c.user, access.Write, access.Topic, name); err != nil {
		return nil, err
	}
	topic, err := rest.TopicForProduce(c.Context(), c.admin.Kafka, name, 0, 40403)
	if err != nil {
		return nil, err
	}
	if c.ContentLength < 0 || c.ContentLength > 64<<10 {
		end, err := p.server.BeginStream(c.user)
		if err != nil {
			return nil, rest.Errorf(429, "%v", err)
		}
		defer end()
	}
	control, items := http.NewResponseController(c.w), make(chan item, batchRecords)
	_ = control.EnableFullDuplex() // HTTP/2 needs none
	ctx, cancel := context.WithCancel(c.Context())
	go p.read(ctx, c, topic, items)
	defer func() {
		cancel()
		for it := range items {
			it.hold.Release()
		}
	}()
	c.w.Header().Set("Content-Type", contentType)
	c.w.Header().Set("X-Accel-Buffering", "no")
	out := bufio.NewWriter(c.w)
	var tally streamTally
	var shown schema.Remarks
	for first := range items {
		if tally.objects == 0 && first.refusedForMemory() {
			c.w.Header().Set("Connection", "close")
			return nil, first.err
		}
		batch := takeBatch(first, items, &shown)
		failure := c.write(batch, json.NewEncoder(out), &tally)
		if out.Flush() != nil || control.Flush() != nil || failure != nil {
			tally.cutOff = true
			_ = control.SetReadDeadline(time.Now()) // ends the reader
			break
		}
	}
	if tally.objects == 0 && c.ContentLength >= 0 {
		return nil, rest.Errorf(400, "the body has no record")
	}
	if tally.incomplete(c.ContentLength < 0) {
		rest.AbortUpload(c.w, !tally.cutOff)
	}
	c.status = 0
	return nil, nil
}

// takeBatch returns an item and those that have arrived with it, judged by what the stream has shown of its notation.
// While a decimal depends on that, it waits briefly for further items, as far as the reader may read ahead.
func takeBatch(first item, items <-chan item, shown *schema.Remarks) (batch []item) {
	var sum schema.Remarks
	add := func(it item) {
		batch = append(batch, it)
		sum.Add(&it.remarks, func(err error) error { return err })
		shown.Add(&it.remarks, func(err error) error { return err })
	}
	add(first)
	for n := len(items); n > 0; n-- {
		add(<-items)
	}
	var impatient <-chan time.Time
	for more := true; more && shown.Awaits(&sum) && batch[len(batch)-1].drained == nil; {
		if impatient == nil {
			impatient = time.After(notationPatience)
		}
		var it item
		select {
		case it, more = <-items:
		case <-impatient:
			more = false
		}
		if more {
			add(it)
		}
	}
	for i := range batch {
		batch[i].err = cmp.Or(batch[i].err, shown.Judge(&batch[i].remarks))
	}
	return batch
}

// streamTally counts the objects of a body that were answered.
type streamTally struct {
	objects, failed int
	// cutOff means that the rest of the body was not read.
	cutOff bool
}

// incomplete reports whether the response must not end as a success. Confluent's clients expect 200 and an error_code
// for a single object, and for each object of a body of known length.
func (t streamTally) incomplete(chunked bool) bool {
	return t.objects > 1 && t.failed > 0 && (chunked || t.cutOff)
}

func (p producer) read(ctx context.Context, c *call, topic *rest.Topic, items chan<- item) {
	defer close(items)
	objects, size := objectReader{body: textfile.NewReader(c.Body)}, 0
	keys := partEncoder{registry: p.registry, user: c.user, topic: *topic.Topic, part: "key"}
	values := partEncoder{registry: p.registry, user: c.user, topic: *topic.Topic, part: "value"}
	for more := true; more && ctx.Err() == nil; {
		var q produceRequest
		it := item{hold: new(c.user.Memory().NewHold())}
		var read int
		if read, more, it.err = objects.next(&q, it.hold); it.err == io.EOF {
			return
		}
		if it.err == nil {
			it.record, it.err = q.record(*topic.Topic, it.hold)
		}
		if it.err == nil {
			var errs [3]error
			errs[0] = c.checkPartition(topic, it.record.Partition)
			it.record.Key, it.key, errs[1] = keys.apply(ctx, q.Key, &it)
			it.record.Value, it.value, errs[2] = values.apply(ctx, q.Value, &it)
			it.key.dropSchemaHeader(it.record, serde.Key)
			it.value.dropSchemaHeader(it.record, serde.Value)
			it.err, size = cmp.Or(errs[:]...), size+len(it.record.Key)+len(it.record.Value)
		}
		more = more && !errors.Is(it.err, memory.ErrBusy) // later records would overtake this one
		it.last = !more
		if size += read; size >= batchBytes {
			it.drained, size = make(chan struct{}), 0
		}
		items <- it
		if it.drained != nil {
			select {
			case <-it.drained:
			case <-ctx.Done():
			}
		}
	}
}

func (c *call) checkPartition(t *rest.Topic, partition int32) error {
	if int(partition) < len(t.Partitions) {
		return nil
	}
	t, err := rest.FindTopic(c.Context(), c.admin.Kafka, *t.Topic, 40403)
	if err == nil {
		_, err = rest.FindPartition(t, strconv.Itoa(int(partition)), 40403)
	}
	return err
}

// write produces a batch and reports each item.
func (c *call) write(batch []item, out *json.Encoder, tally *streamTally) error {
	var records []*kgo.Record
	for _, it := range batch {
		if it.err == nil {
			records = append(records, it.record)
		}
	}
	errs, failed := rest.Produce(c.Context(), c.user, c.admin.Kafka, records)
	for _, it := range batch {
		if it.err == nil {
			it.err = failed
			if failed == nil {
				it.err, errs = errs[0], errs[1:]
			}
		}
		var answer any
		r := it.record
		if it.err == nil {
			answer = report{200, c.id, r.Topic, r.Partition, r.Offset, r.Timestamp.UTC().Format("2006-01-02T15:04:05.999Z"), it.key, it.value}
		} else {
			answer = rest.Explain(it.err)
			tally.failed++
		}
		tally.objects++
		tally.cutOff = it.last
		if err := out.Encode(answer); err != nil {
			return err
		}
		it.hold.Release()
		if it.drained != nil {
			close(it.drained)
		}
	}
	return failed
}
