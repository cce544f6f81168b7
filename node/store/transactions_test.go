package store_test

import (
	"fmt"
	"testing"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/batch"
	"millrace/sim"
)

// txnShard drives the transactions of one partition.
type txnShard struct {
	h     host.Host
	s     *store.Set
	topic *catalog.Topic
	at    store.Partition
}

func (x *txnShard) open() (err error) {
	if x.s, err = store.Open(x.h, storetest.SmallOptions()); err != nil {
		return err
	}
	if x.topic, err = storetest.MakeTopic(x.h, x.s, "t", 1); err != nil {
		return err
	}
	x.at, _ = x.s.Lookup(x.topic.ID, 0)
	return nil
}

func (x *txnShard) ticket(producer int64, epoch int16) shard.Ticket {
	t, _ := x.at.Shard.Ticket(x.at.ID, producer, epoch).GetUntil(storetest.Deadline(x.h))
	return t
}

// produce appends a record of a transaction.
func (x *txnShard) produce(producer int64, epoch int16, sequence int32, t shard.Transaction) wire.ErrorCode {
	h := batch.Header{ProducerID: producer, ProducerEpoch: epoch, BaseSequence: sequence, Attributes: batch.TransactionalBit}
	b, err := batch.Encode(nil, h, []batch.Record{{Value: []byte("x"), Timestamp: 1}}, nil)
	if err != nil {
		return wire.ErrUnknownServerError
	}
	info := batch.Info{Bytes: b}
	if info.Header, err = batch.Parse(b); err != nil {
		return wire.ErrUnknownServerError
	}
	r, _ := x.at.Shard.AppendTransactional(x.at.ID, info, nil, -1, t).GetUntil(storetest.Deadline(x.h))
	return r.Error
}

func (x *txnShard) mark(m shard.Marker) wire.ErrorCode {
	r, ok := x.at.Shard.EndTransaction(x.at.ID, m).GetUntil(storetest.Deadline(x.h))
	if !ok {
		return wire.ErrRequestTimedOut
	}
	return r.Error
}

// expect checks a step's error code, and the partition's last stable offset and end offset.
func (x *txnShard) expect(step string, got, want wire.ErrorCode, stable, end int64) error {
	v := x.at.Log.View()
	if got != want || v.LastStable != stable || v.End != end {
		return fmt.Errorf("%s: %v, stable to %d of %d; want %v, %d of %d", step, got, v.LastStable, v.End, want, stable, end)
	}
	return nil
}

