package simtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/sim"
)

// followerFaults stop the replication to a follower, or undo that.
var followerFaults = map[string]func(x *configWorld, follower *sim.Node, on bool){
	"full disk": func(_ *configWorld, follower *sim.Node, on bool) {
		follower.SetCapacity(0)
		if on {
			follower.SetCapacity(follower.Used() + follower.Used()/16)
		}
	},
	"hung disk": func(_ *configWorld, follower *sim.Node, on bool) {
		follower.HangDisk(0)
		if on {
			follower.HangDisk(sim.DiskWrites | sim.DiskSyncs)
		}
	},
	"cut links": func(x *configWorld, follower *sim.Node, on bool) {
		change := x.world.Heal
		if on {
			change = x.world.Cut
		}
		for _, other := range x.brokers {
			if other != follower {
				change(follower, other)
				change(other, follower)
			}
		}
	},
}

func TestStoppedFollowerReturnsItsConsumers(t *testing.T) {
	for fault := range followerFaults {
		if err := runStoppedFollower(fault); err != nil {
			t.Errorf("%s: %v", fault, err)
		}
	}
}

func runStoppedFollower(fault string) error {
	return runConfigWorld(3, nil, func(x *configWorld) {
		x.racks = true
		x.blackout()
		x.c.SetReplicas(3)
		x.must(x.createTopic("t", 1))
		x.produce(x.record("k", 1))
		x.h.Clock.Sleep(30 * time.Second)
		x.must(x.c.Refresh("t"))
		leader := x.c.Leader("t", 0)
		i := (slices.Index(x.listens, leader) + 1) % 3
		follower, rack := x.listens[i], fmt.Sprint("r", i+1)
		preferred := func() bool {
			p, err := x.fetchFrom(leader, rack, 0, 0)
			return err == nil && p.PreferredReadReplica == int32(i+1)
		}
		x.await("the leader prefers the follower", preferred)
		p, err := x.fetchFrom(follower, rack, 1, time.Second)
		x.must(err)
		x.want(p.ErrorCode == wire.ErrNone, "a fetch at the end of a healthy follower: got %v, want no error", p.ErrorCode)

		followerFaults[fault](x, x.brokers[i], true)
		for range 20 {
			x.h.Clock.Sleep(time.Second)
			x.produce(x.record("k", 1000))
		}
		x.want(!preferred(), "the leader still prefers the follower, want it to serve the consumer itself")
		if fault == "full disk" { // otherwise it has no leader to name, or refuses clients
			p, err = x.fetchFrom(follower, rack, 1, time.Second)
			x.must(err)
			x.want(p.PreferredReadReplica > 0 && x.listens[p.PreferredReadReplica-1] == leader,
				"the follower prefers broker %d, want the leader %s", p.PreferredReadReplica, leader)
		}
		x.wantNoEndOfLog(follower, rack)
		x.wantNoEndOfLog(follower, "")
		x.started[i].Ready() // a broker is unready once probes have seen it lag for some seconds
		x.h.Clock.Sleep(5 * time.Second)
		x.want(!x.started[i].Ready(), "the follower is ready, want it unready: %v", x.started[i].Conditions())

		followerFaults[fault](x, x.brokers[i], false)
		x.await("the leader prefers the follower again", preferred)
		x.await("the follower serves the last record", func() bool {
			p, err := x.fetchFrom(follower, rack, 20, time.Second)
			return err == nil && p.Records.Size() > 0
		})
	})
}

// TestConsumerInARackCanResetItsOffset fetches below the log start. Clients that get OFFSET_OUT_OF_RANGE from a follower ask the
// leader, and would alternate between the two if that sent them back.
func TestConsumerInARackCanResetItsOffset(t *testing.T) {
	runDiskWorld(t, level.Newest, 3, func(x *configWorld) {
		x.racks = true
		x.blackout()
		x.produce(x.record("k", 1))
		x.h.Clock.Sleep(30 * time.Second)
		x.must(x.c.Refresh("t"))
		_, err := x.c.DeleteRecords("t", 0, 1)
		x.must(err)
		x.h.Clock.Sleep(5 * time.Second)
		leader := x.c.Leader("t", 0)
		i := (slices.Index(x.listens, leader) + 1) % 3
		for _, at := range []string{leader, x.listens[i]} {
			p, err := x.fetchFrom(at, fmt.Sprint("r", i+1), 0, time.Second)
			x.must(err)
			x.wantCode("a fetch from "+at, p.ErrorCode.Err(), wire.ErrOffsetOutOfRange)
			x.want(at == leader || p.LogStartOffset == 1, "the follower reports the log start offset %d, want 1", p.LogStartOffset)
		}
	})
}

