package admin

import (
	"context"
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/topicname"
	"millrace/internal/client/logread"
)

// The headers of a dead letter (KIP-1191), and the prefix that the broker adds to such headers of the record itself.
const (
	letterPrefix   = "__dlq.errors."
	originalPrefix = "__dlq.original."
)

// queueID names the state of a share group in a partition.
type queueID struct {
	group string
	TopicPartition
}

// deadLetter is a record of a dead letter topic.
type deadLetter struct {
	record *kgo.Record
	queue  queueID
	adminapi.QueueLetter
	// hasCopy is set if the letter has its record's key, value and headers.
	hasCopy bool
}

// parseLetter returns false for a record that is not a dead letter.
func parseLetter(r *kgo.Record) (deadLetter, bool) {
	headers := map[string]string{}
	for _, h := range r.Headers {
		if name, ok := strings.CutPrefix(h.Key, letterPrefix); ok {
			headers[name] = string(h.Value)
		}
	}
	partition, badPartition := strconv.ParseUint(headers["partition"], 10, 31)
	offset, badOffset := strconv.ParseUint(headers["offset"], 10, 63)
	l := deadLetter{record: r, queue: queueID{headers["group"], TopicPartition{headers["topic"], int32(partition)}},
		Offset: int64(offset)}
	if ms, err := strconv.ParseInt(headers["timestamp"], 10, 64); err == nil {
		l.Timestamp, l.hasCopy = &ms, true
	} else if stamp, ok := headers["record.timestamp"]; ok {
		if ms, err = strconv.ParseInt(stamp, 10, 64); err != nil {
			ms = math.MinInt64 // the record was removed before the letter, so none may match
		}
		l.Timestamp = &ms
	}
	return l, badPartition == nil && badOffset == nil && l.queue.group != "" && topicname.Valid(l.queue.Topic)
}

// copy returns the letter's record for producing. It gets a new timestamp, since retention would remove it again with the old one.
func (l *deadLetter) copy() *kgo.Record {
	r := &kgo.Record{Topic: l.queue.Topic, Partition: l.queue.Partition, Key: l.record.Key, Value: l.record.Value}
	for _, h := range l.record.Headers {
		if strings.HasPrefix(h.Key, originalPrefix+letterPrefix) {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: h.Key[len(originalPrefix):], Value: h.Value})
		} else if !strings.HasPrefix(h.Key, letterPrefix) {
			r.Headers = append(r.Headers, h)
		}
	}
	return r
}

// fetchOnce returns some records of a partition from an offset on, and the offset after them.
func (k Client) fetchOnce(ctx context.Context, t kadm.TopicDetail, index int32, offset int64) ([]*kgo.Record, int64, error) {
	if leaderless(t.Partitions[index]) {
		return nil, 0, TopicError{Topic: t.Topic, Err: kerr.LeaderNotAvailable}
	}
	r := logread.Reader{Client: k.Kafka, Topic: t.Topic, ID: t.ID}
	r.Leaders = map[int32]int32{index: t.Partitions[index].Leader}
	records, next, err := r.Next(ctx, index, offset)
	if err != nil {
		return nil, 0, ReadError(t.Topic, err)
	}
	return records, next, nil
}

// fetchExisting is fetchOnce for an offset that may be outside the log. Only then is the next offset the same.
func (k Client) fetchExisting(
	ctx context.Context, t kadm.TopicDetail, index int32, offset int64,
) ([]*kgo.Record, int64, error) {
	const latest = -1
	for {
		end, _, err := k.listOffset(ctx, t, index, latest)
		if err != nil || end <= offset {
			return nil, offset, err
		}
		records, next, err := k.fetchOnce(ctx, t, index, offset)
		if errors.Is(err, kerr.OffsetOutOfRange) {
			return nil, offset, nil
		}
		if err != nil || next > offset { // otherwise the fetch was throttled
			return records, next, err
		}
	}
}
