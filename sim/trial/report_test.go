package trial

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
	"millrace/sim/story"
)

// failCluster runs fail in an idle cluster with the topic orders, and returns the report's screen and the log.
func failCluster(t *testing.T, nodes int, fail func(*trial)) (screen, log string) {
	t.Helper()
	p := &Plan{
		Seed: 1, Nodes: nodes, Broker: DrawNodes(1, nodes).Broker,
		Topics: []TopicPlan{{Name: "orders", Partitions: 12, Replicas: 3}},
	}
	x := newTrial(p, Options{})
	defer x.world.Close()
	x.setFaults(false)
	for range founders(nodes) {
		x.addBroker()
	}
	x.clients = x.world.AddNode("c")
	x.clients.Boot(func(h host.Host) {
		x.host, x.changed = h, h.Tasks.NewWaiter()
		if x.formCluster() && x.createTopics() {
			h.Clock.Sleep(5 * time.Second)
			fail(x)
		}
	})
	err := x.world.Run()
	hash := x.world.Hash()
	var text strings.Builder
	screen = x.report(err, &text).Screen()
	if got := x.world.Hash(); got != hash {
		t.Errorf("got trace hash %x after the report, want %x as before", got, hash)
	}
	t.Log("\n" + screen)
	return screen, text.String()
}

func wantPatterns(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(text) {
			t.Errorf("got\n%s\nwant a match of %q", text, pattern)
		}
	}
}

func TestReportShowsPartitionAndActiveFaults(t *testing.T) {
	screen, log := failCluster(t, 7, func(x *trial) {
		n := func(id int) *sim.Node { return x.brokers[id-1].node }
		x.world.Cut(n(1), n(2))
		x.world.Cut(n(2), n(1))
		x.world.Cut(n(3), n(1))
		x.world.Cut(n(4), n(5))
		x.world.Heal(n(4), n(5))
		n(2).HangDisk(sim.DiskSyncs)
		n(6).Pause(time.Second)
		n(7).Crash(sim.Kill)
		bucket := newObjectStore(x, "backups", nil)
		bucket.faulty, bucket.downUntil = true, time.Hour
		x.violate(checks.D1Lost, "orders-11: lost%s\nthe last operation", strings.Repeat("\nan operation", 99))
	})
	wantPatterns(t, screen, checks.D1Lost.Rule, `^PARTITION orders-11$`, `\[\d \d \d\] +start 0, end 0, in shard`,
		`n1\.\.n5 up; n6 up, paused; n7 down`, `link cut: n1<->n2, n3->n1$`, `disk hangs on syncs: n2$`,
		`object store unreachable: backups`, `more lines; --log`)
	wantPatterns(t, log, `^the last operation`, `^TASKS\n  n1: .*wal\.writer`)
}

func TestReportShowsGroup(t *testing.T) {
	screen, _ := failCluster(t, 3, func(x *trial) {
		c := x.newClient("member", ActorPlan{})
		join := wire.NewJoinGroupRequest()
		join.GroupId, join.ProtocolType, join.GroupInstanceId = "billing", "test", new("instance")
		join.SessionTimeoutMs, join.RebalanceTimeoutMs = 30_000, 30_000
		join.Protocols = []wire.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte{}}}
		x.eventually(checks.D17, "join", func() error {
			c.Turn()
			_, _ = c.Do(c.Any(), &wire.FindCoordinatorRequest{CoordinatorKeys: []string{"billing"}}) // creates the topic
			r, err := c.Do(c.Any(), join)
			if err != nil {
				return err
			}
			return r.(*wire.JoinGroupResponse).ErrorCode.Err()
		})
		x.violate(checks.D14, "group billing has two owners")
	})
	wantPatterns(t, screen, `^GROUP billing, stored in __consumer_offsets-\d+`, `waits for instance`,
		`coordinator n\d: classic group, CompletingRebalance, epoch \d+, 1 member$`, `^ACTIVE FAULTS\n  none`)
}

func TestReportFindsPartitionOfSecondCluster(t *testing.T) {
	screen, _ := failCluster(t, 3, func(x *trial) {
		s := x.newSite("standby", 1, func(*broker, *node.Config) {})
		x.eventually(checks.D17, "create", func() error {
			return s.own[0].call("create", func(b *node.Broker) error { return b.CreateTopic("orders", 3, 1, nil) })
		})
		x.keepResponse("standby1:9092", wire.KeyProduce, client.Answer{Message: &wire.ProduceResponse{
			Responses: []wire.ProduceResponseTopicProduceResponse{{
				Name: "orders",
				PartitionResponses: []wire.ProduceResponsePartitionProduceResponse{
					{Index: 1}, {Index: 2, ErrorCode: wire.ErrNotLeaderOrFollower},
				},
			}},
		}})
		_ = s.client("writer").Refresh("orders") // a later success must not hide the error
		x.violate(checks.D17, "a write fails")
	})
	wantPatterns(t, screen, `^PARTITION orders-2 \(from the last error of main\)\n.*\n  standby1 `,
		`^PARTITION orders-2 \(in another cluster\)`, `main: Produce to standby1, .* ago: NOT_LEADER`)
}

func TestReportShowsUnfinishedClients(t *testing.T) {
	screen, _ := failCluster(t, 3, func(x *trial) {
		x.spawn("finished", func() {})
		x.spawn("reader", func() {
			_ = x.newClient("reader", ActorPlan{}).Refresh("missing")
			x.world.Fail(sim.ErrLimit)
			x.host.Clock.Sleep(time.Hour)
		})
	})
	wantPatterns(t, screen, `still running: reader$`, `reader: Metadata to n1, .* ago: UNKNOWN_TOPIC`)
}

func TestReportShowsWhereTaskPanicked(t *testing.T) {
	screen, _ := failCluster(t, 3, func(*trial) { panic("wrong") })
	wantPatterns(t, screen, `panicked: wrong\n.*TestReportShowsWhereTaskPanicked`, `^BROKERS`)
}

// The run ends before any broker has started.
func TestReportLeavesTasksToLog(t *testing.T) {
	p := DrawNodes(3, 3)
	p.World.Steps = 10
	var log strings.Builder
	r := Run(p.Seed, Options{Plan: p, Log: &log})
	if want := sim.ErrLivelock.Error() + " (10)"; r.Report.Message != want {
		t.Errorf("got the message %q, want %q", r.Report.Message, want)
	}
	if slices.ContainsFunc(r.Report.State, func(s story.Section) bool { return s.Lines == nil }) {
		t.Errorf("got %v, want no unreadable state", r.Report.State)
	}
	wantPatterns(t, log.String(), `^TASKS\n +\w+: .*main`)
}

func TestReportSurvivesUnreadableState(t *testing.T) {
	sections := guarded(func(*story.Report) []story.Section { panic("inconsistent") }, nil)
	wantPatterns(t, story.Text(sections), "UNREADABLE: inconsistent")
}
