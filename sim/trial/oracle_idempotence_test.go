package trial

import (
	"testing"

	"millrace/sim/client"
)

// A resent copy has a higher record id than the batches that were queued behind its original.
func TestLaterBatchesAfterEpochBump(t *testing.T) {
	run := &trial{oracle: &oracle{values: map[recordID]*sentRecord{}}}
	log := &partitionLog{}
	send := func(count, copyOf uint32, session int) *client.Batch {
		id := recordID{1, count}
		b := &client.Batch{Records: []client.Record{{Value: recordValue(id, 0)}}, Connection: 1, Session: session}
		log.batches = append(log.batches, b)
		run.oracle.values[id] = &sentRecord{log: log, batch: b, copyOf: copyOf}
		return b
	}
	send(1, 0, 1)
	send(2, 0, 1)
	queued := send(3, 0, 2)
	firstCopy := send(4, 1, 2)
	secondCopy := send(5, 2, 2)

	for want, b := range []*client.Batch{queued, secondCopy, firstCopy} {
		if got := run.laterBatches(b); got != want {
			t.Errorf("got %d batches after %s, want %d", got, b.Records[0].Value, want)
		}
	}
}
