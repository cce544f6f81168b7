package trial

import (
	"bytes"
	"slices"
	"strconv"

	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// letterKey names the record that a dead letter is for.
type letterKey struct {
	group     string
	partition int32
	offset    int64
}

// header returns the value of a record's header, or "".
func header(r *client.Fetched, name string) string {
	for _, h := range r.Headers {
		if string(h.Key) == name {
			return string(h.Value)
		}
	}
	return ""
}

// checkLetters checks that exactly the records that were rejected or reached the delivery limit have dead letters (Q8),
// in groups that enable them. The groups must have finished all records.
func (w *queueWorkload) checkLetters(c *client.Client, logs []*jobLog) bool {
	if w.letters == nil {
		return true
	}
	letters, _, _, ok := w.readPartition(c, lettersTopic, 0, false, -1)
	written := make(map[letterKey]bool)
	for i := 0; ok && i < len(letters); i++ {
		l := &letters[i]
		partition, err := strconv.Atoi(header(l, "__dlq.errors.partition"))
		offset, err2 := strconv.ParseInt(header(l, "__dlq.errors.offset"), 10, 64)
		key := letterKey{header(l, "__dlq.errors.group"), int32(partition), offset}
		known := slices.ContainsFunc(w.eras, func(era *shareEra) bool {
			return era.name == key.group && era.plan.Letters
		})
		inJobsTopic := header(l, "__dlq.errors.topic") == jobsTopic && partition >= 0 && partition < len(logs)
		if err != nil || err2 != nil || !known || !inJobsTopic {
			w.t.violate(checks.Q8, "share groups: the dead letter at offset %d names no record: %q", l.Offset, l.Headers)
			return false
		}
		written[key], ok = true, w.checkLetter(l, key, logs[partition])
		w.reached["dead letters"]++
	}
	return ok && all(w.eras, w.checkHeldStarts) && all(w.groups, func(g *shareGroup) bool {
		return !g.plan.Letters || w.checkWritten(g.era, logs, written)
	})
}

// checkHeldStarts checks that only a record which can have waited for its dead letter has kept a start offset below the
// log start (Q7).
func (w *queueWorkload) checkHeldStarts(era *shareEra) bool {
	for _, q := range era.queues {
		for _, start := range q.heldStarts {
			r := q.record(start)
			if !w.t.exempt(checks.ExemptStartBehindLetter, r.maybe(client.AckReject) || q.mayBeExhausted(r, 0)) {
				return w.violated(checks.Q7, q, r, "was the start offset after its deletion, but needs no dead letter")
			}
		}
	}
	return true
}

// checkLetter checks that a dead letter's record may have been rejected or exhausted in some era of its group, and that
// the letter's contents match the record.
func (w *queueWorkload) checkLetter(l *client.Fetched, key letterKey, log *jobLog) bool {
	var q *queueHistory
	justified := false
	for _, era := range w.eras {
		if era.name == key.group {
			q = era.queues[key.partition]
			r := q.record(key.offset)
			mayHaveFailed := r.maybe(client.AckReject) || q.mayBeExhausted(r, 0)
			accepted := !w.mayBeDeleted(q, r) && r.accepted()
			justified = justified || (mayHaveFailed && !accepted)
		}
	}
	r, j := q.record(key.offset), log.all[key.offset]
	switch {
	case !justified:
		return w.violated(checks.Q8, q, r, "has a dead letter although it was neither rejected nor exhausted")
	case w.t.exempt(checks.ExemptLetterOfDeletedJob, key.offset < log.start):
	case key.offset >= log.end: // a request with an unknown outcome has appended it since the log was read
	case j == nil:
		return w.violated(checks.Q8, q, r, "has a dead letter but no record")
	case !q.era.plan.Copies && !isBareLetterOf(l, j), q.era.plan.Copies && !isCopyOf(l, j):
		return w.violated(checks.Q8, q, r, "has a dead letter that differs from it: key %q, value %q, headers %q",
			l.Key, l.Value, l.Headers)
	}
	return true
}

// isBareLetterOf reports whether a dead letter has no copy, and no other timestamp than that of a job. The broker
// leaves that out if it cannot read the record.
func isBareLetterOf(l *client.Fetched, j *job) bool {
	stamp := header(l, "__dlq.errors.record.timestamp")
	return len(l.Key)+len(l.Value) == 0 && (stamp == "" || stamp == strconv.FormatInt(j.Timestamp, 10))
}

// isCopyOf reports whether a dead letter has the key, value, header and timestamp of a job.
func isCopyOf(l *client.Fetched, j *job) bool {
	return bytes.Equal(l.Key, j.Key) && bytes.Equal(l.Value, j.Value) &&
		header(l, "job") == string(j.Headers[0].Value) &&
		header(l, "__dlq.errors.timestamp") == strconv.FormatInt(j.Timestamp, 10)
}

// accepted reports whether a member accepted the record while it certainly held it.
func (r *recordHistory) accepted() bool {
	for i, a := range r.acks {
		before := recordHistory{acks: r.acks[:i]}
		if a.kind == client.AckAccept && a.outcome == client.Acked &&
			slices.ContainsFunc(r.deliveries,
				func(d *shareDelivery) bool { return d.member == a.member && before.holds(d, a.interval) }) {
			return true
		}
	}
	return false
}

// checkWritten checks that each finished record that no member accepted has a dead letter.
func (w *queueWorkload) checkWritten(era *shareEra, logs []*jobLog, written map[letterKey]bool) bool {
	for p, q := range era.queues {
		for offset := max(q.maxStart, logs[p].start); offset < logs[p].end; offset++ {
			r := q.record(offset)
			if logs[p].of(era.plan)[offset] != nil && !r.maybe(client.AckAccept) &&
				!written[letterKey{era.name, q.partition, offset}] {
				return w.violated(checks.Q8, q, r, "has no dead letter although it was rejected or exhausted")
			}
		}
	}
	return true
}
