package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
)

// placeOnFirst creates the topic t, with its only replica on the first broker.
func (x *configWorld) placeOnFirst() {
	x.must(x.awaitBrokers())
	x.c.SetReplicas(1)
	x.must(x.createTopic("t", 1))
	x.moveToFirst()
}

func (x *configWorld) moveToFirst() {
	x.await("t is reassigned", func() bool { return client.Reassign(x.c, x.listens[0], "t", 0, []int32{1}) == nil })
	x.await("only the first broker has t", func() bool {
		return x.leaderIndex() == 0 && len(x.c.Topic("t").Partitions[0].Replicas) == 1
	})
	x.h.Clock.Sleep(2 * time.Second)
}

// isolateFirst cuts the first broker off from the others while a script runs, and for some minutes after it.
func (x *configWorld) isolateFirst(script func(majority *client.Client)) {
	setLinks := func(set func(from, to *sim.Node)) {
		for _, other := range x.brokers[1:] {
			set(x.brokers[0], other)
			set(other, x.brokers[0])
		}
	}
	setLinks(x.world.Cut)
	x.h.Clock.Sleep(3 * time.Second)
	c := client.New(x.h, client.Options{Name: "majority", Brokers: x.listens[1:]})
	defer c.Close()
	script(c)
	x.h.Clock.Sleep(2 * time.Minute)
	setLinks(x.world.Heal)
	x.h.Clock.Sleep(20 * time.Second)
}

func (x *configWorld) wantOffset(timestamp, want int64) {
	got := x.offsetAt(timestamp)
	x.want(got == want, "timestamp %d: got offset %d, want %d", timestamp, got, want)
}

// missedChanges relax a config while the only replica of t cannot learn of it, and make it strict again afterwards.
var missedChanges = map[string]func(*configWorld){
	"retention": func(x *configWorld) {
		x.placeOnFirst()
		x.missRaiseOf("retention.ms", client.Earliest)
	},
	"local retention": func(x *configWorld) {
		x.placeOnFirst()
		x.tier("segment.ms", "1000")
		x.missRaiseOf("local.retention.ms", earliestLocal)
	},
	"mirror's own retention": func(x *configWorld) { x.missMirrorRetention(60_000) },
	"source's log start":     func(x *configWorld) { x.missMirrorRetention(0) },
}

func (x *configWorld) missRaiseOf(name string, timestamp int64) {
	x.configureTopic(name, "20000")
	x.produce(x.record("first", 1))
	x.roll(0)
	x.h.Clock.Sleep(10 * time.Second)
	x.isolateFirst(func(c *client.Client) { x.must(c.AlterTopic("t", name, new("86400000"))) })
	x.wantOffset(timestamp, 0)
	x.configureTopic(name, "20000")
	x.await("the record is deleted", func() bool { return x.offsetAt(timestamp) > 0 })
}

const sourceAddr = "source:9092"

// startSource starts another cluster, whose topic t has one record.
func (x *configWorld) startSource() *configWorld {
	x.world.AddNode("source").Boot(func(h host.Host) {
		c := x.config
		c.Listen, c.NodeID, c.Bucket, c.Properties = sourceAddr, 1, nil, nil
		if _, err := node.Start(h, c); err != nil {
			x.world.Fail(fmt.Errorf("start the source: %w", err))
		}
	})
	c := client.New(x.h, client.Options{Name: "source", Brokers: []string{sourceAddr}})
	source := &configWorld{simBrokers: &simBrokers{h: x.h, c: c}}
	x.must(source.createTopic("t", 1))
	source.produce(x.record("first", 1))
	return source
}

type defineCall = adminapi.Call[adminapi.MirrorDefineRequest, adminapi.MirrorReport]

func (x *configWorld) defineMirror(call defineCall, retentionMs int64) {
	q := &adminapi.MirrorDefineRequest{Options: &adminapi.MirrorOptions{RetentionMs: retentionMs}}
	q.Token, q.Link.Name, q.Link.Source.Brokers = fmt.Sprint(x.h.Clock.Now()), "m", []string{sourceAddr}
	x.await("the mirror is defined", func() bool {
		r, err := call.Invoke(x.adminOf(1), q)
		x.must(err)
		return !r.Running
	})
}

// mirrorOnFirst mirrors the source's topic t to the first broker.
func (x *configWorld) mirrorOnFirst(retentionMs int64) {
	x.must(x.awaitBrokers())
	x.defineMirror(adminapi.CallMirrorCreate, retentionMs)
	x.moveToFirst()
	x.await("the record is copied", func() bool { return x.offsetAt(client.Latest) == 1 })
}

