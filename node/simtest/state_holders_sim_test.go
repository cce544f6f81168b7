package simtest_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

// teams are three clients of a cluster with a memory limit. Only the administrator may describe the cluster.
type teams struct {
	*configWorld
	noisy, quiet *configWorld
}

func runTeams(t *testing.T, at level.Level, nodes int, memory int64, run func(teams)) {
	t.Helper()
	properties := map[string]string{
		"offsets.topic.segment.bytes": "2000", "transaction.state.log.segment.bytes": "2000",
		"log.cleaner.min.cleanable.ratio": "0.01",
	}
	err := runConfigWorldAt(at, nodes, properties, func(x *configWorld) {
		x.must(x.awaitBrokers())
		x.must(x.createTopic("t", 40))
		maps.Copy(x.config.Properties, map[string]string{
			"authorizer.class.name": config.StandardAuthorizer, "allow.everyone.if.no.acl.found": "true",
			"super.users": "User:admin", "sasl.enabled.mechanisms": config.Plain,
			"listener.name.sasl_plaintext.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain." +
				`PlainLoginModule required user_admin="admin" user_noisy="noisy" user_quiet="quiet";`,
		})
		x.plain, x.c = true, x.as("admin").c
		x.restartWithMemory(memory)
		x.hideCluster()
		run(teams{x, x.as("noisy"), x.as("quiet")})
	})
	if err != nil {
		t.Error(err)
	}
}

// as returns the world with the client of a user.
func (x *configWorld) as(user string) *configWorld {
	brokers := *x.simBrokers
	brokers.c = client.New(x.h, client.Options{
		Name: user, Brokers: x.listens, Violated: x.world.Fail,
		Login: &client.Login{Mechanism: config.Plain, User: user, Password: user},
	})
	return &configWorld{simBrokers: &brokers}
}

// hideCluster creates an ACL on the cluster, which ends the permission of all other users.
func (x *configWorld) hideCluster() {
	const literal, allow = 3, 3
	q := wire.NewCreateAclsRequest()
	q.Creations = []wire.CreateAclsRequestAclCreation{{
		ResourceType: int8(access.Cluster), ResourceName: access.ClusterName, ResourcePatternType: literal,
		Principal: "User:admin", Host: "*", Operation: int8(access.All), PermissionType: allow,
	}}
	x.must(x.eventually("create an ACL", func() error {
		return x.ask(x.c.Any(), q).(*wire.CreateAclsResponse).Results[0].ErrorCode.Err()
	}))
}

// writeIn sends a batch of a producer to partition 0 of a topic. An error has the broker's message.
func (x *configWorld) writeIn(topic string, producer int64) error {
	x.h.Clock.Sleep(2 * time.Millisecond) // longer than segment.ms
	h := plainBatch
	if producer >= 0 {
		h.ProducerID, h.ProducerEpoch, h.BaseSequence = producer, 0, 0
	}
	b, err := batch.Encode(nil, h, []batch.Record{x.record("k", 1)}, nil)
	x.must(err)
	x.must(x.eventually("find the leader", func() error { return x.c.Refresh(topic) }))
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs = -1, 5000
	q.TopicData = []wire.ProduceRequestTopicProduceData{{Name: topic, TopicId: x.c.Topic(topic).ID,
		PartitionData: []wire.ProduceRequestPartitionProduceData{{Records: b}}}}
	r := x.ask(x.c.Leader(topic, 0), q).(*wire.ProduceResponse).Responses[0].PartitionResponses[0]
	if r.ErrorMessage != nil {
		return fmt.Errorf("%w: %s", r.ErrorCode, *r.ErrorMessage)
	}
	return r.ErrorCode.Err()
}

func (x *configWorld) wantPart(what string, got any, want string) {
	x.want(strings.Contains(fmt.Sprint(got), want), "%s: got %q, want %q in it", what, got, want)
}

func TestAFloodOfPartitionStateStopsOnlyItsHolder(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for _, c := range []struct {
		memory int64
		// large is more than a partition may always have.
		large    int
		configs  []string
		producer func(i int) int64
	}{
		{6 << 20, 90, []string{"segment.ms", "1"}, func(int) int64 { return -1 }},
		{1 << 20, 135, nil, func(i int) int64 { return int64(i) }},
	} {
		runTeams(t, level.Newest, 1, c.memory, func(x teams) {
			for _, topic := range []string{"logs", "shop.a", "shop.b"} {
				x.must(x.c.CreateTopic(topic, 1, c.configs...))
				x.h.Clock.Sleep(time.Second)
			}
			for i := range c.large {
				x.must(errors.Join(x.quiet.writeIn("logs", c.producer(i)), x.noisy.writeIn("shop.b", c.producer(i))))
			}
			flood := func(i int) error { return x.noisy.writeIn("shop.a", c.producer(i)) }
			next := c.producer(x.repeatUntilRefused(wire.ErrKafkaStorageError, flood))
			x.must(errors.Join(x.quiet.writeIn("logs", next), x.noisy.writeIn("shop.b", next)))
			x.wantPart("the health", x.awaitProblem(health.StateFilling).Message, "largest holders: topic shop.a (")

			x.declareNamespace(adminapi.Namespace{Prefix: "shop."})
			x.h.Clock.Sleep(time.Second)
			refusal := x.noisy.writeIn("shop.b", c.producer(5000))
			x.wantPart("the refusal", refusal, "(namespace shop. holds ")
			x.want(!strings.Contains(refusal.Error(), "logs"), "got %q, want no name of another team's topic", refusal)
			x.wantPart("the administrator's refusal", x.writeIn("shop.b", c.producer(5000)), "%), topic logs (")

			x.restartWithMemory(c.memory)
			x.wantCode("after a restart", x.noisy.writeIn("shop.b", c.producer(5000)), wire.ErrKafkaStorageError)
			x.must(x.quiet.writeIn("logs", c.producer(5000)))
		})
	}
}

