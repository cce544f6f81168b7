package simtest_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/sim/client"
)

func (x *configWorld) declareNamespace(n adminapi.Namespace) *adminapi.NamespaceStatus {
	n.Owner = "the team"
	status, err := adminapi.CallNamespaceDeclare.Invoke(x.admin, &adminapi.NamespaceDeclaration{Namespace: n})
	x.must(err)
	return status
}

// useBudget writes to t until its namespace has used some percent of its budget.
func useBudget(percent int) func(*configWorld) func() {
	return func(x *configWorld) func() {
		x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 100_000})
		x.produce(x.record("k", 1000*percent))
		return func() { x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 1_000_000}) }
	}
}

func runNamespaceCase(t *testing.T, c dynamicCase) {
	t.Helper()
	if err := c.runFor(catalog.ResourceTopic, "t", config.Route); err != nil {
		t.Error(err)
	}
}

func TestAFullNamespaceFreesItsOwnSpace(t *testing.T) {
	runNamespaceCase(t, dynamicCase{replicas: 1, run: func(x *configWorld) {
		x.configureTopic("segment.ms", "1000")
		useBudget(100)(x)
		x.awaitProblem(health.NamespaceFull)
		_, err := x.tryProduce(0, plainBatch, x.record("k", 1))
		x.wantCode("a record", err, wire.ErrKafkaStorageError)
		got := [2]float64{x.metricSum("millrace_namespace_bytes"), x.metricSum("millrace_namespace_full")}
		x.want(got[0] >= 100_000 && got[1] == 1, "got the metrics %v, want at least 100000 bytes, and full", got)
		x.must(x.eventually("commit", func() error { return x.c.CommitOffset("g", "t", 0, 1, "") }))
		read := len(x.recordsOf("t", time.Minute))
		x.want(read == int(x.offsetAt(client.Latest)), "got %d records, want all that are stored", read)
		_, err = x.c.DeleteRecords("t", 0, -1)
		x.must(err)
		x.h.Clock.Sleep(8 * time.Second)
		_, err = x.tryProduce(0, plainBatch, x.record("k", 1))
		x.must(err)
	}})
}

func TestAFullNamespaceIsCompactedWithoutAWrite(t *testing.T) {
	runNamespaceCase(t, dynamicCase{nodes: 3, replicas: 3, run: func(x *configWorld) {
		x.configureTopic("cleanup.policy", "compact")
		var last int64
		for range 15 {
			last = x.produce(x.record("k", 10_000))
		}
		x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 1 << 30})
		x.h.Clock.Sleep(20 * time.Second)
		x.want(x.holds(0, last-1), "got a compaction within the budget, want the segment still active")

		x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 100_000})
		x.await("the partition is compacted", func() bool { return !x.holds(0, last-1) })
		x.await("a write is accepted", func() bool {
			_, err := x.tryProduce(0, plainBatch, x.record("next", 1))
			return err == nil
		})
		x.want(x.holds(0, 0) && x.holds(0, last), "got the last value of a key removed, want it kept")
	}})
}

func TestNoBudgetRefusesDeadLettersOrARestore(t *testing.T) {
	runNamespaceCase(t, dynamicCase{replicas: 1, tiered: true, run: func(x *configWorld) {
		x.createDeadLetterTopic("dlq.t")
		x.configureGroup("errors.deadletterqueue.topic.name", "dlq.t")
		x.declareNamespace(adminapi.Namespace{Prefix: "dlq.", MaxBytes: 1})
		m := x.holdFirstRecord()
		x.acknowledge(m, 0, ackReject)
		x.awaitProblem(health.NamespaceFull)
		x.produce(x.record("k", 1))
		x.must(m.gets(1, time.Second, "1-1:1"))
		x.acknowledge(m, 1, ackReject)
		x.await("both letters are written", func() bool { return len(x.recordsOf("dlq.t", time.Second)) == 2 })

		x.backUp()
		x.declareNamespace(adminapi.Namespace{Prefix: "restored", MaxBytes: 1, MinReplicas: 2})
		x.must(x.restoreBeside())
		x.want(len(x.recordsOf("restored", time.Minute)) > 0, "got no restored records, want those of t")
	}})
}

