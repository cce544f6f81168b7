package simtest_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

// tornWorld has the topic u, with one partition on each of three brokers, and a producer whose transactions write to all.
type tornWorld struct {
	*configWorld
	producer *client.Transactor
	// snapshots are by broker.
	snapshots [3]*sim.Image
}

func newTornWorld(x *configWorld, library client.Library) *tornWorld {
	x.must(x.awaitBrokers())
	x.c.SetReplicas(1)
	x.must(x.createTopic("u", 3))
	w := &tornWorld{configWorld: x}
	w.startProducer(library)
	w.commit(2)
	return w
}

func (w *tornWorld) startProducer(library client.Library) {
	c := client.New(w.h, client.Options{Name: "producer", Brokers: w.listens, Timeout: 10 * time.Second, Violated: w.world.Fail})
	w.must(w.eventually("find the topic", func() error { return c.Refresh("u") }))
	w.producer = client.NewTransactor(c, client.TransactorOptions{ID: "id", Library: library, Timeout: 10 * time.Second,
		Patience: time.Minute, Producer: client.ProducerOptions{Delivery: time.Minute}})
	w.must(w.producer.Init())
}

// write begins a transaction. It has more batches in each partition than a partition remembers of a producer.
func (w *tornWorld) write() {
	w.producer.Begin()
	for i := range int32(18) {
		b := &client.Batch{Topic: "u", Partition: i % 3, Records: []client.Record{{Value: []byte("v")}}}
		w.must(errors.Join(w.producer.Send(b), w.producer.Flush()))
	}
}

func (w *tornWorld) end() {
	w.must(w.producer.End(true))
	w.h.Clock.Sleep(200 * time.Millisecond) // for the markers
}

func (w *tornWorld) commit(n int) {
	for range n {
		w.write()
		w.end()
	}
}

// snapshot copies the disks of those of the brokers that have no snapshot yet.
func (w *tornWorld) snapshot(brokers ...int) {
	for _, i := range brokers {
		if w.snapshots[i] == nil {
			w.snapshots[i] = w.brokers[i].CopyDisk()
		}
	}
}

// restore returns all brokers to their snapshots, or to the present if they have none.
func (w *tornWorld) restore() {
	w.snapshot(0, 1, 2)
	for i, n := range w.brokers {
		n.Crash(sim.Power)
		n.RestoreDisk(w.snapshots[i])
	}
	for i := range w.brokers {
		w.boot(i)
	}
}

func (w *tornWorld) coordinator() int {
	a := w.ask(w.listens[0], &wire.FindCoordinatorRequest{KeyType: 1, CoordinatorKeys: []string{"id"}})
	return int(a.(*wire.FindCoordinatorResponse).Coordinators[0].NodeId) - 1
}

// elsewhere returns a partition of u and its broker, which is not the coordinator.
func (w *tornWorld) elsewhere() (partition int32, broker int) {
	for w.c.Leader("u", partition) == w.listens[w.coordinator()] {
		partition++
	}
	return partition, slices.Index(w.listens, w.c.Leader("u", partition))
}

// check waits for a complete check, and returns the kinds of its tears.
func (w *tornWorld) check(call adminapi.Call[struct{}, adminapi.TransactionCheck]) (kinds []string) {
	var r *adminapi.TransactionCheck
	w.await("the check is complete", func() bool {
		var err error
		r, err = call.Invoke(w.admin, &struct{}{})
		return err == nil && r.Complete()
	})
	w.want(r.Compared == 3, "got %+v, want three comparisons", r)
	for _, tear := range r.Tears {
		kinds = append(kinds, tear.Kind)
	}
	return kinds
}

func (w *tornWorld) wantTears(when string, want ...string) {
	got := w.check(adminapi.CallTransactionCheck)
	w.want(slices.Equal(got, want), "%s: got the tears %q, want %q", when, got, want)
	reported := w.reports(health.TransactionsTorn)
	w.want(reported == (len(want) > 0), "%s: the health has a warning: %v, want %v", when, reported, !reported)
}

