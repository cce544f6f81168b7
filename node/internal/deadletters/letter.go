package deadletters

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/queue"
)

// maxLetters limits the letters of one batch.
const maxLetters = 1000

// stampBytes limits the copies that stampRecords holds at a time.
const stampBytes = 1 << 20

const (
	headerPrefix = "__dlq.errors."
	// originalPrefix goes before those of a record's own headers that have headerPrefix.
	originalPrefix = "__dlq.original."
)

// Why a letter has no copy of its record.
const (
	omittedRemoved    = "removed"
	omittedUnreadable = "unreadable"
	omittedTooLarge   = "too large"
	omittedDenied     = "not permitted"
	omittedOverBudget = "namespace full"
)

// letter is the dead letter of one offset.
type letter struct {
	offset int64
	count  int16
	cause  queue.Cause
	// record is the copy; omitted says why there is none although the group asks for it.
	record  *batch.Record
	omitted string
	// stamp is the record's timestamp, or omittedRemoved, or "" if unknown. Without a copy, only it tells the record
	// from that of a later topic with the same name.
	stamp string
	// hops is how many letters precede this one: 0 unless its record is a letter too.
	hops int
}

// firstLetters returns the letters of a queue's lowest Archiving offsets. q may be nil.
func firstLetters(q *queue.Queue) (letters []letter) {
	if q == nil {
		return nil
	}
	for r := range q.InFlight {
		if len(letters) == maxLetters {
			break
		}
		for offset := r.First; r.State == queue.Archiving && offset < r.End && len(letters) < maxLetters; offset++ {
			letters = append(letters, letter{offset: offset, count: r.Count, cause: r.Cause})
		}
	}
	return letters
}

// copyRecords reads the records of the first letters, until they have about so many bytes, and returns those letters.
func (a *attempt) copyRecords(letters []letter, budget int) ([]letter, error) {
	c := copier{letters: letters, budget: budget, coders: batch.NewCoders()}
	for c.wants() {
		offset := letters[c.done].offset
		b, next, err := a.at.Log.ReadBatch(offset)
		switch {
		case errors.Is(err, partition.ErrOffsetOutOfRange):
			c.omitBelow(offset+1, omittedRemoved)
		case err != nil && c.done > 0:
			return letters[:c.done], nil
		case err != nil:
			return nil, fmt.Errorf("the record cannot be read: %w", err)
		default:
			a.broker.Host.Tasks.Compute("dead-letters.copy", len(b), func() { c.copyBatch(b, max(next, offset+1)) })
		}
	}
	return letters[:c.done], nil
}

// stampRecords gives letters the stamps of their records. Such letters must not depend on their records, so it leaves
// out those that cannot be read, or only from the object store.
func (a *attempt) stampRecords(letters []letter) {
	view := a.at.Log.View()
	for i := 0; i < len(letters); {
		if offset := letters[i].offset; offset >= view.LogStart && offset < view.LocalStart {
			i++
			continue
		}
		read, err := a.copyRecords(letters[i:], stampBytes)
		if err != nil {
			return
		}
		i += len(read)
		for j := range read {
			read[j].record = nil
		}
	}
}

// copier gives ascending letters their records.
type copier struct {
	letters []letter
	// done is the number of letters that have a record, or a reason for having none.
	done   int
	budget int
	coders *batch.Coders
}

func (c *copier) wants() bool { return c.done < len(c.letters) && (c.budget > 0 || c.done == 0) }

func (c *copier) omitBelow(offset int64, why string) {
	for ; c.done < len(c.letters) && c.letters[c.done].offset < offset; c.done++ {
		c.letters[c.done].omitted = why
		if why == omittedRemoved {
			c.letters[c.done].stamp = why
		}
	}
}

// copyBatch serves the letters below end from the only batch, if any, that the log has there.
func (c *copier) copyBatch(b []byte, end int64) {
	if h, err := batch.Parse(b); err != nil || h.Control() || h.Count == 0 {
		c.omitBelow(end, omittedRemoved)
		return
	}
	records, err := batch.Read(b, c.coders, 0)
	for r := new(batch.Record); err == nil && records.Next(r); {
		c.omitBelow(r.Offset, omittedRemoved)
		if !c.wants() {
			return
		}
		if l := &c.letters[c.done]; l.offset == r.Offset {
			l.record, l.hops, l.stamp = c.clone(r), hopsAfter(r), strconv.FormatInt(r.Timestamp, 10)
			c.done++
		}
	}
	if err != nil || records.Err() != nil { // its checksum is right, so it was produced like this
		c.omitBelow(end, omittedUnreadable)
	}
	c.omitBelow(end, omittedRemoved)
}

