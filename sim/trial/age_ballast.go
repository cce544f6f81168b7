package trial

import (
	"fmt"
	"time"

	"millrace/node"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/sim/client"
)

// ballastKind is state that accumulates in a cluster, and that its current clients do not use.
type ballastKind struct {
	name string
	// amounts are the numbers of items from which plans draw.
	amounts []int
	// configs are those of the partition's topic, as alternating names and values.
	configs []string
	// add creates items by ordinary requests, until there are total.
	add func(x *oldCluster, total int)
}

const (
	ballastProducers = "producers"
	ballastCompacted = "compacted keys"
	ballastExtents   = "extents"

	producerEntryBytes  = 30
	compactedValueBytes = 1 << 10
	// overwrittenKey is the only key that compaction can remove.
	overwrittenKey    = "overwritten"
	oldUploadInterval = 100 * time.Millisecond
)

func ballastKinds() []ballastKind {
	const perFrame, perWAL = oldFrameBytes / producerEntryBytes, oldWALBytes / producerEntryBytes
	return []ballastKind{
		{name: ballastProducers, amounts: []int{perFrame / 2, perFrame * 5 / 4, 2 * perWAL}, add: addProducers},
		{name: "aborted transactions", amounts: []int{100, 200}, add: oneByOne(addAbortedTransaction)},
		{name: "segments", amounts: []int{100, 200}, configs: []string{"segment.ms", "1"}, add: oneByOne(addSegment)},
		{name: ballastExtents, amounts: []int{50, 100}, add: oneByOne(addExtent),
			configs: []string{"segment.ms", "1", "remote.storage.enable", "true", "local.retention.bytes", "1"}},
		{name: ballastCompacted, amounts: []int{200}, add: addCompactedKeys,
			configs: []string{"cleanup.policy", "compact", "segment.ms", "5000"}},
		{name: "groups", amounts: []int{200, 400},
			add: oneByOne(func(x *oldCluster) { x.commit(fmt.Sprint("job-", x.items), x.busy) })},
		{name: "transactional ids", amounts: []int{200, 400},
			add: oneByOne(func(x *oldCluster) { x.initTransactor(fmt.Sprint("job-", x.items)) })},
	}
}

// ballastNamed returns a kind of ballast, or nil.
func ballastNamed(name string) *ballastKind {
	for _, kind := range ballastKinds() {
		if kind.name == name {
			return &kind
		}
	}
	return nil
}

// producerBytes returns the maximum size of the ballast's producer state.
func (x *oldCluster) producerBytes() int64 {
	if x.ballast.name != ballastProducers {
		return 0
	}
	return int64(x.items) * producerEntryBytes
}

func oneByOne(add func(*oldCluster)) func(*oldCluster, int) {
	return func(x *oldCluster, total int) {
		for x.items < total && !x.ended() {
			x.items++
			add(x)
		}
	}
}

// addProducers lets each producer write one record. It chooses their ids, which saves a request for each.
func addProducers(x *oldCluster, total int) {
	const firstID, perRequest = 1 << 40, 400
	for x.items < total && !x.ended() {
		batches := make([]oldBatch, min(total-x.items, perRequest))
		for i := range batches {
			x.items++
			h := batch.Header{LeaderEpoch: -1, ProducerID: firstID + int64(x.items)}
			batches[i] = x.encode(h, fmt.Sprint(x.items), 0)
		}
		if !x.offer(x.aged, batches...) {
			x.outlastStateLimit()
		}
	}
	x.checkProducerLimit()
}

func addAbortedTransaction(x *oldCluster) {
	x.ask("abort a transaction", func() error {
		transactor := x.newTransactor("aborting")
		if err := transactor.Init(); err != nil {
			return err
		}
		transactor.Begin()
		record := client.Record{Key: []byte("aborted"), Timestamp: x.t.host.Clock.Wall().UnixMilli()}
		if err := transactor.Send(&client.Batch{Topic: x.aged.topic, Records: []client.Record{record}}); err != nil {
			return err
		}
		if err := transactor.Flush(); err != nil {
			return err
		}
		return transactor.End(false)
	})
}

func addSegment(x *oldCluster) {
	x.sleep(2 * time.Millisecond) // longer than segment.ms
	x.write(x.aged, 1)
}

func addExtent(x *oldCluster) {
	addSegment(x)
	x.atLeader(x.aged, "wait for an upload", func(b *broker) error {
		return b.call("harness: list", func(running *node.Broker) error {
			list := node.RemoteList(running, partition.ID{Topic: x.aged.id})
			closed := x.plan.Offset + int64(len(x.aged.keys)) - 1
			return differs("the end of the extents", min(list.End(), closed), closed)
		})
	})
}

// addCompactedKeys also overwrites a key, so that compaction rewrites the segment.
func addCompactedKeys(x *oldCluster, total int) {
	oneByOne(func(x *oldCluster) { x.write(x.aged, compactedValueBytes) })(x, total)
	for range 2 {
		x.produce(x.aged, x.encode(x.aged.header, overwrittenKey, 1))
		x.aged.header.BaseSequence = batch.AddSequence(x.aged.header.BaseSequence, 1)
	}
	x.sleep(6 * time.Second) // longer than segment.ms
	x.write(x.aged, 1)
	x.sleep(20 * time.Second) // longer than log.cleaner.backoff.ms
}

// commit creates a group with an offset in a partition.
func (x *oldCluster) commit(group string, p *oldPartition) {
	x.groups++
	x.ask("commit for "+group, func() error { return x.c.CommitOffset(group, p.topic, 0, 0, "") })
}

func (x *oldCluster) initTransactor(id string) { x.ask("initialize "+id, x.newTransactor(id).Init) }

func (x *oldCluster) newTransactor(id string) *client.Transactor {
	const patience = 10 * time.Second
	return client.NewTransactor(x.c, client.TransactorOptions{
		ID: id, Library: client.JavaSecond, Timeout: time.Minute, Patience: patience,
		Producer: client.ProducerOptions{Delivery: patience, Done: func(*client.Batch) {}},
	})
}