func TestLimitsApplyToEveryRequest(t *testing.T) {
	runNamespaceCase(t, dynamicCase{nodes: 3, replicas: 3, run: func(x *configWorld) {
		x.must(x.c.Refresh("t"))
		have := int64(len(x.c.Topic("t").Partitions))
		status := x.declareNamespace(adminapi.Namespace{
			Prefix: "t", MaxPartitions: have + 1, MinReplicas: 3, MaxRetentionMs: 1000,
		})
		x.want(len(status.Violations) == 1 && status.Violations[0].Topic == "t",
			"got %+v, want the retention of t", status)
		refused := func(what string, err error) {
			x.want(client.IsCode(err, wire.ErrPolicyViolation), "%s: got %v, want POLICY_VIOLATION", what, err)
		}
		x.c.SetReplicas(3)
		for _, validate := range []bool{true, false} {
			_, err := x.c.MakeTopic("t2", 2, validate, "retention.ms", "1")
			refused("too many partitions", err)
			x.want(strings.Contains(err.Error(), "the team"), "got %v, want the owner named", err)
		}
		refused("more partitions", x.c.CreatePartitions("t", int32(have+2)))
		refused("a longer retention", x.tryAlter(catalog.ResourceTopic, "t", "retention.ms", "-1"))
		refused("fewer replicas", client.Reassign(x.c, x.c.Any(), "t", 0, []int32{1, 2}))

		before := x.metadata().Index
		auto := wire.NewMetadataRequest()
		auto.AllowAutoTopicCreation, auto.Topics = true, []wire.MetadataRequestTopic{{Name: new("t2")}}
		code := x.ask(x.c.Any(), auto).(*wire.MetadataResponse).Topics[0].ErrorCode
		x.wantCode("an automatic creation", code.Err(), wire.ErrUnknownTopicOrPartition) // as in Kafka
		x.want(x.metadata().Index == before, "got an entry of the metadata for a refused creation, want none")

		both := &wire.CreateTopicsRequest{ValidateOnly: true}
		for _, name := range []string{"t2", "t3"} {
			both.Topics = append(both.Topics, wire.CreateTopicsRequestCreatableTopic{
				Name: name, NumPartitions: 1, ReplicationFactor: 3,
				Configs: []wire.CreateTopicsRequestCreatableTopicConfig{{Name: "retention.ms", Value: new("1")}},
			})
		}
		validated := x.ask(x.c.Any(), both).(*wire.CreateTopicsResponse).Topics
		x.must(validated[0].ErrorCode.Err())
		refused("the second topic of a validation", validated[1].ErrorCode.Err())

		x.configureTopic("millrace.undelete.window.ms", "3600000")
		id := x.c.Topic("t").ID
		x.must(x.c.DeleteTopic("t"))
		_, err := x.c.MakeTopic("t2", 2, false, "retention.ms", "1")
		refused("the partitions of a deleted topic", err)
		status = x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxPartitions: have})
		x.want(status.Partitions == have, "got %d partitions, want the %d of the deleted topic", status.Partitions, have)
		x.must(x.undeleteByID(id))
	}})
}

func (x *configWorld) undeleteByID(id wire.UUID) error {
	q := &wire.DeleteTopicsRequest{TimeoutMs: 4000}
	asked, err := json.Marshal(adminapi.DeletedTopicsRequest{Action: adminapi.UndeleteDeleted, ID: id.String()})
	x.must(err)
	q.MillraceDeleted = asked
	var result adminapi.DeletedTopicsResult
	x.must(json.Unmarshal(x.ask(x.c.Any(), q).(*wire.DeleteTopicsResponse).MillraceDeleted, &result))
	return wire.ErrorCode(result.Code).Err()
}

func TestAMirrorFollowsNamespaces(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		source := x.startSource()
		source.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 1 << 30})
		x.mirrorOnFirst(0)
		budget := func() int64 {
			if n := x.metadata().NamespaceOf("t"); n != nil {
				return n.MaxBytes
			}
			return 0
		}
		x.await("the namespace is copied", func() bool { return budget() == 1<<30 })
		source.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 1 << 31})
		x.await("its change is copied", func() bool { return budget() == 1<<31 })
		_, err := adminapi.CallNamespaceDelete.Invoke(source.admin, &adminapi.NamespaceDeletion{Prefix: "t"})
		x.must(err)
		x.await("its deletion is copied", func() bool { return budget() == 0 })

		x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 1})
		x.awaitProblem(health.NamespaceFull)
		source.produce(source.record("k", 1))
		x.await("the full namespace gets the next record", func() bool { return x.offsetAt(client.Latest) == 2 })
	})
	if err != nil {
		t.Error(err)
	}
}
