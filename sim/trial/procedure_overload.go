package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/shard"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	overloadProducers = 8
	overloadBatches   = 3
	// overloadPatience is the clients' timeout. It is long enough for them to see every response.
	overloadPatience = time.Minute
)

// floodBatch is a batch of one record from a producer without idempotence.
type floodBatch struct {
	key string
	// connection is the client's address of the connection that carried it, or "" if it was not sent.
	connection string
	call       *client.Call
	// acknowledged and dropped are what its response says.
	acknowledged, dropped bool
}

// flood is pipelining producers that send more than stalled disks take within the timeout of their requests.
type flood struct {
	*round
	batches [overloadProducers][overloadBatches]floodBatch
	// disturbed is set if a batch was refused for another reason than overload.
	disturbed bool
}

// overloadBrokers checks that a broker drops only a suffix of what a connection has sent, and says the truth about it (O15).
func overloadBrokers(r *round) {
	t, f := r.t, &flood{round: r}
	r.createTopic(r.name, 1, "max.message.bytes", "1048576", "segment.bytes", "8388608", "retention.ms", "-1", "retention.bytes", "-1")
	r.write("before the overload", r.records(1)...)
	var leader string
	var epoch int32
	r.atLeader("find the leader", func(addr string) error {
		leader, epoch = addr, r.c.Topic(r.name).Partitions[0].LeaderEpoch
		return nil
	})
	if r.err != nil {
		return
	}
	stall := time.Duration(r.d.Between(5500, 8000)) * time.Millisecond
	for _, b := range t.liveBrokers() {
		b.node.StickDisk(stall)
	}
	running := overloadProducers
	for i := range overloadProducers {
		size := int(r.d.Between(70<<10, 140<<10))
		t.host.Tasks.Go(fmt.Sprint(r.name, " producer ", i), func() {
			f.send(i, leader, size)
			running--
		})
	}
	for running > 0 {
		t.host.Clock.Sleep(100 * time.Millisecond)
	}
	r.write("after the overload", r.records(1)...)
	r.read(r.name, func(got *contents) error {
		reelected := r.c.Topic(r.name).Partitions[0].LeaderEpoch != epoch
		f.disturbed = t.exempt(checks.ExemptGapWithoutIdempotence, f.disturbed || reelected)
		return f.check(got)
	})
}

// send pipelines the batches of one producer, and collects their responses.
func (f *flood) send(producer int, addr string, size int) {
	batches := &f.batches[producer]
	var sending *floodBatch
	c := client.New(f.t.host, client.Options{
		Name: fmt.Sprint(f.name, "-", producer), Brokers: []string{addr}, Timeout: overloadPatience,
		Produces: func(local string, _ int32) { sending.connection = local },
		Violated: func(err error) { f.t.violate(f.kind.check, "procedure %s: %w", f.kind.name, err) },
	})
	defer c.Close()
	h := batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
	for i := range batches {
		sending = &batches[i]
		sending.key = fmt.Sprint(producer, "/", i)
		records := f.records(1)
		records[0].Key, records[0].Value = []byte(sending.key), make([]byte, size)
		if q, err := f.produceRequest(h, records); err == nil {
			sending.call, _ = c.Start(addr, q) // a batch that was not sent has no call
		}
	}
	for i := range batches {
		if b := &batches[i]; b.call != nil {
			f.note(b, b.call.Wait())
		}
	}
}

func (f *flood) note(b *floodBatch, a client.Answer) {
	if a.Err != nil {
		return
	}
	result := a.Message.(*wire.ProduceResponse).Responses[0].PartitionResponses[0]
	switch result.ErrorCode {
	case wire.ErrNone:
		b.acknowledged = true
	case wire.ErrRequestTimedOut:
		b.dropped = result.ErrorMessage != nil && *result.ErrorMessage == shard.AbandonedMessage
	default:
		f.disturbed = true
	}
	if b.dropped {
		f.t.world.Reach("(procedures) a queued batch was dropped")
	}
}

// check compares the log with the responses. Unless the partition was disturbed, a connection's batches have no gap.
func (f *flood) check(got *contents) (err error) {
	var keys []string
	for _, record := range got.all {
		keys = append(keys, string(record.Key))
	}
	for producer := range f.batches {
		var previous floodBatch
		previousAt := -1
		for _, b := range f.batches[producer] {
			at := slices.Index(keys, b.key)
			follows := b.connection != "" && b.connection == previous.connection
			switch {
			case at < 0 && b.acknowledged:
				err = errors.Join(err, violation("batch %s was acknowledged, but is not in the log", b.key))
			case at < 0:
			case b.dropped || slices.Contains(keys[at+1:], b.key):
				err = errors.Join(err, violation("batch %s is in the log twice, or although it was reported as dropped", b.key))
			case follows && (at < previousAt || (previousAt < 0 && (previous.dropped || !f.disturbed))):
				err = errors.Join(err, violation("batch %s was written before batch %s of its connection", b.key, previous.key))
			}
			previous, previousAt = b, at
		}
	}
	return err
}
