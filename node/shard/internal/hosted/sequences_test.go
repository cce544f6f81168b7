package hosted

import (
	"errors"
	"fmt"
	"math"
	"testing"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
)

// sequence submits a batch of one record of the idempotent producer 5.
func (r *fakeReplica) sequence(number int32) *Pending {
	return r.produce(partitiontest.Producer{ID: 5, First: number}, "x")
}

// wantOffset is want for a batch that must succeed at an offset.
func (r *fakeReplica) wantOffset(what string, p *Pending, offset int64) {
	r.t.Helper()
	if got := r.want(what, p, wire.ErrNone).BaseOffset; got != offset {
		r.t.Errorf("%s: got offset %d, want %d", what, got, offset)
	}
}

// A retry must not be acknowledged while its original may still be lost.
func TestDuplicateWaitsForItsOriginal(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		r.do(r.sequence(0))
		r.wantPending("the original", r.sequence(1))
		retry := r.sequence(1)
		r.wantPending("its retry", retry)
		r.wantOffset("the retry after the commit", retry, 1)
		r.wantOffset("a retry of an applied batch", r.sequence(0), 0)
		if end := r.view().End; end != 2 {
			t.Errorf("got %d records, want 2", end)
		}
	})
}

// The retry of a batch that was lost with its term is no duplicate, and that of a committed batch still is one.
func TestSequencesOfALostTermAreForgotten(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		r.do(r.sequence(0))
		r.wantPending("a batch that never commits", r.sequence(1))
		r.leadAgain()
		r.wantOffset("another producer's batch", r.produce(partitiontest.Producer{}, "y"), 1)
		r.wantOffset("the retry of the lost batch", r.sequence(1), 2)
		r.wantOffset("the retry of the committed batch", r.sequence(0), 0)
	})
}

func TestRejectedProposalGivesBackOffsetsAndSequences(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		r.do(r.sequence(0))
		rejected := r.sequence(1)
		round := r.admitter.Build(1)
		r.admitter.Undo()
		r.admitter.Reject(round.Proposals, errors.New("proposal dropped"))
		r.want("the rejected batch", rejected, wire.ErrNotLeaderOrFollower)
		r.want("the batch after it", r.sequence(2), wire.ErrNotLeaderOrFollower)
		r.wantOffset("the retry", r.sequence(1), 1)
	})
}

// A deposed leader lacks later batches, so a leader with followers must not fail a producer on its own.
func TestSequenceErrorWaitsForTheLeadersConfirmation(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		r.quorum = Quorum{Members: 3, Peers: 2, InSync: 3, Majority: 2}
		r.do(r.produce(partitiontest.Producer{ID: 5, Epoch: 1}, "x"))
		fenced := r.sequence(1)
		r.wantPending("a batch of an earlier epoch", fenced)
		r.want("that batch after the confirmation", fenced, wire.ErrInvalidProducerEpoch)
	})
}

// TestGapAfterRejectionIsRetriable rejects batches of a known producer for lack of space, also where sequences wrap.
func TestGapAfterRejectionIsRetriable(t *testing.T) {
	for _, start := range []int32{0, math.MaxInt32 - 2, math.MaxInt32 - 1, math.MaxInt32} {
		skipRejected(t, start)
	}
}

func skipRejected(t testing.TB, start int32) {
	inReplica(t, func(r *fakeReplica) {
		for _, step := range []struct {
			what  string
			full  bool
			batch int32
			want  wire.ErrorCode
		}{
			{"the first batch", false, 0, wire.ErrNone},
			{"a true gap", false, 2, wire.ErrOutOfOrderSequenceNumber},
			{"a batch on a full disk", true, 1, wire.ErrKafkaStorageError},
			{"another one", true, 2, wire.ErrKafkaStorageError},
			{"the batch after them", false, 3, wire.ErrNotLeaderOrFollower},
			{"a duplicate", false, 0, wire.ErrNone},
			{"an old batch", false, math.MaxInt32 - 8, wire.ErrOutOfOrderSequenceNumber},
			{"the first retry", false, 1, wire.ErrNone},
			{"a batch before the second retry", false, 3, wire.ErrNotLeaderOrFollower},
			{"the second retry", false, 2, wire.ErrNone},
		} {
			r.partitions.o.Space.Store(&Space{Produce: !step.full, Grow: true})
			what := fmt.Sprintf("%s, from sequence %d", step.what, start)
			r.want(what, r.sequence(batch.AddSequence(start, step.batch)), step.want)
		}
	})
}

// TestWhatFollowsARefusedBatchWaitsForIt refuses the first batch of a producer for want of space, and sends the second
// when there is space again.
func TestWhatFollowsARefusedBatchWaitsForIt(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		for i, step := range []struct {
			full  bool
			first int32
			want  wire.ErrorCode
		}{
			{true, 2, wire.ErrKafkaStorageError},
			{true, 0, wire.ErrKafkaStorageError},
			{true, 1, wire.ErrKafkaStorageError},
			{false, 1, wire.ErrNotLeaderOrFollower},
			{false, 0, wire.ErrNone},
			{false, 1, wire.ErrNone},
			{false, 2, wire.ErrNone},
		} {
			r.partitions.o.Space.Store(&Space{Produce: !step.full, Grow: true})
			r.want(fmt.Sprintf("step %d, sequence %d", i, step.first), r.sequence(step.first), step.want)
		}
	})
}
