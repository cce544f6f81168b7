package trial

import (
	"errors"
	"fmt"

	"millrace/linearizability"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// This file adds transactional operations to the history, so that package linearizability checks them independently.

// recordBatch adds the outcome of a transactional batch to the history, unless it was never sent.
func (g *txnWorkload) recordBatch(d *txn, b *client.Batch) {
	if b.Attempts == 0 {
		return
	}
	op := linearizability.Operation{
		Log:         d.find(b.Records[0].Value).log.logName(),
		Client:      int(d.number),
		Kind:        linearizability.Produce,
		Call:        int64(b.Called),
		Return:      int64(b.Returned),
		Offset:      b.Offset,
		Refused:     b.Outcome == client.Refused,
		Unknown:     b.Outcome == client.Unknown,
		Transaction: fmt.Sprint(d.number),
	}
	for _, r := range b.Records {
		op.Records = append(op.Records, linearizability.Hash(nil, r.Value))
	}
	g.t.oracle.history = append(g.t.oracle.history, op)
}

// recordEnd adds the outcome of EndTxn to the history.
func (g *txnWorkload) recordEnd(d *txn, commit bool, called host.Instant, err error) {
	unknown := errors.Is(err, client.ErrUnanswered)
	g.t.oracle.history = append(g.t.oracle.history, linearizability.Operation{
		Log:         d.producer.plan.ID,
		Client:      int(d.number),
		Kind:        linearizability.Decide,
		Call:        int64(called),
		Return:      int64(g.t.host.Clock.Now()),
		Transaction: fmt.Sprint(d.number),
		Aborts:      !commit,
		Unknown:     unknown,
		Refused:     err != nil && !unknown,
	})
}

// recordRead adds a fetch response to the history. It omits fetches of a compacted topic, because the history checker
// does not model compaction.
func (g *txnWorkload) recordRead(l *txnLog, committed bool, called host.Instant, d client.Delivery) {
	if d.To == d.From || g.t.exempt(checks.ExemptCompactedHistory, g.plan.compacts()) {
		return
	}
	op := linearizability.Operation{
		Log:      l.logName(),
		Client:   -1,
		Kind:     linearizability.Fetch,
		Call:     int64(called),
		Return:   int64(g.t.host.Clock.Now()),
		Offset:   d.From,
		To:       d.To,
		Offsets:  []int64{},
		Seek:     true,
		Isolated: committed,
	}
	for _, r := range d.Records {
		op.Records, op.Offsets = append(op.Records, linearizability.Hash(nil, r.Value)), append(op.Offsets, r.Offset)
	}
	g.t.oracle.history = append(g.t.oracle.history, op)
}
