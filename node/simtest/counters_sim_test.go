package simtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/schemas"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

// counterCases return a broker to a snapshot while its clients keep the numbers that they got since.
var counterCases = map[string]func(*configWorld){
	"producer IDs":                        producerIDsAfterReturn,
	"transactional epochs":                transactionalEpochsAfterReturn,
	"leader epochs":                       leaderEpochsAfterReturn,
	"fetch sessions":                      fetchSessionsAfterReturn,
	"schema IDs":                          schemaIDsAfterReturn,
	"transactions survive a mere restart": transactionsSurviveRestart,
}

// runCounterCase runs at the oldest level, since no safeguard needs a newer one.
func runCounterCase(name string) error {
	return runConfigWorldAt(level.Oldest, 1, nil, func(x *configWorld) {
		x.must(x.createTopic("t", 1))
		x.produce(x.record("first", 1))
		counterCases[name](x)
	})
}

func TestCountersAfterReturn(t *testing.T) {
	for name := range counterCases {
		t.Run(name, func(t *testing.T) {
			if err := runCounterCase(name); err != nil {
				t.Error(err)
			}
		})
	}
}

// newIdempotentProducer returns a function that appends the producer's next record to t, and returns its offset.
func (x *configWorld) newIdempotentProducer() func() int64 {
	h, q := batch.Header{LeaderEpoch: -1}, wire.NewInitProducerIdRequest()
	q.TransactionalId = nil
	a := x.ask(x.listens[0], q).(*wire.InitProducerIdResponse)
	x.must(a.ErrorCode.Err())
	h.ProducerID = a.ProducerId
	return func() (offset int64) {
		x.must(x.eventually("produce", func() (err error) {
			offset, err = x.tryProduce(0, h, x.record("k", 1))
			return err
		}))
		h.BaseSequence++
		return offset
	}
}

func producerIDsAfterReturn(x *configWorld) {
	goBack := x.saveDisk()
	old := x.newIdempotentProducer()
	old()
	goBack()
	fresh := x.newIdempotentProducer()
	for i, send := range []func() int64{fresh, fresh, old, old, fresh} {
		got, want := send(), int64(i+1)
		x.want(got == want, "record %d after the return: got offset %d, want %d", i, got, want)
	}
}

// newInstance starts an instance of the transactional ID x.
func (x *configWorld) newInstance(library client.Library) *client.Transactor {
	p := client.NewTransactor(x.c, client.TransactorOptions{ID: "x", Library: library, Timeout: 10 * time.Minute, Patience: time.Minute,
		Producer: client.ProducerOptions{InFlight: 1, Delivery: time.Minute, Done: func(*client.Batch) {}}})
	x.must(p.Init())
	return p
}

// beginWithRecord begins a transaction and writes one record to t.
func (x *configWorld) beginWithRecord(p *client.Transactor) error {
	p.Begin()
	if err := p.Send(&client.Batch{Topic: "t", Records: []client.Record{{Timestamp: x.h.Clock.Wall().UnixMilli()}}}); err != nil {
		return err
	}
	return p.Flush()
}

func transactionalEpochsAfterReturn(x *configWorld) {
	x.newInstance(client.JavaFirst)
	goBack := x.saveDisk()
	old := x.newInstance(client.JavaFirst)
	goBack()
	fresh := x.newInstance(client.JavaFirst)
	x.must(x.beginWithRecord(fresh))
	x.want(x.beginWithRecord(old) != nil, "got a record of the instance from before the return acknowledged, want it fenced")
	x.must(fresh.End(true))
}

func transactionsSurviveRestart(x *configWorld) {
	for _, library := range []client.Library{client.JavaFirst, client.JavaSecond, client.LibrdkafkaTransacts} {
		p := x.newInstance(library)
		for i := range 3 {
			x.must(x.beginWithRecord(p))
			x.blackout()
			if err := p.End(i != 1); err != nil {
				x.must(fmt.Errorf("%v, transaction %d: got %w, want it to end after the restart", library, i, err))
			}
		}
	}
}

// fetchWithEpoch fetches t from its start. Session epoch 0 opens a session, and -1 uses none.
func (x *configWorld) fetchWithEpoch(addr string, leaderEpoch, session, sessionEpoch int32) *wire.FetchResponse {
	p := wire.NewFetchRequestPartition()
	p.CurrentLeaderEpoch, p.PartitionMaxBytes = leaderEpoch, 1<<20
	q := wire.NewFetchRequest()
	q.MaxBytes, q.SessionId, q.SessionEpoch = 1<<20, session, sessionEpoch
	q.Topics = []wire.FetchRequestTopic{{Topic: "t", TopicId: x.c.Topic("t").ID, Partitions: []wire.FetchRequestPartition{p}}}
	return x.ask(addr, q).(*wire.FetchResponse)
}

