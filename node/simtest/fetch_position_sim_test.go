package simtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim/client"
)

func TestFetchPositions(t *testing.T) {
	for name, run := range map[string]func() error{
		"stale":                            runStalePositions,
		"undecided":                        runUndecidedPosition,
		"at the end of a stopped follower": runBusyStoppedFollower,
		"reassigned":                       runFetchThroughReassignment,
		"added":                            runFetchOfAddedPartitions,
	} {
		if err := run(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// runTwoPartitions runs a test on three brokers. Topic t has two partitions, each with three replicas and one record.
func runTwoPartitions(run func(*configWorld)) error {
	return runConfigWorld(3, nil, func(x *configWorld) {
		x.must(x.awaitBrokers())
		x.c.SetReplicas(3)
		x.must(x.createTopic("t", 2))
		x.produceTo(0, x.record("k", 1))
		x.produceTo(1, x.record("k", 1))
		x.h.Clock.Sleep(30 * time.Second)
		x.must(x.c.Refresh("t"))
		run(x)
	})
}

// fetchOfOffsets returns a request without a session for the first partitions of t.
func (x *configWorld) fetchOfOffsets(offsets ...int64) *wire.FetchRequest {
	topic := wire.FetchRequestTopic{Topic: "t", TopicId: x.c.Topic("t").ID}
	for i, offset := range offsets {
		p := wire.NewFetchRequestPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = int32(i), offset, 1<<20
		topic.Partitions = append(topic.Partitions, p)
	}
	q := wire.NewFetchRequest()
	q.MaxWaitMs, q.MinBytes, q.SessionEpoch = 8000, 1, -1
	q.Topics = []wire.FetchRequestTopic{topic}
	return q
}

func (x *configWorld) fetchPartitions(addr string, q *wire.FetchRequest) []wire.FetchResponsePartitionData {
	return x.ask(addr, q).(*wire.FetchResponse).Responses[0].Partitions
}

// wantErrorBesideRecords fetches partition 0 at an offset, and partition 1 from its start.
func (x *configWorld) wantErrorBesideRecords(addr string, offset int64, want wire.ErrorCode) {
	got := x.fetchPartitions(addr, x.fetchOfOffsets(offset, 0))
	x.wantCode("partition 0 at "+addr, got[0].ErrorCode.Err(), want)
	x.want(got[1].Records.Size() > 0, "partition 1 at %s: got %v and no records, want records", addr, got[1].ErrorCode)
}

// runStalePositions wants the error in the first response, because the log could pass the position before a second one.
func runStalePositions() error {
	return runTwoPartitions(func(x *configWorld) {
		for _, c := range []struct {
			name string
			// other is the offset in partition 1.
			other  int64
			change func(*wire.FetchRequest)
		}{
			{"a backlog", 0, func(*wire.FetchRequest) {}},
			{"a session", 0, func(q *wire.FetchRequest) { q.SessionEpoch = 0 }},
			{"max_bytes=0", 0, func(q *wire.FetchRequest) { q.MaxBytes = 0 }},
			{"min_bytes=0", 1, func(q *wire.FetchRequest) { q.MinBytes = 0 }},
			{"max_wait_ms=0", 1, func(q *wire.FetchRequest) { q.MaxWaitMs = 0 }},
			{"another error", -5, func(*wire.FetchRequest) {}},
		} {
			for _, addr := range x.listens {
				q := x.fetchOfOffsets(2, c.other)
				c.change(q)
				what := fmt.Sprintf("%s with %s", addr, c.name)
				took := x.took(func() {
					x.wantCode(what, x.fetchPartitions(addr, q)[0].ErrorCode.Err(), wire.ErrOffsetOutOfRange)
				})
				x.want(took < 200*time.Millisecond, "%s: got a response after %v, want it at once", what, took)
			}
		}
	})
}

// runUndecidedPosition fetches from a leader that is cut off, and so cannot know the end of the partition.
func runUndecidedPosition() error {
	return runTwoPartitions(func(x *configWorld) {
		leader := x.leaderIndex()
		addr := x.listens[leader]
		followerFaults["cut links"](x, x.brokers[leader], true)
		code := x.fetchPartitions(addr, x.fetchOfOffsets(2, 0))[0].ErrorCode
		x.want(code.Retriable(), "a leader that is cut off: got %v, want a retriable error", code)

		x.h.Clock.Sleep(3 * time.Second)
		took := x.took(func() {
			for range 10 {
				x.wantErrorBesideRecords(addr, 2, wire.ErrOffsetNotAvailable)
			}
		})
		x.want(took < 2*time.Second, "got ten responses in %v, want only the first one to wait", took)
		x.await("a fetch with min_bytes=0 fails at the replica's end", func() bool {
			q := x.fetchOfOffsets(1)
			q.MinBytes = 0
			return x.fetchPartitions(addr, q)[0].ErrorCode == wire.ErrNotLeaderOrFollower
		})

		followerFaults["cut links"](x, x.brokers[leader], false)
		x.h.Clock.Sleep(30 * time.Second)
		x.wantErrorBesideRecords(addr, 2, wire.ErrOffsetOutOfRange)
	})
}

func runBusyStoppedFollower() error {
	return runTwoPartitions(func(x *configWorld) {
		follower := (x.leaderIndex() + 1) % 3
		followerFaults["full disk"](x, x.brokers[follower], true)
		for range 20 {
			x.h.Clock.Sleep(time.Second)
			x.produce(x.record("k", 1000))
		}
		addr := x.listens[follower]
		end := x.fetchPartitions(addr, x.fetchOfOffsets(0))[0].HighWatermark
		x.wantErrorBesideRecords(addr, end, wire.ErrNotLeaderOrFollower)
	})
}

func runFetchThroughReassignment() error {
	return runTwoPartitions(func(x *configWorld) {
		leader := x.leaderIndex()
		q := x.fetchOfOffsets(1)
		q.MaxWaitMs = 60_000
		var results []error
		for i, addr := range x.listens {
			x.world.AddNode(fmt.Sprint("consumer", i)).Boot(func(h host.Host) {
				c := client.New(h, client.Options{Name: "c", Brokers: x.listens, Timeout: 2 * time.Minute})
				defer c.Close()
				a, err := c.Do(addr, q)
				if err == nil {
					err = a.(*wire.FetchResponse).Responses[0].Partitions[0].ErrorCode.Err()
				}
				results = append(results, err)
			})
		}
		x.h.Clock.Sleep(time.Second)
		x.must(x.moveTo(leader, leader))
		x.await("the fetches end", func() bool { return len(results) == len(x.listens) })
		for _, err := range results {
			x.wantCode("a waiting fetch", err, wire.ErrNotLeaderOrFollower)
		}
	})
}

// runFetchOfAddedPartitions adds partitions while fetches name them already, so that some appear during a request.
func runFetchOfAddedPartitions() error {
	const first, last = 100, 120
	return runConfigWorld(3, nil, func(x *configWorld) {
		x.must(x.awaitBrokers())
		x.c.SetReplicas(1)
		x.must(x.createTopic("t", first))
		x.must(x.c.Refresh("t"))
		q := x.fetchOfOffsets(make([]int64, last)...)
		q.RackId, q.MaxWaitMs = "east", 0
		adding := true
		for i, addr := range x.listens {
			x.world.AddNode(fmt.Sprint("consumer", i)).Boot(func(h host.Host) {
				c := client.New(h, client.Options{Name: "c", Brokers: x.listens})
				defer c.Close()
				for adding {
					_, _ = c.Do(addr, q) // the simulator fails the test if a broker panics
				}
			})
		}
		for count := int32(first + 1); count <= last; count++ {
			x.must(x.c.CreatePartitions("t", count))
		}
		adding = false
		x.must(x.c.Refresh("t"))
		x.await("a broker serves the last partition", func() bool {
			return slices.ContainsFunc(x.listens, func(addr string) bool {
				return x.fetchPartitions(addr, q)[last-1].ErrorCode == wire.ErrNone
			})
		})
	})
}