// coordinatedState is groups or transactional ids. add creates or uses the one with a number.
type coordinatedState struct {
	topic string
	add   func(*configWorld, int) error
}

var coordinatedStates = []coordinatedState{
	{"__consumer_offsets", (*configWorld).commitAs}, {"__transaction_state", (*configWorld).initializeID},
}

// holders returns the part of the health that names the largest holders of groups or transactional ids.
func (x *configWorld) holders() string {
	_, names, _ := strings.Cut(x.awaitProblem(health.CoordinatorFilling).Message, "largest holders: ")
	return names
}

// wantOnlyNoisyRefused has each team add a new group or id, once the coordinator serves.
func (x teams) wantOnlyNoisyRefused(when string, s coordinatedState, number int) {
	x.must(x.quiet.eventually(when, func() error { return s.add(x.quiet, number) }))
	x.must(x.noisy.eventually(when, func() error { return s.add(x.noisy, 0) }))
	x.wantCode(when, s.add(x.noisy, -1), wire.ErrCoordinatorLoadInProgress)
	got := x.holders()
	x.want(strings.HasPrefix(got, "User:noisy (") && !strings.Contains(got, "unknown"),
		"%s: got the holders %q, want User:noisy first, and no unknown one", when, got)
}

func TestCreatorsOutlastCompactionAndFailovers(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for _, s := range coordinatedStates {
		runTeams(t, level.Newest, 3, 1<<20, func(x teams) {
			n := x.noisy.fillCoordinator(func(i int) error { return s.add(x.noisy, i) })
			x.wantOnlyNoisyRefused("at the limit", s, 5000)

			for i := range n { // compaction then removes the records that the creator has written
				x.must(s.add(x.quiet, i))
			}
			x.h.Clock.Sleep(10 * time.Second)
			x.must(x.c.Refresh(s.topic))
			leader := slices.Index(x.listens, x.c.Leader(s.topic, 0))
			x.brokers[leader].Crash(sim.Kill)
			x.h.Clock.Sleep(20 * time.Second)
			x.boot(leader)
			x.wantOnlyNoisyRefused("after a failover", s, 5001)

			x.restartWithMemory(1 << 19)
			x.must(x.quiet.eventually("at twice the limit", func() error { return s.add(x.quiet, 5002) }))
		})
	}
}

func TestStateOfLevel13IsChargedToItsNextClient(t *testing.T) {
	for _, s := range coordinatedStates {
		runTeams(t, level.Thirteen, 1, 1<<20, func(x teams) {
			n := x.noisy.fillCoordinator(func(i int) error { return s.add(x.noisy, i) })
			x.wantOnlyNoisyRefused("at level 13", s, 5000)

			x.config.Level = level.Newest
			x.restartWithMemory(1 << 20)
			x.must(x.quiet.eventually("after a restart", func() error { return s.add(x.quiet, 5001) }))
			x.wantPart("the holders after a restart", x.holders(), "unknown (10")

			x.must(x.c.UpdateFeature(level.Feature, int16(level.Fourteen)))
			x.h.Clock.Sleep(time.Second)
			x.must(errors.Join(s.add(x.quiet, 5000), s.add(x.quiet, 5001)))
			for i := range n {
				x.must(x.noisy.eventually("use it again", func() error { return s.add(x.noisy, i) }))
			}
			x.restartWithMemory(1 << 20)
			x.wantOnlyNoisyRefused("at level 14", s, 5002)
		})
	}
}

func TestOffsetsAndShareGroupsCountAgainstTheirCreator(t *testing.T) {
	runTeams(t, level.Newest, 1, 1<<20, func(x teams) {
		n := x.noisy.fillCoordinator(x.noisy.commitAs)
		commit := func(team *configWorld, group string, partition int) error {
			return team.c.CommitOffset(group, "t", int32(partition), 1, "")
		}
		added := x.repeatUntilRefused(wire.ErrCoordinatorLoadInProgress, func(i int) error {
			return commit(x.noisy, fmt.Sprint("job-", i%n), 1+i/n)
		})
		x.want(added > 50, "got %d further offsets at the limit, want over 50", added)
		x.must(x.noisy.commitAs(0))
		for partition := range 10 {
			x.must(commit(x.quiet, "quiet", partition))
		}

		x.must(errors.Join(x.noisy.c.Refresh("t"), x.quiet.c.Refresh("t")))
		err := x.noisy.c.AlterShareOffsets(x.listens[0], "noisy-queue", "t", []int64{0})
		x.wantCode("a share group", err, wire.ErrCoordinatorLoadInProgress)
		x.must(x.quiet.c.AlterShareOffsets(x.listens[0], "quiet-queue", "t", []int64{0}))

		q := wire.NewConsumerGroupHeartbeatRequest()
		q.GroupId, q.MemberId, q.RebalanceTimeoutMs, q.SubscribedTopicNames = "new", "m", 60_000, []string{"t"}
		q.TopicPartitions = []wire.ConsumerGroupHeartbeatRequestTopicPartitions{}
		message := x.noisy.ask(x.listens[0], q).(*wire.ConsumerGroupHeartbeatResponse).ErrorMessage
		x.want(message != nil, "got no message for a refused consumer, want one")
		x.wantPart("the refusal", *message, "(User:noisy holds 10")
		x.want(!strings.Contains(*message, "quiet"), "got %q, want no name of another principal", *message)
	})
}