// errorsWithEpoch returns the errors that a minute of fetches with a leader epoch gets, without repetitions.
func (x *configWorld) errorsWithEpoch(addr string, epoch int32) (codes []wire.ErrorCode) {
	for range 60 {
		codes = append(codes, x.fetchWithEpoch(addr, epoch, 0, -1).Responses[0].Partitions[0].ErrorCode)
		x.h.Clock.Sleep(time.Second)
	}
	return slices.Compact(codes)
}

// leaderEpoch returns the epoch of the leader of t, once it accepts records.
func (x *configWorld) leaderEpoch() int32 {
	x.produce(x.record("k", 1))
	a := x.ask(x.c.Leader("t", 0), &wire.MetadataRequest{Topics: []wire.MetadataRequestTopic{{Name: new("t")}}})
	return a.(*wire.MetadataResponse).Topics[0].Partitions[0].LeaderEpoch
}

func leaderEpochsAfterReturn(x *configWorld) {
	goBack := x.saveDisk()
	x.leaderEpoch()
	x.blackout()
	lost := x.leaderEpoch()
	goBack()
	current := x.leaderEpoch()
	x.want(current < lost, "got epoch %d after the return, want less than %d", current, lost)
	got, want := x.errorsWithEpoch(x.listens[0], lost), []wire.ErrorCode{wire.ErrUnknownLeaderEpoch, wire.ErrInvalidRequest}
	x.want(slices.Equal(got, want), "with the lost epoch: got %v, want %v", got, want)
	got = x.errorsWithEpoch(x.listens[0], current)
	x.want(slices.Equal(got, []wire.ErrorCode{wire.ErrNone}), "with the current epoch: got %v, want no error", got)
}

func TestNewerEpochAtIsolatedReplica(t *testing.T) {
	if err := runConfigWorld(3, nil, newerEpochAtIsolatedReplica); err != nil {
		t.Error(err)
	}
}

// newerEpochAtIsolatedReplica asks a follower that has missed an election. It must not take the new epoch for a lost one.
func newerEpochAtIsolatedReplica(x *configWorld) {
	x.c.SetReplicas(3)
	x.must(x.awaitBrokers())
	x.must(x.createTopic("t", 1))
	epoch := x.leaderEpoch()
	follower := (slices.Index(x.listens, x.c.Leader("t", 0)) + 1) % len(x.listens)
	got := x.errorsWithEpoch(x.listens[follower], epoch+2)
	x.want(slices.Contains(got, wire.ErrInvalidRequest), "a follower in sync: got %v, want INVALID_REQUEST", got)
	x.fetchWithEpoch(x.listens[follower], epoch+1, 0, -1)
	x.h.Clock.Sleep(40 * time.Second)
	for i, n := range x.brokers {
		if i != follower {
			n.Crash(sim.Power)
		}
	}
	got = x.errorsWithEpoch(x.listens[follower], epoch+1)
	x.want(!slices.Contains(got, wire.ErrInvalidRequest), "an isolated follower: got %v, want no INVALID_REQUEST", got)
}

func fetchSessionsAfterReturn(x *configWorld) {
	goBack := x.saveDisk()
	x.leaderEpoch()
	old := x.fetchWithEpoch(x.listens[0], -1, 0, 0).SessionId
	goBack()
	x.leaderEpoch()
	fresh := x.fetchWithEpoch(x.listens[0], -1, 0, 0).SessionId
	x.want(old != 0 && fresh != 0, "got the sessions %d and %d, want two", old, fresh)
	x.wantCode("the old session", x.fetchWithEpoch(x.listens[0], -1, old, 1).ErrorCode.Err(), wire.ErrFetchSessionIdNotFound)
}

func (x *configWorld) registerSchema(text string) int32 {
	x.leaderEpoch() // waits for the broker's start
	var v *schemas.Version
	_, err := x.started[0].Schemas().Change(time.Minute, func(m *schemas.Image) (records []schemas.Record, err error) {
		v, records, err = m.Register(text, schemas.Candidate{Type: schemas.Avro, Text: `"` + text + `"`})
		return records, err
	})
	x.must(err)
	return v.ID
}

func schemaIDsAfterReturn(x *configWorld) {
	known := x.registerSchema("int")
	goBack := x.saveDisk()
	lost := x.registerSchema("long")
	goBack()
	x.leaderEpoch()
	_, err := x.started[0].Schemas().Repair(time.Minute, known+100)
	x.must(err)
	got := x.registerSchema("string")
	x.want(got > known+100, "got schema ID %d after the loss of %d, want one above %d", got, lost, known+100)
}