// wantNoEndOfLog reads a stopped follower to its end, where it must fail the fetch or the connection.
func (x *configWorld) wantNoEndOfLog(follower, rack string) {
	for offset := int64(0); ; offset++ {
		p, err := x.fetchFrom(follower, rack, offset, time.Second)
		if err != nil || p.ErrorCode == wire.ErrNotLeaderOrFollower {
			return
		}
		x.want(p.Records.Size() > 0, "rack %q, offset %d: got %v and no records, want NOT_LEADER_OR_FOLLOWER", rack, offset, p.ErrorCode)
	}
}

// fetchFrom fetches partition 0 of t from one broker. It asks for a minimum size that only a full response has.
func (x *configWorld) fetchFrom(addr, rack string, offset int64, wait time.Duration) (*wire.FetchResponsePartitionData, error) {
	q := wire.NewFetchRequest()
	q.MaxWaitMs, q.MinBytes, q.MaxBytes = int32(wait.Milliseconds()), 1<<20, 1<<20
	q.SessionEpoch, q.RackId = -1, rack
	p := wire.NewFetchRequestPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
	q.Topics = []wire.FetchRequestTopic{{Topic: "t", TopicId: x.c.Topic("t").ID, Partitions: []wire.FetchRequestPartition{p}}}
	a, err := x.c.Do(addr, q)
	if err != nil {
		return nil, err
	}
	return &a.(*wire.FetchResponse).Responses[0].Partitions[0], nil
}

func TestFetchesLimitTheirOpenSegments(t *testing.T) {
	if err := runManySegments(); err != nil {
		t.Error(err)
	}
}

// runManySegments reads 100 segments of one batch with 256 descriptors. Readers may then hold 32 segments, and one more each.
func runManySegments() error {
	const segments, limit = 100, 33
	return runConfigWorld(1, nil, func(x *configWorld) {
		x.must(x.createTopic("t", 1))
		x.configureTopic("segment.ms", "1000")
		for range segments {
			x.h.Clock.Sleep(2 * time.Second)
			x.produce(x.record("k", 1))
		}
		x.h.Clock.Sleep(5 * time.Second)
		x.config.Files = 256
		x.blackout()
		x.produce(x.record("k", 1))
		last, err := x.fetchFrom(x.listens[0], "", segments, 0)
		x.must(err)
		for offset := int64(0); offset < segments-limit; {
			began := x.h.Clock.Now()
			p, err := x.fetchFrom(x.listens[0], "", offset, 5*time.Second)
			x.must(err)
			got, took := p.Records.Size()/last.Records.Size(), x.h.Clock.Now().Sub(began)
			x.want(got > 1 && got <= limit, "offset %d: got %v and %d segments, want 2 to %d", offset, p.ErrorCode, got, limit)
			x.want(took < time.Second, "offset %d: the fetch took %v, want it not to wait for its minimum size", offset, took)
			offset += got
		}
		x.wantShareFetchesWithin(limit)
	})
}

func (x *configWorld) wantShareFetchesWithin(limit int) {
	x.configureGroup("share.auto.offset.reset", "earliest")
	m := x.newShareMember("a")
	x.must(m.heartbeat(0))
	for next := 0; next < 2*limit; {
		acquired, err := m.fetch(500, time.Second)
		x.must(err)
		var first, last int
		_, err = fmt.Sscanf(acquired, "%d-%d:1", &first, &last)
		x.want(err == nil && first == next && last-first < limit, "acquired %q, want up to %d records from offset %d", acquired, limit, next)
		next = last + 1
	}
}
