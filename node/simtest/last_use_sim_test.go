package simtest_test

import (
	"slices"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/config"
	"millrace/sim"
)

const oneDay = 24 * time.Hour

// useWorld follows the last use of the topic t. The simulated world begins on 2030-01-01.
type useWorld struct{ *configWorld }

func runUseWorld(t *testing.T, nodes int, properties map[string]string, run func(useWorld)) {
	t.Helper()
	err := runConfigWorld(nodes, properties, func(x *configWorld) {
		x.must(x.awaitBrokers())
		x.c.SetReplicas(int16(nodes))
		run(useWorld{x})
	})
	if err != nil {
		t.Fatal(err)
	}
}

func (x useWorld) declare() {
	q := &adminapi.NamespaceDeclaration{Namespace: adminapi.Namespace{Prefix: "t", Owner: "team"}}
	_, err := adminapi.CallNamespaceDeclare.Invoke(x.adminOf(0), q)
	x.must(err)
	x.h.Clock.Sleep(time.Second)
}

// passDays advances the wall clocks of all brokers, and lets them compare those.
func (x useWorld) passDays(days int) {
	for _, n := range x.brokers {
		n.WallOffset += time.Duration(days) * oneDay
	}
	x.h.Clock.Sleep(15 * time.Second)
}

func (x useWorld) reportAt(broker int) (*adminapi.NamespaceUsageReport, adminapi.NamespaceTopic) {
	r, err := adminapi.CallNamespaceUsage.Invoke(x.adminOf(broker), &adminapi.NamespaceUsageRequest{})
	x.must(err)
	i := slices.IndexFunc(r.Topics, func(u adminapi.NamespaceTopic) bool { return u.Topic == "t" })
	x.want(i >= 0, "got the topics %+v, want t among them", r.Topics)
	return r, r.Topics[i]
}

// wantUse compares what every broker reports, a second later. unusedDays is rounded down.
func (x useWorld) wantUse(when, written, read string, unusedDays int64) {
	x.h.Clock.Sleep(time.Second)
	for i := range x.brokers {
		var got adminapi.NamespaceTopic
		x.await("a controller confirms the report", func() bool {
			r, u := x.reportAt(i)
			got = u
			return !r.Unconfirmed
		})
		x.want(got.LastWrite == written && got.LastRead == read && got.UnusedMs/oneDay.Milliseconds() == unusedDays,
			"%s, at broker %d: got %+v, want the last write %s, the last read %s, and %d days without use",
			when, i+1, got, written, read, unusedDays)
	}
}

// readAs fetches t from its start.
func (x useWorld) readAs(replicaID int32) {
	q := x.fetchOfOffsets(0)
	q.MaxWaitMs, q.MaxBytes, q.ReplicaId, q.ReplicaState.ReplicaId = 0, 1<<20, replicaID, replicaID
	x.await("the topic is read", func() bool {
		a := x.ask(x.listens[x.leaderIndex()], q).(*wire.FetchResponse)
		return a.Responses[0].Partitions[0].Records.Size() > 0
	})
}

func TestLastUseSurvivesFailures(t *testing.T) {
	runUseWorld(t, 3, nil, func(x useWorld) {
		const unknown = adminapi.UseUnknown
		x.must(x.createTopic("t", 1))
		x.configureTopic("retention.ms", "-1")
		x.produce(x.record("k", 1))
		x.passDays(40)
		x.wantUse("without a namespace", unknown, unknown, 0)
		x.declare()
		x.wantUse("when the counting begins", unknown, unknown, 0)
		x.passDays(2)
		x.wantUse("after two counted days", unknown, unknown, 2)
		x.produce(x.record("k", 1))
		x.wantUse("after a write", "2030-02-12", unknown, 0)
		x.passDays(1)
		x.readAs(-1)
		x.h.Clock.Sleep(time.Second)
		x.blackout()
		x.must(x.awaitBrokers())
		x.passDays(31)
		x.wantUse("after a power failure", "2030-02-12", "2030-02-13", 30)

		leader := x.leaderIndex()
		x.brokers[leader].Crash(sim.Power)
		x.await("another broker leads", func() bool { return !slices.Contains([]int{-1, leader}, x.leaderIndex()) })
		x.readAs(-1)
		x.boot(leader)
		x.must(x.awaitBrokers())
		x.wantUse("after a read from the next leader", "2030-02-12", "2030-03-16", 0)

		x.passDays(5)
		x.recoverMetadata()
		x.wantUse("after a recovery, which may have lost uses", unknown, unknown, 0)
	})
}