// clone copies a record out of the decompression buffer, and charges the budget.
func (c *copier) clone(r *batch.Record) *batch.Record {
	out := &batch.Record{Timestamp: r.Timestamp, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
	c.budget -= len(r.Key) + len(r.Value)
	// Only the first letter of a chain is kept, so that letters do not grow.
	hasOriginal := slices.ContainsFunc(r.Headers, func(h batch.RecordHeader) bool {
		return bytes.HasPrefix(h.Key, []byte(originalPrefix+headerPrefix))
	})
	for _, h := range r.Headers {
		key := bytes.Clone(h.Key)
		if bytes.HasPrefix(key, []byte(headerPrefix)) {
			if hasOriginal {
				continue
			}
			key = append([]byte(originalPrefix), key...)
		}
		out.Headers = append(out.Headers, batch.RecordHeader{Key: key, Value: bytes.Clone(h.Value)})
		c.budget -= len(key) + len(h.Value) + 2
	}
	return out
}

// encode returns a valid batch of as many of the letters as the topic takes at once, and those letters. A single letter
// that is too large is compressed, and if that does not help, loses its copy.
func (a *attempt) encode(to *target, letters []letter) ([]letter, []byte, error) {
	for codec := batch.None; ; {
		b, err := a.encodeAll(to, letters, codec)
		switch {
		case err == nil:
			return letters, b, nil
		case tooLarge(err) && len(letters) > 1:
			letters = letters[:len(letters)/2]
		case tooLarge(err) && codec == batch.None && letters[0].record != nil:
			codec = batch.Zstd
		case codec != batch.None:
			codec, letters[0].record, letters[0].omitted = batch.None, nil, omittedTooLarge
		default:
			return nil, nil, fmt.Errorf("topic %s refuses them: %w", to.topic.Name, err)
		}
	}
}

func (a *attempt) encodeAll(to *target, letters []letter, codec batch.Codec) (b []byte, err error) {
	now, size := a.broker.Host.Clock.Wall().UnixMilli(), 0
	records := make([]batch.Record, len(letters))
	for i := range letters {
		records[i] = a.recordOf(&letters[i], to.source, now)
		size += len(records[i].Value)
	}
	h := batch.Header{Attributes: int16(codec), LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
	a.broker.Host.Tasks.Compute("dead-letters.encode", size, func() { b, err = batch.Encode(nil, h, records, nil) })
	if err != nil {
		return nil, err
	}
	info, err := a.records.ValidateOwn(to.topic, &to.config, to.index, b)
	return info.Bytes, err
}

// recordOf returns a letter as a record of the dead letter topic.
func (a *attempt) recordOf(l *letter, source string, now int64) batch.Record {
	r := batch.Record{Timestamp: now}
	header := func(name, value string) {
		r.Headers = append(r.Headers, batch.RecordHeader{Key: []byte(headerPrefix + name), Value: []byte(value)})
	}
	header("topic", source)
	header("partition", strconv.Itoa(int(a.id.Index)))
	header("offset", strconv.FormatInt(l.offset, 10))
	header("group", a.group)
	header("delivery.count", strconv.Itoa(int(l.count)))
	if l.cause == queue.Rejected {
		header("message", "Offset rejected by client.")
	} else {
		header("message", "Offset delivery count exceeded the threshold.")
	}
	if l.hops > 0 {
		header("hops", strconv.Itoa(l.hops))
	}
	if l.omitted != "" {
		header("record.omitted", l.omitted)
	}
	if l.record != nil {
		header("timestamp", l.stamp)
		r.Key, r.Value, r.Headers = l.record.Key, l.record.Value, append(r.Headers, l.record.Headers...)
	} else if l.stamp != "" {
		header("record.timestamp", l.stamp)
	}
	return r
}
