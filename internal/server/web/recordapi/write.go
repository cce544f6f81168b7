package recordapi

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
)

const (
	produceTimeout = 30 * time.Second
	// parallelBatches limits the partitions that one request appends to at once.
	parallelBatches = 16
	// recordOverhead and headerOverhead are the least that a batch needs besides the data.
	recordOverhead = 7
	headerOverhead = 2
)

// writer is a POST of records.
type writer struct {
	*call
	admin    admin.Client
	metadata *rest.Topic
	// maxRecord limits a record, in bytes.
	maxRecord int
	// requested has the schemas that the parameters select.
	requested map[serde.Part]*serde.Schema
	// message is the Protobuf message of the values, unless a line names one.
	message string
	// The request's partition and key are the defaults of its records, and its headers are added to each.
	partition int32
	key       []byte
	headers   []kgo.RecordHeader
	// hold is charged for the record that is being read.
	hold *memory.Hold
	// line is the one that is being read. It would otherwise be allocated for each record.
	line  line
	guard copyGuard
}

// item is a record of the request. Its outcome is err, or else the record's partition and offset.
type item struct {
	number int
	record *kgo.Record // may be nil with an error
	err    error
	// hold covers a line of an upload until its outcome is known.
	hold memory.Hold
	// ofPage is set if the line has an offset. newBatch means that it must not share a batch with earlier ones.
	ofPage, newBatch bool
	// older means that the line would replace a newer value, unless a later line of its key follows.
	older bool
}

// isCopy reports whether the item is a valid line with an offset and a timestamp.
func (it *item) isCopy() bool { return it.err == nil && it.ofPage && !it.record.Timestamp.IsZero() }

func (it *item) size() int {
	if it.record == nil {
		return 0
	}
	n := recordOverhead + len(it.record.Key) + len(it.record.Value)
	for _, h := range it.record.Headers {
		n += headerOverhead + len(h.Key) + len(h.Value)
	}
	return n
}

func (it *item) appendOutcome(b []byte) []byte {
	if it.err != nil {
		text, _ := json.Marshal(ofRecord(it.number, it.err)) // numbers and strings always marshal
		return append(append(b, text...), '\n')
	}
	b = strconv.AppendInt(append(b, `{"partition":`...), int64(it.record.Partition), 10)
	return append(strconv.AppendInt(append(b, `,"offset":`...), it.record.Offset, 10), "}\n"...)
}

func recordsOf(items []*item) []*kgo.Record {
	records := make([]*kgo.Record, len(items))
	for i, it := range items {
		records[i] = it.record
	}
	return records
}

func setOffsets(items []*item, base int64) {
	for i, it := range items {
		it.record.Offset, it.err = base+int64(i), nil
	}
}

// partitionOf returns the partition that the Java client chooses for a key.
func (w *writer) partitionOf(key []byte, keyless int32) int32 {
	if key == nil {
		return keyless
	}
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic(w.topic).Partition(&kgo.Record{Key: key}, len(w.metadata.Partitions)))
}

// availablePartition returns a random partition, if possible one with a leader.
func (w *writer) availablePartition() int32 {
	all := w.metadata.Partitions
	first := rand.IntN(len(all))
	for i := range all {
		if p := all[(first+i)%len(all)]; p.Leader >= 0 {
			return p.Partition
		}
	}
	return int32(first)
}

// write appends the items that have no error yet, and sets their outcomes. It reports whether later records may succeed.
func (w *writer) write(items []*item) bool {
	// A long upload sees partitions that were added. If the topic is gone, the appends say so.
	if t, err := rest.TopicForProduce(w.Context(), w.admin.Kafka, w.topic, 0, http.StatusNotFound); err == nil {
		w.metadata = t
	}
	batches, keyless := map[int32][]*item{}, w.availablePartition()
	for _, it := range items {
		if it.err != nil {
			continue
		}
		r := it.record
		if r.Partition == anyPartition {
			r.Partition = w.partitionOf(r.Key, keyless)
		}
		if it.err = checkPartition(w.metadata, r.Partition); it.err == nil {
			batches[r.Partition] = append(batches[r.Partition], it)
		}
	}
	var running sync.WaitGroup
	slots, failures := make(chan struct{}, parallelBatches), make(chan error, len(batches))
	for _, batch := range batches {
		slots <- struct{}{}
		running.Go(func() {
			if err := w.appendBatch(batch); err != nil {
				failures <- err
			}
			<-slots
		})
	}
	running.Wait()
	return len(failures) == 0
}

// refusedRecord reports whether a batch was refused, and so not written, because of its records.
func refusedRecord(err error) bool {
	return errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp) || errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

// appendBatch appends items of one partition in order, and sets their outcomes. It halves a refused batch until the records that
// cause the refusal are alone. It returns an error that is not caused by a record.
func (w *writer) appendBatch(items []*item) error {
	if full := rest.CheckBudget(w.user, w.topic); full != nil {
		return failAll(items, full)
	}
	// Cancelling a request would close the connection that the user's other requests share.
	base, err := w.admin.ProduceBatch(context.WithoutCancel(w.Context()), w.topic, items[0].record.Partition, recordsOf(items)...)
	switch {
	case err == nil:
		setOffsets(items, base)
		return nil
	case refusedRecord(err) && len(items) == 1:
		items[0].err = err
		return nil
	case refusedRecord(err):
		half := len(items) / 2
		if err = w.appendBatch(items[:half]); err == nil {
			return w.appendBatch(items[half:])
		}
		items = items[half:]
	}
	return failAll(items, err)
}

// failAll makes an error the outcome of each item, and returns it.
func failAll(items []*item, err error) error {
	for _, it := range items {
		it.err = err
	}
	return err
}