func TestAUseWithoutAControllerIsRecordedLater(t *testing.T) {
	runUseWorld(t, 3, nil, func(x useWorld) {
		x.declare()
		x.c.SetReplicas(1)
		x.must(x.createTopic("t", 1))
		x.produce(x.record("k", 1))
		x.passDays(3)
		x.wantUse("before the outage", "2030-01-01", adminapi.UseNever, 2)
		leader := x.leaderIndex()
		others := []int{(leader + 1) % 3, (leader + 2) % 3}
		for _, i := range others {
			x.brokers[i].Crash(sim.Power)
		}
		_, err := x.fetchFrom(x.listens[leader], "", 0, 0)
		x.must(err)
		x.h.Clock.Sleep(time.Minute)
		r, got := x.reportAt(leader)
		x.want(r.Unconfirmed && got.UnusedMs == 0, "got %+v, want an unconfirmed report without unused time", r)
		for _, i := range others {
			x.boot(i)
		}
		x.must(x.awaitBrokers())
		x.h.Clock.Sleep(10 * time.Second)
		x.wantUse("after the outage", "2030-01-01", "2030-01-04", 0)
	})
}

func TestWhichReadersCount(t *testing.T) {
	runUseWorld(t, 1, map[string]string{config.RemoteURL: "s3://bucket/prefix"}, func(x useWorld) {
		const never, written = adminapi.UseNever, "2030-01-01"
		x.declare()
		x.must(x.createTopic("t", 1))
		x.wantUse("for a new topic", never, never, 0)
		x.enableTable()
		x.produce(x.record("k", 1))
		x.awaitRows(1)
		x.backUp()
		x.readAs(adminapi.InspectorReplicaID)
		x.wantUse("after a table, a backup and an inspection", written, never, 0)

		session := &idleSession{x.simBrokers, wire.NewFetchRequest(), map[int32]int64{}}
		session.request.SessionEpoch = 0
		x.must(session.wantBatches([]int32{0}, 0))
		x.must(session.wantBatches(nil))
		x.wantUse("after a consumer without a group", written, "2030-01-01", 0)
		x.must(session.wantBatches(nil)) // the recorded day has changed the image, which activates the partition
		x.must(session.wantBatches(nil))
		x.passDays(1)
		x.must(session.wantBatches(nil))
		x.wantUse("while it waits in its session", written, "2030-01-02", 0)

		x.passDays(1)
		member := x.newShareMember("a")
		x.must(member.heartbeat(0))
		_, err := member.fetch(1, time.Second)
		x.must(err)
		x.wantUse("after a share consumer", written, "2030-01-03", 0)
	})
}

func TestAMirrorsCopiesAreWrites(t *testing.T) {
	runUseWorld(t, 3, nil, func(x useWorld) {
		x.declare()
		x.startSource()
		x.defineMirror(adminapi.CallMirrorCreate, 0)
		x.await("the topic is created", func() bool { return x.c.Refresh("t") == nil })
		x.h.Clock.Sleep(10 * time.Second)
		x.wantUse("after the first copy", "2030-01-01", adminapi.UseUnknown, 0)
		x.passDays(3)
		x.wantUse("while the source is idle", "2030-01-01", adminapi.UseUnknown, 2)
	})
}