func (x *configWorld) missMirrorRetention(strictMs int64) {
	source := x.startSource()
	x.mirrorOnFirst(strictMs)
	x.isolateFirst(func(*client.Client) {
		x.defineMirror(adminapi.CallMirrorAlter, 86_400_000)
		_, err := source.c.DeleteRecords("t", 0, 1)
		x.must(err)
	})
	x.wantOffset(client.Earliest, 0)
	x.defineMirror(adminapi.CallMirrorAlter, strictMs)
	x.await("the record is deleted", func() bool { return x.offsetAt(client.Earliest) == 1 })
}

// runSourceStopsCompacting lets a mirror copy records while it has no controller to copy the configs.
func runSourceStopsCompacting(uint64) error {
	return runConfigWorld(3, nil, func(x *configWorld) {
		source := x.startSource()
		duplicate := x.record("k", 1) // its timestamp puts it into the first segment
		source.configureTopic("cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0")
		x.mirrorOnFirst(0)
		restart := killBrokers(1, 2)(x)
		source.configureTopic("cleanup.policy", "delete")
		first := source.produce(duplicate, duplicate)
		source.roll(0)
		x.h.Clock.Sleep(20 * time.Second)
		restart()
		x.h.Clock.Sleep(20 * time.Second)
		x.want(x.holds(0, first), "got no record at offset %d, want all that followed the change", first)

		source.configureTopic("cleanup.policy", "compact")
		x.await("the record is compacted", func() bool { return !x.holds(0, first) })
	})
}

func TestMirrorCompactsOnlyAsItsSource(t *testing.T) {
	if err := runSourceStopsCompacting(0); err != nil {
		t.Error(err)
	}
}

func runMissedChange(name string) error {
	properties := map[string]string{config.RemoteURL: "file:///bucket", "remote.log.manager.task.interval.ms": "1000"}
	return runConfigWorld(3, properties, missedChanges[name])
}

func TestOutdatedConfigsDeleteNothing(t *testing.T) {
	for name := range missedChanges {
		if err := runMissedChange(name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// expireWithoutQuorum lets records expire on a broker that reaches no controller. Until then it asks for nothing.
func expireWithoutQuorum(x *configWorld) func() {
	x.moveToFirst()
	x.configureTopic("retention.ms", "90000")
	restart := killBrokers(1, 2)(x)
	x.h.Clock.Sleep(30 * time.Second)
	x.want(!x.reports(health.DeletionsWaiting), "got %s while nothing is due, want no waiting deletion", x.healthAt(0))
	return func() {
		restart()
		x.await("the records are deleted", func() bool { return x.offsetAt(client.Earliest) > 0 })
	}
}

func TestDeleteRecordsNeedsNoController(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		x.placeOnFirst()
		x.produce(x.record("first", 1))
		killBrokers(1, 2)(x)
		x.h.Clock.Sleep(20 * time.Second)
		_, err := x.c.DeleteRecords("t", 0, 1)
		x.must(err)
		x.wantOffset(client.Earliest, 1)
	})
	if err != nil {
		t.Error(err)
	}
}

func TestRetentionFreesFullVoters(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		if err := runConfigWorld(3, nil, func(x *configWorld) { x.expireOnFullDisks(restarts) }); err != nil {
			t.Errorf("with a restart %t: %v", restarts, err)
		}
	}
}

func (x *configWorld) expireOnFullDisks(restarts bool) {
	const records, recordBytes = 24, 500 << 10
	x.config.WALFirstBytes, x.config.WALFileBytes = 0, 0 // the defaults scale with the disk
	for i, n := range x.brokers {
		n.Crash(sim.Kill)
		n.ReplaceDisk()
		n.SetCapacity(64 << 20)
		x.boot(i)
	}
	x.must(x.awaitBrokers())
	x.c.SetReplicas(3)
	x.must(x.createTopic("t", 1))
	x.configureTopic("retention.ms", "120000")
	for range records {
		x.produce(x.record("k", recordBytes))
	}
	x.h.Clock.Sleep(10 * time.Second)
	var full []int64
	for _, n := range x.brokers {
		full = append(full, n.Used())
		n.SetCapacity(n.Used())
	}
	x.awaitProblem(health.DiskFull)
	if restarts {
		x.blackout()
		x.must(x.awaitBrokers())
	}
	x.h.Clock.Sleep(10 * time.Second)
	x.wantOffset(client.Earliest, 0)
	_, err := x.tryProduce(0, plainBatch, x.record("k", recordBytes))
	x.want(err != nil, "got an acknowledgement on full disks, want an error")

	for i, n := range x.brokers {
		x.await("space is freed on "+n.Name(), func() bool { return n.Used() < full[i]-records*recordBytes/2 })
	}
	x.wantOffset(client.Earliest, records)
	x.produce(x.record("k", 1))
}
