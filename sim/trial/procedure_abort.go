package trial

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// openTransactionTimeout is the transaction.timeout.ms of openTransaction.
const openTransactionTimeout = 2 * time.Minute

// openTransaction writes one record to each topic in a transaction, and leaves it open.
func openTransaction(r *round, c *client.Client, topics ...string) *client.Transactor {
	const patience = 20 * time.Second
	x := client.NewTransactor(c, client.TransactorOptions{
		ID: r.name, Library: sim.Pick(r.d, client.JavaSecond, client.JavaFirst),
		Timeout: openTransactionTimeout, Patience: patience,
		Producer: client.ProducerOptions{Delivery: patience, Done: func(*client.Batch) {}},
	})
	open := func() error {
		if err := x.Init(); err != nil {
			return err
		}
		if x.Repeated {
			return errors.New("a late InitProducerId may fence the producer")
		}
		x.Begin()
		for _, topic := range topics {
			record := client.Record{Value: []byte(r.name), Timestamp: r.t.host.Clock.Wall().UnixMilli()}
			if err := x.Send(&client.Batch{Topic: topic, Records: []client.Record{record}}); err != nil {
				return err
			}
		}
		return x.Flush()
	}
	r.atCoordinator(transactionKey, "open a transaction", func(string) error {
		if err := open(); err != nil {
			return fmt.Errorf("%w: %w", errInDoubt, err)
		}
		return nil
	})
	return x
}

// abortTransaction finds an open transaction as an operator does, and aborts it in one of its two partitions. That must
// abort all of it, and fence its producer (O7).
func abortTransaction(r *round) {
	topics := []string{r.name, r.name + "-other"}
	for _, topic := range topics {
		r.createTopic(topic, 1)
	}
	c := r.newClient()
	defer c.Close()
	began := r.t.world.Now()
	x := openTransaction(r, c, topics...)
	findTransaction(r, x.ID, len(topics), began)
	q := &wire.WriteTxnMarkersRequest{Markers: []wire.WriteTxnMarkersRequestWritableTxnMarker{{
		ProducerId: x.ID, ProducerEpoch: x.Epoch,
		Topics: []wire.WriteTxnMarkersRequestWritableTxnMarkerTopic{{Name: r.name, PartitionIndexes: []int32{0}}},
	}}}
	r.atLeader("abort", func(addr string) error {
		return request(r.c, addr, q, func(a *wire.WriteTxnMarkersResponse) error {
			code := a.Markers[0].Topics[0].Partitions[0].ErrorCode
			if code == wire.ErrInvalidProducerEpoch || code == wire.ErrTransactionCoordinatorFenced {
				return nil // an earlier attempt or the timeout has aborted it, which the next steps verify
			}
			return code.Err()
		})
	})
	r.step("commit the aborted transaction", func() error { return mustEqual("committed", x.End(true) == nil, false) })
	r.checkNowAndLater(func() {
		for _, topic := range topics {
			r.read(topic, func(got *contents) error {
				return cmp.Or(
					mustEqual("all and committed records", [2]int{len(got.all), len(got.committed)}, [2]int{1, 0}),
					differs("the last stable offset", got.stable, got.end))
			})
		}
	})
}

// findTransaction checks that the describe and list APIs show a transaction that was opened after began.
func findTransaction(r *round, producer int64, topics int, began time.Duration) {
	aborted := false
	r.atLeader("describe producers", func(addr string) error {
		sequences, err := r.describeProducers(addr)
		// The marker of a timeout raises the epoch, which resets the sequence. A new coordinator whose clock is ahead
		// writes it at once.
		aborted = err == nil && len(sequences) == 1 && sequences[producer] == -1
		if aborted {
			return nil
		}
		return cmp.Or(err, differs("the producers", sequences, map[int64]int32{producer: 0}))
	})
	list := wire.NewListTransactionsRequest()
	list.ProducerIdFilters, list.TransactionalIdPattern = []int64{producer}, new(r.name+".*")
	r.atCoordinator(transactionKey, "list transactions", func(addr string) error {
		return request(r.c, addr, list, func(a *wire.ListTransactionsResponse) error {
			// A new coordinator that aborts the transaction early also changes the producer id.
			missing := a.ErrorCode == wire.ErrNone && len(a.TransactionStates) == 0
			if missing && r.t.exempt(checks.ExemptTransactionClock, r.t.plan.wallClockJumps() && wasAborted(r, producer)) {
				return errInDoubt
			}
			return cmp.Or(a.ErrorCode.Err(), differs("the number of matches", len(a.TransactionStates), 1))
		})
	})
	describe := &wire.DescribeTransactionsRequest{TransactionalIds: []string{r.name}}
	r.atCoordinator(transactionKey, "describe the transaction", func(addr string) error {
		return request(r.c, addr, describe, func(a *wire.DescribeTransactionsResponse) error {
			s := a.TransactionStates[0]
			if s.ErrorCode == wire.ErrNone && s.TransactionState != "Ongoing" {
				expired := r.t.world.Now()-began >= minElapsed(openTransactionTimeout)
				if expired || r.t.exempt(checks.ExemptTransactionClock, r.t.plan.wallClockJumps()) {
					return errInDoubt
				}
				return mustEqual("the state before the timeout", s.TransactionState, "Ongoing")
			}
			return cmp.Or(s.ErrorCode.Err(), mustEqual("the producer", s.ProducerId, producer),
				mustEqual("the number of topics", len(s.Topics), topics), mustEqual("aborted while it is ongoing", aborted, false))
		})
	})
}

// wasAborted reports whether the round's partition has the marker of a timeout for a producer.
func wasAborted(r *round, producer int64) bool {
	sequences, err := r.describeProducers(r.c.Leader(r.name, 0))
	return err == nil && sequences[producer] == -1
}
