package simtest_test

import (
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
)

// The special timestamps of ListOffsets.
const (
	earliestLocal = -4
	latestTiered  = -5
)

func (x *configWorld) offsetAt(timestamp int64) (offset int64) {
	x.must(x.eventually("ListOffsets", func() (err error) {
		offset, _, err = x.c.ListOffset("t", 0, timestamp)
		return err
	}))
	return offset
}

func (x *configWorld) tier(configs ...string) {
	x.configureTopic(append(configs, "remote.storage.enable", "true")...)
}

// advancesAfter checks that a special offset stays where it is until the config is set.
func (x *configWorld) advancesAfter(value string, timestamp, from int64) {
	x.h.Clock.Sleep(20 * time.Second)
	got := x.offsetAt(timestamp)
	x.want(got == from, "before the change, timestamp %d: got offset %d, want %d", timestamp, got, from)
	x.set(value)
	x.await("the offset advances", func() bool { return x.offsetAt(timestamp) > from })
}

// offload produces a record, and waits until only the bucket has it.
func (x *configWorld) offload(size int) int64 {
	offset := x.produce(x.record("k", size))
	x.await("the record is only remote", func() bool { return x.offsetAt(earliestLocal) > offset })
	return offset
}

func (x *configWorld) took(f func()) time.Duration {
	start := x.h.Clock.Now()
	f()
	return x.h.Clock.Now().Sub(start)
}

// fetches reports whether one fetch without a wait of its own returns records.
func (x *configWorld) fetches(offset int64) bool {
	q := wire.NewFetchRequest()
	q.MinBytes = 1
	q.Topics = []wire.FetchRequestTopic{{Topic: "t", TopicId: x.c.Topic("t").ID, Partitions: []wire.FetchRequestPartition{
		{FetchOffset: offset, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, PartitionMaxBytes: 1 << 20}}}}
	return x.ask(x.c.Leader("t", 0), q).(*wire.FetchResponse).Responses[0].Partitions[0].Records.Size() > 0
}

func offloadsAfter(value string) func(*configWorld) {
	return func(x *configWorld) {
		x.tier("segment.ms", "1000")
		x.roll(0)
		x.advancesAfter(value, earliestLocal, 0)
	}
}

func holdsUpload(holding, releasing string, configs ...string) func(*configWorld) {
	return func(x *configWorld) {
		x.set(holding)
		x.tier(append(configs, "segment.ms", "1000")...)
		x.roll(0)
		x.advancesAfter(releasing, latestTiered, -1)
	}
}

func obeysRemoteEnable(x *configWorld) {
	x.configureTopic("segment.ms", "1000")
	x.roll(0)
	x.advancesAfter("true", latestTiered, -1)
}

func obeysUploadWait(x *configWorld) {
	x.tier()
	x.advancesAfter("1000", latestTiered, -1)
}

func obeysDeleteOnDisable(x *configWorld) {
	x.tier("local.retention.bytes", "0")
	offset := x.offload(1)
	x.wantCode("turning it off", x.tryAlter(catalog.ResourceTopic, "t", "remote.storage.enable", "false"), wire.ErrInvalidConfig)
	x.set("true")
	x.configureTopic("remote.storage.enable", "false")
	x.await("the remote records are deleted", func() bool { return x.offsetAt(-2) > offset })
}

func obeysUploadRate(x *configWorld) {
	x.tier("local.retention.bytes", "0")
	upload := func() {
		x.offload(300_000)
		x.offload(300_000)
	}
	before := x.took(upload)
	x.set("10000")
	x.h.Clock.Sleep(time.Second)
	after := x.took(upload)
	x.want(before < 15*time.Second && after > 25*time.Second, "uploads took %v and then %v, want below 15s and above 25s", before, after)
}

func obeysDownloadRate(x *configWorld) {
	x.tier("local.retention.bytes", "0")
	download := func() (total time.Duration) {
		for _, offset := range []int64{x.offload(300_000), x.offload(300_000)} {
			total += x.took(func() { x.await("the record is fetched", func() bool { return x.fetches(offset) }) })
		}
		return total
	}
	before := download()
	x.set("10000")
	after := download()
	x.want(before < 5*time.Second && after > 25*time.Second, "downloads took %v and then %v, want below 5s and above 25s", before, after)
}

func (x *configWorld) slowDownloads() {
	x.tier("local.retention.bytes", "0")
	x.bucket.BeforeGet = func() { x.h.Clock.Sleep(time.Second) }
}

func obeysRemoteFetchWait(x *configWorld) {
	x.slowDownloads()
	x.want(!x.fetches(x.offload(1)), "got records, want the fetch to end before the download")
	x.set("4000")
	x.want(x.fetches(x.offload(1)), "got no records, want the fetch to wait for the download")
}

func obeysRemoteListTimeout(x *configWorld) {
	x.slowDownloads()
	lookUp := func() error {
		q := wire.NewListOffsetsRequest()
		q.ReplicaId = -1
		q.Topics = []wire.ListOffsetsRequestTopic{{Name: "t", Partitions: []wire.ListOffsetsRequestPartition{
			{CurrentLeaderEpoch: -1, Timestamp: x.h.Clock.Wall().UnixMilli()}}}}
		x.offload(1)
		return x.ask(x.c.Leader("t", 0), q).(*wire.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode.Err()
	}
	x.must(lookUp())
	x.set("100")
	x.wantCode("a look-up by time", lookUp(), wire.ErrRequestTimedOut)
}