func (x *txnShard) run() error {
	if err := x.open(); err != nil {
		return err
	}
	const none = wire.ErrNone
	first := shard.Transaction{Ticket: x.ticket(7, 0), Number: 10}
	var t shard.Transaction
	steps := []struct {
		name        string
		do          func() wire.ErrorCode
		want        wire.ErrorCode
		stable, end int64
	}{
		{"a batch that nobody has asked for", func() wire.ErrorCode {
			return x.produce(7, 0, 0, shard.Transaction{Ticket: x.ticket(8, 0)})
		}, wire.ErrNotLeaderOrFollower, 0, 0},
		{"the first batch", func() wire.ErrorCode { return x.produce(7, 0, 0, first) }, none, 0, 1},
		{"the next one", func() wire.ErrorCode {
			if !x.ticket(7, 0).Open {
				return wire.ErrUnknownServerError
			}
			return x.produce(7, 0, 1, first)
		}, none, 0, 2},
		{"the node starts again", func() wire.ErrorCode {
			if x.s.Close() != nil || x.open() != nil || !x.ticket(7, 0).Open {
				return wire.ErrUnknownServerError
			}
			return none
		}, none, 0, 2},
		{"the marker", func() wire.ErrorCode {
			return x.mark(shard.Marker{ProducerID: 7, CoordinatorEpoch: 3, Commit: true, Number: 10})
		}, none, 3, 3},
		{"the marker again", func() wire.ErrorCode {
			return x.mark(shard.Marker{ProducerID: 7, CoordinatorEpoch: 3, Commit: true, Number: 10})
		}, none, 3, 3},
		{"a marker passes a batch of the next transaction", func() wire.ErrorCode {
			t = shard.Transaction{Ticket: x.ticket(7, 0), Number: 20}
			return x.mark(shard.Marker{ProducerID: 7, CoordinatorEpoch: 3, Number: 20})
		}, none, 3, 3},
		{"whose ticket is void", func() wire.ErrorCode {
			return x.produce(7, 0, 2, t)
		}, wire.ErrNotLeaderOrFollower, 3, 3},
		{"the transaction after it", func() wire.ErrorCode {
			return x.produce(7, 0, 2, shard.Transaction{Ticket: x.ticket(7, 0), Number: 30})
		}, none, 3, 4},
		{"a late marker of the one before", func() wire.ErrorCode {
			return x.mark(shard.Marker{ProducerID: 7, CoordinatorEpoch: 3, Number: 20})
		}, wire.ErrInvalidProducerEpoch, 3, 4},
		{"a marker of an old coordinator", func() wire.ErrorCode {
			return x.mark(shard.Marker{ProducerID: 7, CoordinatorEpoch: 2, Number: 30})
		}, wire.ErrTransactionCoordinatorFenced, 3, 4},
		{"the abort, with a new epoch", func() wire.ErrorCode {
			return x.mark(shard.Marker{ProducerID: 7, Epoch: 1, CoordinatorEpoch: 3, Number: 30})
		}, none, 5, 5},
		{"a batch of the old epoch", func() wire.ErrorCode {
			return x.produce(7, 0, 3, shard.Transaction{Ticket: x.ticket(7, 0), Number: 40})
		}, wire.ErrInvalidProducerEpoch, 5, 5},
		{"a marker of the old epoch", func() wire.ErrorCode {
			return x.mark(shard.Marker{ProducerID: 7, CoordinatorEpoch: 3, Number: 30})
		}, wire.ErrInvalidProducerEpoch, 5, 5},
		{"the new epoch", func() wire.ErrorCode {
			return x.produce(7, 1, 0, shard.Transaction{Ticket: x.ticket(7, 1), Number: 40})
		}, none, 5, 6},
		{"the marker before it, at a leader that knows no numbers", func() wire.ErrorCode {
			if x.s.Close() != nil || x.open() != nil {
				return wire.ErrUnknownServerError
			}
			return x.mark(shard.Marker{ProducerID: 7, Epoch: 1, CoordinatorEpoch: 3, Number: 30, Raised: true})
		}, wire.ErrInvalidProducerEpoch, 5, 6},
		{"a new producer in the middle", func() wire.ErrorCode {
			return x.produce(9, 4, 2, shard.Transaction{Ticket: x.ticket(9, 4), Number: 50, Begins: true})
		}, wire.ErrOutOfOrderSequenceNumber, 5, 6},
		{"the marker of the new epoch", func() wire.ErrorCode {
			return x.mark(shard.Marker{ProducerID: 7, Epoch: 1, CoordinatorEpoch: 3, Commit: true, Number: 40})
		}, none, 7, 7},
		{"a marker passes a ticket that is not used", func() wire.ErrorCode {
			x.ticket(7, 1)
			return x.mark(shard.Marker{ProducerID: 7, Epoch: 1, CoordinatorEpoch: 3, Number: 50})
		}, none, 7, 7},
		{"a later epoch, after the coordinator's clock went back", func() wire.ErrorCode {
			return x.produce(7, 2, 0, shard.Transaction{Ticket: x.ticket(7, 2), Number: 45})
		}, none, 7, 8},
	}
	for _, s := range steps {
		if err := x.expect(s.name, s.do(), s.want, s.stable, s.end); err != nil {
			return err
		}
	}
	if aborted := x.at.Log.View().Aborted(0, 6); len(aborted) != 1 || aborted[0].First != 3 || aborted[0].Marker != 4 {
		return fmt.Errorf("got aborted transactions %+v, want one from offset 3 to 4", aborted)
	}
	return x.s.Close()
}

// TestTransactions runs transactions on one partition, including late and duplicate batches and markers.
func TestTransactions(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 10, 2) {
		if err := runTransactionSteps(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func runTransactionSteps(seed uint64) error {
	w := sim.New(seed, sim.Options{})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		if err := (&txnShard{h: h}).run(); err != nil {
			w.Fail(err)
		}
	})
	return w.Run()
}
