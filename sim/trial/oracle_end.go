package trial

import (
	"cmp"
	"io"
	"maps"
	"slices"

	"millrace/linearizability"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// checkLog checks a partition after the final read of offsets [start, end): no observed record was truncated,
// producers' records are in order, leader epochs do not decrease, and batches are atomic.
func (o *oracle) checkLog(l *partitionLog, start, end int64) {
	for offset := start; offset < end; offset++ {
		if l.records[offset] == nil {
			o.trial.violate(checks.D1Lost, "%v: offset %d was not read", l, offset)
			return
		}
	}
	var lastEpoch int32 = -1
	latest := make(map[uint32]recordID)
	for _, offset := range slices.Sorted(maps.Keys(l.records)) {
		r := l.records[offset]
		if offset >= end {
			o.trial.violate(checks.D1Lost, "%v: offset %d (record %v) is gone, the log ends at %d", l, offset, r.id, end)
			return
		}
		if before, ok := latest[r.id.producer]; ok && o.original(r.id) <= o.original(before) &&
			!o.mayFollow(r.id, before) {
			o.trial.violate(checks.D11Order, "%v: record %v follows %v", l, r.id, before)
		}
		latest[r.id.producer] = r.id
		if r.epochSuspect && offset < start {
			continue // the epoch may be corrupt, and the record was deleted before it could be read again
		}
		if r.epoch >= 0 && r.epoch < lastEpoch {
			o.trial.violate(checks.D6, "%v: offset %d has leader epoch %d after %d", l, offset, r.epoch, lastEpoch)
		}
		lastEpoch = max(lastEpoch, r.epoch)
	}
	for _, b := range l.batches {
		o.checkBatch(l, b, start)
	}
}

func (o *oracle) original(id recordID) uint32 { return o.values[id].original(id) }

// checkBatch checks that a batch is stored contiguously and completely or not at all, and that it is stored if it was
// durably acknowledged. Records below start may be missing, so the second check applies only if start is 0.
func (o *oracle) checkBatch(l *partitionLog, b *client.Batch, start int64) {
	there := 0
	var first int64 = -1
	for i, r := range b.Records {
		id, _ := parseValue(r.Value)
		s := o.values[id]
		if s.offset < 0 {
			continue
		}
		if there == 0 {
			first = s.offset - int64(i)
		}
		if s.offset-int64(i) != first {
			o.trial.violate(checks.D11Order, "%v: the batch of record %v is not contiguous", l, id)
		}
		there++
	}
	switch {
	case b.Outcome == client.Pending:
		o.trial.violate(checks.D11Order, "%v: a batch has no outcome", l)
	case there != 0 && there != len(b.Records) && first >= start:
		o.trial.violate(checks.D11Order, "%v: %d records of a batch of %d are there, from offset %d", l, there, len(b.Records), first)
	case b.Outcome == client.Acked && there == 0 && start == 0 && o.ackIsDurable(o.producer(b)):
		o.trial.violate(checks.D1Lost, "%v: an acknowledged batch (offset %d) is not there", l, b.Offset)
	}
}

// producer returns the producer that sent a batch.
func (o *oracle) producer(b *client.Batch) *producerState {
	id, _ := parseValue(b.Records[0].Value)
	return o.values[id].producer
}

// maxCheckedOperations limits the operations per partition that the linearizability search examines.
const maxCheckedOperations = 400

// logName names the partition in the history. It includes the topic id to distinguish recreated topics.
func (l *partitionLog) logName() string { return l.String() + "/" + l.topic.id.String() }

// recordProduce adds the outcome of a batch to the history, unless it was never sent.
func (o *oracle) recordProduce(p *producerState, l *partitionLog, b *client.Batch) {
	if b.Attempts == 0 {
		return
	}
	op := linearizability.Operation{
		Log:     l.logName(),
		Client:  int(p.number),
		Kind:    linearizability.Produce,
		Call:    int64(b.Called),
		Return:  int64(b.Returned),
		Offset:  b.Offset,
		Refused: b.Outcome == client.Refused,
		Loose:   !p.idempotent,
	}
	for _, r := range b.Records {
		op.Records = append(op.Records, linearizability.Hash(r.Key, r.Value))
	}
	// Only an acks=all response guarantees that the batch is visible to consumers.
	if !op.Refused && (b.Outcome != client.Acked || p.acks != -1 || b.Offset < 0) {
		op.Unknown = true
	}
	o.history = append(o.history, op)
}

// recordEnd adds an observation of a partition's end offset to the history.
func (o *oracle) recordEnd(l *partitionLog, clientID int, called host.Instant, end int64) {
	o.history = append(o.history, linearizability.Operation{Log: l.logName(), Client: 1000 + clientID,
		Kind: linearizability.End, Call: int64(called), Return: int64(o.trial.host.Clock.Now()), Offset: end})
}

// recordFetch adds the records of a fetch response to the history.
func (o *oracle) recordFetch(l *partitionLog, clientID int, called host.Instant, d client.Delivery, seek bool) {
	if len(d.Records) == 0 {
		return
	}
	op := linearizability.Operation{
		Log:    l.logName(),
		Client: 2000 + clientID,
		Kind:   linearizability.Fetch,
		Call:   int64(called),
		Return: int64(o.trial.host.Clock.Now()),
		Offset: d.From,
		To:     d.To,
		Seek:   seek,
	}
	for _, r := range d.Records {
		op.Records = append(op.Records, linearizability.Hash(r.Key, r.Value))
		// Omit leader epochs that may be corrupt: the CRC does not cover them.
		if o.trial.healed || !o.trial.corruptsSegments() {
			op.Epochs = append(op.Epochs, r.Epoch)
		}
	}
	o.history = append(o.history, op)
}

// recordFinal adds a partition's final contents to the history, replacing those of an earlier final read: an unanswered
// produce may take effect between the two. checkLog checks each read for lost records.
func (o *oracle) recordFinal(l *partitionLog, start, end int64) {
	o.history = slices.DeleteFunc(o.history, func(op linearizability.Operation) bool {
		return op.Kind == linearizability.Final && op.Log == l.logName()
	})
	now := int64(o.trial.host.Clock.Now())
	op := linearizability.Operation{
		Log: l.logName(), Client: 3000, Kind: linearizability.Final, Call: now, Return: now, Offset: start, To: end,
	}
	for offset := start; offset < end; offset++ {
		if r := l.records[offset]; r != nil {
			op.Records, op.Epochs = append(op.Records, o.values[r.id].hash), append(op.Epochs, r.epoch)
		}
	}
	o.history = append(o.history, op)
}

// answered counts the operations in the history that got a successful response.
func (o *oracle) answered() int {
	n := 0
	for i := range o.history {
		if op := &o.history[i]; !op.Unknown && !op.Refused && op.Kind != linearizability.Final {
			n++
		}
	}
	return n
}

// checkHistory checks the history for linearizability and returns its length. It also writes the history to out, unless
// that is nil.
func (o *oracle) checkHistory(out io.Writer) (int, error) {
	// Operations were appended as they completed, but the checker needs each client's produces in sending order.
	slices.SortStableFunc(o.history, func(a, b linearizability.Operation) int { return cmp.Compare(a.Call, b.Call) })
	if out != nil {
		if err := linearizability.Write(out, o.history); err != nil {
			return 0, err
		}
	}
	o.countLongHistories()
	for _, v := range linearizability.Verify(o.history, linearizability.Options{Operations: maxCheckedOperations}) {
		return 0, historyCheck(v).Errorf("%v", v)
	}
	return len(o.history), nil
}

// countLongHistories counts the partitions with more operations than the search for a linearization examines.
func (o *oracle) countLongHistories() {
	searched := make(map[string]int)
	for i := range o.history {
		if op := &o.history[i]; op.Kind == linearizability.Produce || op.Kind == linearizability.End {
			searched[op.Log]++
		}
	}
	for _, log := range slices.Sorted(maps.Keys(searched)) {
		o.trial.exempt(checks.ExemptLongHistory, searched[log] > maxCheckedOperations)
	}
}
