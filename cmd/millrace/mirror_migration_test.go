package main

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
)

func skipMigrationIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it waits for several rounds of a mirror")
	}
	t.Parallel()
}

func TestRevokedPatternStopsForwardedWrites(t *testing.T) {
	skipMigrationIfShort(t)
	for name, makeLocal := range map[string]string{
		"a local topic":       "mirror alter m --exclude pay-own;topic delete pay-own --yes;topic create pay-own",
		"a failed-over topic": "mirror failover m --topics pay-own --yes",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, flags := startSecuredSource(t)
			from.must(t, "topic create pay-orders pay-own", "acl allow mirror write *", "acl allow guest write pay-*")
			to := startWithUsers(t)
			to.must(t, "mirror create m"+flags, "mirror status --wait", "acl allow shop write pay-*")
			to.must(t, strings.Split(makeLocal, ";")...)
			guest := " --client-config " + scramLogin(t, "guest")
			to.secure.must(t, "produce pay-orders allowed"+guest)
			from.must(t, "acl remove guest --all --yes")
			to.await(t, "acl list", "guest.*pay-own")
			to.secure.ask("produce pay-orders revoked"+guest).wantError(t, cli.ExitRefused)
			to.secure.must(t, "produce pay-own local"+guest,
				"produce pay-orders own --client-config "+scramLogin(t, "shop"))
			from.ask("consume pay-orders --from-beginning --until-end").want(t, cli.ExitOK, "allowed\nown\n")
		})
	}
}

// A pattern that covers a local topic is copied as literal ACLs, which the source does not list.
func TestNarrowedPatternIsNotRevoked(t *testing.T) {
	skipMigrationIfShort(t)
	from, flags := startSecuredSource(t)
	from.must(t, "acl allow mirror write *", "acl allow guest write ord*")
	to := startWithUsers(t)
	to.must(t, "topic create ordinary", "mirror create m"+flags, "mirror status --wait")
	for _, topic := range []string{"second-round", "third-round"} {
		from.must(t, "topic create "+topic)
		to.await(t, "topic list", topic)
		to.secure.must(t, "produce orders allowed --client-config "+scramLogin(t, "guest"))
	}
}

// Each partition of the backfill has one batch. A write that took turns with them would wait for all of them.
func TestForwardedWritesPrecedeABackfill(t *testing.T) {
	skipMigrationIfShort(t)
	const partitions = 200
	from, to := startRolling(t)
	from.must(t, fmt.Sprint("topic create archive -p ", partitions))
	to.await(t, "mirror status", "archive +mirroring")
	from.must(t, "quota set --client-id millrace-mirror --consume 50KB")
	var backfill []*kgo.Record
	for index := range int32(partitions) {
		backfill = append(backfill, &kgo.Record{Topic: "archive", Partition: index, Value: make([]byte, 50_000)})
	}
	c := from.newClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	noError(t, c.ProduceSync(t.Context(), backfill...).FirstErr())
	to.await(t, "mirror status", "a quota of the source")
	moved := to.newClient(t)
	for range 3 {
		noError(t, moved.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 100)}).FirstErr())
	}
	ends, err := kadm.NewClient(moved).ListEndOffsets(t.Context(), "archive")
	noError(t, err)
	copied := int64(0)
	ends.Each(func(o kadm.ListedOffset) { copied += o.Offset })
	if copied >= partitions {
		t.Errorf("got all %d records of the backfill before three acknowledgements, want fewer", copied)
	}
}

func TestRollingMirrorRefusesToSplitATopic(t *testing.T) {
	t.Parallel()
	from, to := startRolling(t)
	to.must(t, "mirror alter m --rolling *")
	to.ask("topic create refunds").wantError(t, cli.ExitRefused, "--exclude")
	to.ask("mirror status").wantOutput(t, "topic refunds: its creation here was refused")
	to.consumeAndStay(t, 1)
	from.must(t, "topic create customers")
	for _, c := range []struct {
		client, topic string
		want          error
	}{
		{"streams", "billing-totals-changelog", nil},
		{"streams", "billing-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic", nil},
		{"streams", "unmoved-totals-changelog", kerr.PolicyViolation},
		{"connector-dlq-adminclient-", "sink-errors", nil},
		{"connector-service", "events", kerr.PolicyViolation},
		{"connector-adminclient-cdc-0", "customers", kerr.TopicAlreadyExists},
	} {
		_, err := kadm.NewClient(to.newClient(t, kgo.ClientID(c.client))).CreateTopic(t.Context(), 1, 1, nil, c.topic)
		if !errors.Is(err, c.want) {
			t.Errorf("creating %s: got %v, want %v", c.topic, err, c.want)
		}
	}
	to.must(t, "topic create dlq.jobs -c errors.deadletterqueue.group.enable=true",
		"mirror alter m --exclude refunds", "topic create refunds")
	if out := to.ask("mirror status").out; strings.Contains(out, "topic refunds") {
		t.Errorf("got %s, want no refusal of an excluded topic", out)
	}
}

