package harness

import (
	"testing"
	"time"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
)

func TestOffsetsArePendingUntilTheirTransactionEnds(t *testing.T) {
	r, id := newRecorder(verdict.Expectation{}), "t"
	register := faultrule.Exchange{Request: &wire.InitProducerIdRequest{TransactionalId: &id}, Response: &wire.InitProducerIdResponse{}}
	end := faultrule.Exchange{Request: &wire.EndTxnRequest{TransactionalId: id}, Response: &wire.EndTxnResponse{}}
	offsets := faultrule.Exchange{Request: &wire.TxnOffsetCommitRequest{TransactionalId: id, GroupId: "g"},
		Response: &wire.TxnOffsetCommitResponse{Topics: []wire.TxnOffsetCommitResponseTopic{{Partitions: make([]wire.TxnOffsetCommitResponsePartition, 1)}}}}
	for i, step := range []struct {
		e           faultrule.Exchange
		began, want int
	}{{register, 1, 0}, {offsets, 2, 1}, {end, 4, 0}, {offsets, 3, 0}, {offsets, 5, 1}, {register, 6, 0}} {
		step.e.Began = r.start.Add(time.Duration(step.began) * time.Second)
		r.observe(step.e)
		if got := r.pendingOffsets(); len(got) != step.want {
			t.Errorf("after request %d: got %+v, want %d pending", i, got, step.want)
		}
	}
}
