package simtest_test

import (
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/level"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/sim/client"
)

// withRareChecks runs a test with the topic t on a broker that checks retention at Kafka's default interval.
func withRareChecks(t *testing.T, at level.Level, run func(*configWorld)) {
	t.Helper()
	properties := map[string]string{"log.retention.check.interval.ms": "300000"}
	err := runConfigWorldAt(at, 1, properties, func(x *configWorld) {
		x.must(x.createTopic("t", 1))
		run(x)
	})
	if err != nil {
		t.Error(err)
	}
}

// The budget is three times what the configs keep, and the segments have their default size and age.
func TestWhatConfigsRemoveDoesNotFillABudget(t *testing.T) {
	for name, configs := range map[string][]string{
		"retention.ms":    {"retention.ms", "30000"},
		"retention.bytes": {"retention.bytes", "300000"},
		"compaction":      {"cleanup.policy", "compact"},
	} {
		t.Run(name, func(t *testing.T) {
			withRareChecks(t, level.Oldest, func(x *configWorld) {
				x.configureTopic(configs...)
				x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 900_000})
				for second := range 400 {
					_, err := x.tryProduce(0, plainBatch, x.record("k", 10_000))
					x.want(err == nil, "after %d s: got %v, want no refusal", second, err)
					x.h.Clock.Sleep(time.Second)
				}
			})
		})
	}
}

func TestMaxRetentionHoldsWithEndlessSegments(t *testing.T) {
	for _, policy := range []string{"delete", "compact,delete"} {
		t.Run(policy, func(t *testing.T) {
			runNamespaceCase(t, dynamicCase{run: func(x *configWorld) {
				x.configureTopic("retention.ms", "80000", "cleanup.policy", policy, "min.cleanable.dirty.ratio", "0.01")
				x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxRetentionMs: 80_000})
				x.configureTopic("segment.ms", "9223372036854775807")
				for second := range 200 { // the record at offset n is from second n
					x.produce(x.record(strings.Repeat("k", second+1), 1))
					x.h.Clock.Sleep(time.Second)
				}
				kept := x.offsetAt(client.Latest) - x.offsetAt(client.Earliest)
				x.want(kept >= 75 && kept <= 100, "got the records of %d s, want those of 80 s and an eighth", kept)
			}})
		})
	}
}

func TestACopyExpectsTheRollsOfANamespace(t *testing.T) {
	runNamespaceCase(t, dynamicCase{run: func(x *configWorld) {
		room := func() int64 {
			r, err := adminapi.CallSegmentRoom.Invoke(x.admin, &adminapi.SegmentRoomRequest{Topic: "t"})
			x.must(err)
			return r.Bytes
		}
		x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 1 << 30})
		x.configureTopic("retention.bytes", "8000000")
		x.want(room() > 0 && room() <= 1_000_000, "got room for %d bytes, want up to an eighth of retention", room())
		x.configureTopic("retention.ms", "240000")
		x.want(room() == 0, "got room for %d bytes, want none in a segment that is closed after 30 s", room())
	}})
}

func TestABudgetCountsTheBlocksOfTinySegments(t *testing.T) {
	runNamespaceCase(t, dynamicCase{nodes: 3, replicas: 3, run: func(x *configWorld) {
		x.configureTopic("segment.ms", "100")
		x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 3 * 30 * 4096})
		for range 30 {
			x.h.Clock.Sleep(200 * time.Millisecond)
			x.refusalOf(0)
		}
		x.awaitProblem(health.NamespaceFull)
	}})
}

// wantHolder checks that each message about the full namespace of t names a holder, and that it has lost nothing.
func (x *configWorld) wantHolder(text string) {
	x.configureTopic("retention.ms", "1000")
	x.produce(x.record("held", 100_000))
	x.h.Clock.Sleep(3 * time.Second)
	x.declareNamespace(adminapi.Namespace{Prefix: "t", MaxBytes: 100_000})
	x.wantText("namespace-full", x.awaitProblem(health.NamespaceFull).Message, text)
	x.h.Clock.Sleep(time.Minute)
	x.wantText("the refusal", x.refusalOf(0), text)
	for i := range x.brokers {
		x.wantText("the health", x.healthAt(i), text)
		usage, err := adminapi.CallNamespaceUsage.Invoke(x.adminOf(i), &adminapi.NamespaceUsageRequest{})
		x.must(err)
		x.wantText("the usage", usage.Holders.String(), text)
	}
	x.want(x.holds(0, 1), "got the held record deleted, want no hold to yield to a budget")
}

func TestAFullNamespaceNamesItsHolders(t *testing.T) {
	queue := func(x *configWorld) {
		x.subscribeTo("t")
		x.holdRetention()
	}
	runNamespaceCase(t, dynamicCase{nodes: 3, replicas: 3, run: func(x *configWorld) {
		queue(x)
		x.wantHolder(heldByG + "300.")
	}})
	runNamespaceCase(t, dynamicCase{run: func(x *configWorld) {
		x.stallTable()
		x.wantHolder("the table of topic t holds back 100.")
	}})
	runNamespaceCase(t, dynamicCase{secured: true, run: func(x *configWorld) {
		queue(x)
		const deny = 2
		x.createACL(access.Group, "g", access.Describe, deny)
		x.wantHolder("a share group that you may not describe holds back 100.")
		got := x.healthAt(0)
		x.want(!strings.Contains(got, `"group"`), "got %s, want no name of a group", got)
	}})
}

// copyLetters gives g a dead letter topic with copies, and rejects the first record of t.
func (x *configWorld) copyLetters(topic string) *shareMember {
	x.createDeadLetterTopic(topic)
	x.configureGroup(config.DeadLetterTopic, topic, config.DeadLetterCopies, "true")
	m := x.holdFirstRecord()
	x.acknowledge(m, 0, ackReject)
	return m
}

func fillNamespaceOfLetters(x *configWorld) func() {
	x.copyLetters("dlq.logs.g")
	x.declareNamespace(adminapi.Namespace{Prefix: "logs.", MaxBytes: 1})
	return func() { x.declareNamespace(adminapi.Namespace{Prefix: "logs.", MaxBytes: 1 << 30}) }
}

func TestAFullNamespaceOmitsOnlyTheCopiesOfOtherRecords(t *testing.T) {
	for prefix, wantCopy := range map[string]bool{"t": true, "logs.": false} {
		runNamespaceCase(t, dynamicCase{run: func(x *configWorld) {
			letters := "dlq." + prefix + "g"
			x.produce(x.record("second", 1))
			m := x.copyLetters(letters)
			x.declareNamespace(adminapi.Namespace{Prefix: prefix, MaxBytes: 1})
			x.awaitProblem(health.NamespaceFull)
			x.must(m.gets(1, time.Second, "1-1:1"))
			x.acknowledge(m, 1, ackReject)
			x.await("both letters are written", func() bool { return len(x.recordsOf(letters, time.Second)) == 2 })
			got, omitted := x.recordsOf(letters, time.Second), ""
			for _, h := range got[1].Headers {
				if string(h.Key) == "__dlq.errors.record.omitted" {
					omitted = string(h.Value)
				}
			}
			x.want(got[0].Key != nil && (got[1].Key != nil) == wantCopy && (omitted == "namespace full") != wantCopy,
				"%s: got the letters %+v, want a copy in the first, and in the second: %v", letters, got, wantCopy)
			warns := x.reports(health.QueueCopiesOmitted)
			x.want(warns != wantCopy, "%s: got a warning: %v, want %v", letters, warns, !wantCopy)
		}})
	}
}