func TestRollingStatusNamesIdleGroupsAndUnmirroredTopics(t *testing.T) {
	skipMigrationIfShort(t)
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders refunds", "produce orders a", "produce refunds b",
		"consume orders refunds -g billing --from-beginning -n 2")
	flags := " --rolling * --topics orders --source " + from.Listen
	to.ask("mirror check"+flags).wantOutput(t, `not mirrored.*\s+billing \(refunds\)`)
	to.must(t, "mirror create m"+flags)
	to.await(t, "mirror status", `billing is idle at the source.*\s+it reads topics that are not mirrored \(refunds\)`)
	to.must(t, "mirror failover m --planned --groups billing")
	to.await(t, "mirror status", `billing is unsettled\s+it reads topics`)
	to.must(t, "mirror alter m --topics orders,refunds", "mirror status --wait")
	to.await(t, "mirror status", "billing is idle")
	to.must(t, "mirror failover m --planned --groups billing")
	to.await(t, "mirror status", "nothing is left to move")
}

func TestRollingMirrorRemembersWhatNoCommitShows(t *testing.T) {
	skipMigrationIfShort(t)
	from, to := startRolling(t)
	to.must(t, "mirror alter m --exclude other")
	from.must(t, "topic create other")
	billing := from.newClient(t, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders", "other"))
	audit := from.newClient(t, kgo.ConsumerGroup("audit"), kgo.ConsumeTopics("orders"))
	to.await(t, "mirror status", `(?s)latest audit.*latest billing.*not mirrored \(other\)`)
	to.ask("mirror settle m billing --use earliest").wantOutput(t, "orders +0 +- +0")
	to.ask("mirror settle m billing --use latest").wantOutput(t, "orders +0 +0 +1")
	billing.Close()
	audit.Close()
	to.must(t, "produce orders second", "mirror failover m --planned --groups billing")
	to.wantBillingAt(t, 1)
	to.await(t, "mirror status", `has subscribed to topics that are not mirrored \(other\)`)
	cutover, want := to.ask("mirror failover m --planned"), `incomplete: group "audit" .*: orders,0,1`
	if cutover.code != cli.ExitInconclusive || !regexp.MustCompile(want).MatchString(cutover.out) {
		t.Errorf("got %+v, want exit code %d and %s", cutover, cli.ExitInconclusive, want)
	}
	to.ask("mirror failover m --planned").wantError(t, cli.ExitInconclusive, "a group is unsettled")
	to.must(t, "produce orders third")
}

// moveBilling returns a rolling mirror whose group billing has read one record at the source, and two more here.
func moveBilling(t *testing.T) (from, to *ownBroker) {
	t.Helper()
	from, to = startRolling(t)
	from.consumeAndStay(t, 1)()
	to.must(t, "produce orders second third")
	to.consumeAndStay(t, 2)()
	return from, to
}

func TestOneGroupGoesBackAlone(t *testing.T) {
	skipMigrationIfShort(t)
	from, to := moveBilling(t)
	to.must(t, "consume orders -g audit --from-beginning -n 1")
	to.newClient(t, kgo.ClientID("auditor"), kgo.ConsumerGroup("audit"), kgo.ConsumeTopics("orders"))
	to.await(t, "group describe audit", "auditor")
	to.ask("mirror copy-back m --groups audit").wantError(t, cli.ExitRefused, "still active here")
	to.ask("mirror copy-back m --groups typo").wantError(t, cli.ExitNotFound, "--groups")
	to.must(t, "mirror copy-back m --groups billing", "mirror copy-back m --groups billing", "produce orders fourth")
	from.ask("consume orders -g billing -n 1").want(t, cli.ExitOK, "fourth\n")
	to.ask("mirror owners m").wantOutput(t, "offset +source .*billing")
	from.must(t, "topic alter orders -p 3", "produce orders unread --partition 1")
	to.await(t, "consume orders --from-beginning --until-end", "unread")
	to.ask("mirror copy-back m --groups billing --dry-run").
		wantOutput(t, "orders:2: .* to 0\nproblem: .*no offset in orders:1,")
	to.must(t, "mirror failover m --yes")
	to.ask("mirror copy-back m --groups billing").wantError(t, cli.ExitRefused, "has failed over")
}

func TestCopyBackChecksAccessBeforeItFences(t *testing.T) {
	skipMigrationIfShort(t)
	from, flags := startSecuredSource(t)
	from.must(t, "acl allow mirror alter cluster", "acl allow mirror describe group:*", "produce orders first")
	to := startWithUsers(t)
	to.must(t, "mirror create m"+flags, "mirror status --wait", "mirror failover m --planned --fence")
	for _, step := range []struct{ refusal, remedy string }{
		{"the source is fenced", "mirror unfence --yes"},
		{"WRITE on topic orders", "acl allow mirror write orders"},
		{"READ on group", "acl allow mirror read group:millrace-copy-back.*"},
		{"WRITE on transactional id", "acl allow mirror write transactional-id:millrace-copy-back.*"},
	} {
		to.ask("mirror copy-back m --dry-run").wantError(t, cli.ExitRefused, step.refusal)
		to.ask("mirror copy-back m").wantError(t, cli.ExitRefused, step.refusal)
		to.must(t, "produce orders here")
		from.must(t, step.remedy)
	}
	to.must(t, "mirror copy-back m")

	// The guide's second attempt.
	to.must(t, "mirror delete m", "mirror create m --failback"+strings.TrimPrefix(flags, " --rolling *"),
		"mirror status --wait", "mirror alter m --rolling *")
	to.secure.must(t, "produce orders again --client-config "+scramLogin(t, "shop"))
	for _, b := range []securedBroker{from, to} {
		b.ask(readOrders).want(t, cli.ExitOK, "first\nhere\nhere\nhere\nhere\nagain\n")
	}
}

func TestRepeatedFailoverRepeatsItsReport(t *testing.T) {
	t.Parallel()
	from, to := startRolling(t)
	from.destroy()
	first := to.ask("mirror failover m --yes")
	first.wantOutput(t, "could not confirm its ends")
	if again := to.ask("mirror failover m --yes"); !strings.HasSuffix(again.out, first.out) {
		t.Errorf("got %+v, want it to end with %s", again, first.out)
	}
}

func settleStalledGroup(o *operator) {
	from, to := startRolling(o.t)
	latest := []kgo.Opt{
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
	}
	old := from.newClient(o.t, latest...)
	to.await(o.t, "mirror status", "no committed offset in orders:0")
	old.Close()
	to.must(o.t, "produce orders second")
	moved := to.newClient(o.t, latest...)
	o.await(to)
	to.ask("mirror failover m --dry-run").wantOutput(o.t, "would wait.*no committed offset")
	to.ask("mirror failover m --dry-run --groups billing").wantOutput(o.t, "would wait.*no committed offset")
	o.run("mirror settle")
	eventually(o.t, "the second record is fetched", func() bool { return moved.BufferedFetchRecords() > 0 })
	to.wantBillingAt(o.t, 1)
}

func settleContestedOffsets(o *operator) {
	from, to := moveBilling(o.t)
	from.consumeAndStay(o.t, 1)()
	o.await(to)
	o.run("mirror settle m --use here")
	to.wantBillingAt(o.t, 3)
}

func copyBackVanishedOffsets(o *operator) {
	from, to := moveBilling(o.t)
	from.must(o.t, "group delete billing --yes")
	o.await(to)
	o.run("mirror copy-back", "PATTERN", "billing")
	from.wantBillingAt(o.t, 3)
}

func moveLateReader(o *operator) {
	from, to := startRolling(o.t)
	from.consumeAndStay(o.t, 1)()
	to.must(o.t, "produce orders second", "mirror failover m --planned", "produce orders third")
	from.consumeAndStay(o.t, 1)()
	o.await(to)
	to.consumeAndStay(o.t, 2)()
}
