package trial

import (
	"time"

	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// This file judges idempotence as an application sees it: a record that it has sent once is stored once, whatever its
// client library did in between.

// retryWindow is for how long the manual promises that a retriable error causes no OUT_OF_ORDER_SEQUENCE_NUMBER, less
// the drift between two clocks.
const retryWindow = 10*time.Second - 100*time.Millisecond

// checkGap judges an OUT_OF_ORDER_SEQUENCE_NUMBER for b, while its producer still retries an earlier batch that it has
// last sent age ago.
func (o *oracle) checkGap(p *producerState, b, earlier *client.Batch, age time.Duration) {
	if o.trial.exempt(checks.ExemptLateGap, age >= retryWindow) {
		p.mayBump = o.trial.host.Clock.Now()
		return
	}
	o.trial.violate(checks.D10Retry,
		"%s-%d: producer %d got OUT_OF_ORDER_SEQUENCE_NUMBER, but still retries the batch that it sent %v ago (%v)",
		b.Topic, b.Partition, p.number, age, earlier.Err)
}

// noteResent records that a client library sends the record id again as copied, which no broker can deduplicate.
func (o *oracle) noteResent(id, copied recordID) {
	s := o.values[id]
	s.resent = true
	o.values[copied].copyOf = s.original(id)
	if s.producer.mayBump < s.batch.Called {
		o.firstSent(id).unexcused = true
	}
}

// noteOutcome records a delivery error. A batch that was resent has none: the application sees that of its copy.
func (o *oracle) noteOutcome(p *producerState, b *client.Batch, first recordID) {
	if b.Outcome != client.Acked && !o.values[first].resent {
		p.mayBump = b.Returned
	}
}

// firstSent returns the record that the application sent, of which id may be a copy.
func (o *oracle) firstSent(id recordID) *sentRecord {
	return o.values[recordID{id.producer, o.original(id)}]
}

// checkStoredOnce is called when a record is first seen in the log, and fails the run if another copy is there too.
func (o *oracle) checkStoredOnce(l *partitionLog, offset int64, id recordID) {
	first := o.firstSent(id)
	other := first.stored
	first.stored = o.values[id]
	exemption, excused := checks.ExemptPlainRetry, true
	if first.producer.idempotent {
		exemption, excused = checks.ExemptEpochBump, !first.unexcused
	}
	duplicate := other != nil
	if !o.trial.exempt(exemption, duplicate && excused) && duplicate {
		o.trial.violate(checks.D1Duplicate, "%v: record %v is at offsets %d and %d, and its application saw no error",
			l, recordID{id.producer, o.original(id)}, other.offset, offset)
	}
}

// mayFollow reports whether record id may be stored after later, although their producer sent id first. A
// non-idempotent producer reorders records when it retries, or when the broker processes an unanswered request from a
// closed connection after requests from the next one. An idempotent producer keeps its order within a producer epoch.
func (o *oracle) mayFollow(id, later recordID) bool {
	s, next := o.values[id], o.values[later]
	if s.producer.idempotent {
		resent := s.copyOf > 0 && s.batch.Session > next.batch.Session
		return o.trial.exempt(checks.ExemptEpochBump, resent && !o.firstSent(id).unexcused)
	}
	overtaken := s.batch.Outcome == client.Unknown && s.batch.Connection != next.batch.Connection
	return o.trial.exempt(checks.ExemptPlainRetry, s.producer.retries || overtaken)
}

// recognizedBatches is how many of a producer's last batches the manual promises that a partition recognizes.
const recognizedBatches = 5

// laterBatches counts the batches of b's producer that its partition can have stored after b. A batch that was
// resent in a new epoch has new record ids, but keeps the position of the original among the queued batches.
func (t *trial) laterBatches(b *client.Batch) (count int) {
	first, _ := parseValue(b.Records[0].Value)
	for _, other := range t.oracle.values[first].log.batches {
		id, _ := parseValue(other.Records[0].Value)
		if id.producer != first.producer || other.Session < b.Session {
			continue
		}
		later := t.oracle.original(id) > t.oracle.original(first)
		if later && other.Connection != 0 && other.Outcome != client.Refused {
			count++
		}
	}
	return count
}