// abortAndAccept aborts the transactions that are open in u, and accepts the tears.
func (w *tornWorld) abortAndAccept() {
	for index := range int32(3) {
		q := &wire.DescribeProducersRequest{Topics: []wire.DescribeProducersRequestTopicRequest{{Name: "u", PartitionIndexes: []int32{index}}}}
		leader := w.c.Leader("u", index)
		for _, p := range w.ask(leader, q).(*wire.DescribeProducersResponse).Topics[0].Partitions[0].ActiveProducers {
			if p.CurrentTxnStartOffset < 0 {
				continue
			}
			abort := &wire.WriteTxnMarkersRequest{Markers: []wire.WriteTxnMarkersRequestWritableTxnMarker{{
				ProducerId: p.ProducerId, ProducerEpoch: int16(p.ProducerEpoch), CoordinatorEpoch: p.CoordinatorEpoch,
				Topics: []wire.WriteTxnMarkersRequestWritableTxnMarkerTopic{{Name: "u", PartitionIndexes: []int32{index}}},
			}}}
			w.must(w.ask(leader, abort).(*wire.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode.Err())
		}
	}
	w.check(adminapi.CallTransactionAccept)
}

// tearTransaction returns one broker to a moment before the last transaction.
func tearTransaction(x *configWorld) func() {
	w := newTornWorld(x, client.LibrdkafkaTransacts)
	_, broker := w.elsewhere()
	w.write()
	w.snapshot(broker)
	w.end()
	w.restore()
	return w.abortAndAccept
}

const (
	partitionBehind   = "partition-behind"
	coordinatorBehind = "coordinator-behind"
	hanging           = "hanging"
)

// tornCase takes snapshots. want has a kind for each torn partition.
type tornCase struct {
	run  func(w *tornWorld, partitionBroker int)
	want []string
}

var tornCases = map[string]tornCase{
	"one moment between transactions": {run: func(w *tornWorld, _ int) {
		w.snapshot(0, 1, 2)
		w.commit(2)
	}},
	"one moment in a transaction": {run: func(w *tornWorld, _ int) { w.write() }},
	"one moment with some markers written": {run: func(w *tornWorld, broker int) {
		w.write()
		w.brokers[broker].Pause(time.Second)
		w.end()
	}},
	"a partition lacks a transaction": {want: []string{partitionBehind}, run: func(w *tornWorld, broker int) {
		w.snapshot(broker)
		w.commit(1)
	}},
	"a partition lacks a marker": {want: []string{partitionBehind}, run: func(w *tornWorld, broker int) {
		w.write()
		w.snapshot(broker)
		w.end()
	}},
	"the coordinator lacks a transaction": {want: []string{coordinatorBehind, coordinatorBehind}, run: func(w *tornWorld, _ int) {
		w.snapshot(w.coordinator())
		w.commit(1)
	}},
	"the coordinator aborts what is committed": {want: []string{coordinatorBehind, coordinatorBehind}, run: func(w *tornWorld, _ int) {
		w.write()
		w.snapshot(w.coordinator())
		w.end()
		w.write()
		w.snapshot(0, 1, 2)
		w.h.Clock.Sleep(time.Minute) // the transaction is aborted as soon as its coordinator is elected
	}},
	"the coordinator lacks an open transaction": {want: []string{hanging, hanging}, run: func(w *tornWorld, _ int) {
		w.snapshot(w.coordinator())
		w.write()
	}},
}

var oneReplica = map[string]string{"transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1"}

func (c tornCase) runWith(library client.Library) error {
	return runConfigWorld(3, oneReplica, func(x *configWorld) {
		w := newTornWorld(x, library)
		_, broker := w.elsewhere()
		c.run(w, broker)
		w.restore()
		w.wantTears("after the return", c.want...)
		w.blackout()
		w.wantTears("after a restart", c.want...)
		w.abortAndAccept()
		w.wantTears("after the action")
		w.blackout()
		w.wantTears("after the action and a restart")
	})
}

// TestTornTransactions returns the brokers to snapshots, with both versions of the transaction protocol.
func TestTornTransactions(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for name, c := range tornCases {
		for _, library := range []client.Library{client.LibrdkafkaTransacts, client.JavaSecond} {
			t.Run(fmt.Sprint(name, "/", library), func(t *testing.T) {
				if err := c.runWith(library); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

// TestTearIsFoundAfterThePartitionHasGrown lets a partition pass its receipt before the coordinator returns.
func TestTearIsFoundAfterThePartitionHasGrown(t *testing.T) {
	if err := runGrownPartition(); err != nil {
		t.Error(err)
	}
}

func runGrownPartition() error {
	return runConfigWorld(3, oneReplica, func(x *configWorld) {
		w := newTornWorld(x, client.LibrdkafkaTransacts)
		partition, broker := w.elsewhere()
		coordinator := w.coordinator()
		w.snapshot(broker)
		w.commit(1)
		w.restore()
		w.brokers[coordinator].Crash(sim.Power)
		b, err := batch.Encode(nil, plainBatch, []batch.Record{x.record("later", 1)}, nil)
		x.must(err)
		q := &wire.ProduceRequest{Acks: -1, TimeoutMs: 5000, TopicData: []wire.ProduceRequestTopicProduceData{{
			Name: "u", TopicId: x.c.Topic("u").ID, PartitionData: []wire.ProduceRequestPartitionProduceData{{Index: partition, Records: b}},
		}}}
		x.await("the partition has passed its receipt", func() bool {
			return x.ask(x.listens[broker], q).(*wire.ProduceResponse).Responses[0].PartitionResponses[0].BaseOffset > 30
		})
		w.boot(coordinator)
		w.wantTears("after the return", partitionBehind)
	})
}
