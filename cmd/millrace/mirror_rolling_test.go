package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/clientconfig"
	"millrace/internal/system/ctxtime"
	"millrace/partition/batch"
)

// startRolling returns a source with the topic orders, and its rolling mirror m.
func startRolling(t *testing.T) (from, to *ownBroker) {
	t.Helper()
	from, to = startBroker(t), startBroker(t)
	from.must(t, "topic create orders", "produce orders first")
	to.must(t, "mirror create m --rolling orders --source "+from.Listen, "mirror status --wait")
	return from, to
}

func (b *ownBroker) newClient(t *testing.T, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Listen))...)
	noError(t, err)
	t.Cleanup(c.Close)
	return c
}

// joinBilling starts a member that does not wait for records.
func (b *ownBroker) joinBilling(t *testing.T, name string) *kgo.Client {
	t.Helper()
	return b.newClient(t, kgo.ClientID(name), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
}

// produceSequence writes one record to orders as an idempotent producer, whatever the cluster.
func (b *ownBroker) produceSequence(t *testing.T, sequence int32, value string) {
	t.Helper()
	header := batch.Header{LeaderEpoch: -1, ProducerID: 1 << 40, BaseSequence: sequence}
	records, err := batch.Encode(nil, header, []batch.Record{{Timestamp: sequenceTime, Value: []byte(value)}}, nil)
	noError(t, err)
	c := b.newClient(t)
	topics, err := kadm.NewClient(c).ListTopics(t.Context(), "orders")
	noError(t, err)
	q := &kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{{
		Topic: "orders", TopicID: topics["orders"].ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}},
	}}}
	a, err := q.RequestWith(t.Context(), c.SeedBrokers()[0])
	noError(t, err)
	noError(t, kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode))
}

var sequenceTime = time.Now().UnixMilli()

func TestRollingMirrorRefusals(t *testing.T) {
	t.Parallel()
	from, to := startRolling(t)
	to.ask("mirror alter m --rate 1MB").wantError(t, cli.ExitRefused, "--rate")
	to.ask("mirror alter m --rolling (").wantError(t, cli.ExitUsage, "--rolling")
	from.ask("mirror create b --failback --rolling * --source "+to.Listen).wantError(t, cli.ExitRefused, "--failback")
	for b, want := range map[*ownBroker]error{from: nil, to: kerr.PolicyViolation} {
		c := b.newClient(t, kgo.TransactionalID("shop"))
		noError(t, c.BeginTransaction())
		if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); !errors.Is(err, want) {
			t.Errorf("a transactional write: got %v, want %v", err, want)
		}
	}
	to.await(t, "mirror status", "orders is still written directly")
	from.newClient(t, kgo.ClientID("old-worker"), kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"))
	to.await(t, "mirror status", `(?s)workers is at the source: a share group cannot.*old-worker`)
	to.newClient(t, kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"))
	to.await(t, "mirror status", "workers is refused")
	startBroker(t).ask("mirror check --source "+from.Listen).
		wantOutput(t, `transactions write these topics.*\s+orders\s+rolling: a share group.*\s+workers`)
}

func TestRollingMirrorLeavesNewTopicsToItsSource(t *testing.T) {
	t.Parallel()
	from, to := startRolling(t)
	to.must(t, "mirror alter m --rolling orders*")
	for name, want := range map[string]error{"orders-new": kerr.UnknownTopicOrPartition, "local": nil} {
		q := &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
		a, err := q.RequestWith(t.Context(), to.newClient(t))
		noError(t, err)
		if got := kerr.ErrorForCode(a.Topics[0].ErrorCode); !errors.Is(got, want) {
			t.Errorf("the automatic creation of %s: got %v, want %v", name, got, want)
		}
	}
	from.must(t, "topic create orders-new local")
	to.await(t, "mirror status", "(?s)orders-new +mirroring.*topic local: it is unknown")
	to.must(t, "produce orders-new forwarded")
	from.ask("consume orders-new --from-beginning --until-end").want(t, cli.ExitOK, "forwarded\n")
}

func TestRollingMirrorHoldsAGroupAgainAfterItsReturn(t *testing.T) {
	t.Parallel()
	from, to := startRolling(t)
	to.consumeAndStay(t, 1)() // the source does not know the group
	old := from.joinBilling(t, "old")
	from.await(t, "group describe billing", "old")
	to.joinBilling(t, "new")
	to.await(t, "mirror status", `billing is waiting.*\s+member.*client old`)
	to.ask("mirror alter m --rolling=").wantError(t, cli.ExitRefused, "would run on both sides")
	to.ask("mirror alter m --groups other").wantError(t, cli.ExitRefused, "would run on both sides")
	// It has no offsets there.
	to.ask("mirror failover m --dry-run").wantOutput(t, `group "billing" is still active`)
	old.Close()
	to.await(t, "mirror status", "nothing is left to move")
	to.must(t, "produce orders second", "mirror alter m --rolling=")
	to.ask("produce orders refused").wantError(t, cli.ExitRefused)
	from.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\n")
}

func TestRollingMirrorReleasesNoGroupWithoutItsSource(t *testing.T) {
	t.Parallel()
	from, to := startRolling(t)
	to.must(t, "produce orders second", "topic create local", "produce local own")
	from.destroy()
	held := to.joinBilling(t, "new")
	to.await(t, "mirror status", "billing is waiting: cannot reach the source")
	to.ask("consume local -g other --from-beginning -n 1").wantOutput(t, "^own")
	eventually(t, "franz-go has a placeholder", func() bool {
		member, _ := held.GroupMetadata()
		return member == "held-by-mirror"
	})
	to.must(t, "mirror failover m --yes")
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	for read := 0; read < 2; {
		fetches := held.PollFetches(ctx)
		noError(t, fetches.Err())
		read += fetches.NumRecords()
	}
}

func TestMirrorDoesNotCallACommittingConsumerStopped(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders", "bench produce --topic orders --records 10000")
	manual := kadm.NewClient(from.newClient(t))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for at := int64(0); ctxtime.Sleep(ctx, 200*time.Millisecond) == nil; at++ {
			offsets := kadm.Offsets{"orders": {0: {Topic: "orders", At: at, LeaderEpoch: -1}}}
			_ = manual.CommitAllOffsets(ctx, "billing", offsets) // the next one follows
		}
	}()
	from.await(t, "group list", "billing")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	to.ask("mirror failover m --dry-run --groups billing").wantOutput(t, `(?s)billing +consumer +active.*still commits`)
	stop()
	to.ask("mirror failover m --planned --groups billing").wantOutput(t, `billing +consumer +stopped`)
	to.must(t, "mirror alter m --rolling orders")
	from.must(t, "group reset-offsets billing --topic orders --to-earliest --execute")
	to.await(t, "mirror status", "billing is at the source.*silent for only")
}

func TestRollingMirrorDoesNotRepeatStrays(t *testing.T) {
	t.Parallel()
	from, to := startRolling(t)
	to.must(t, "mirror failover m --yes")
	from.produceSequence(t, 0, "stray")
	to.await(t, "mirror status", "orders +failed over +1 ")
	to.produceSequence(t, 0, "stray")
	to.await(t, "mirror status", "orders +failed over +0 ")

	// Only the sequence tells the last two records apart.
	from.must(t, "produce orders late")
	from.produceSequence(t, 1, "equal")
	from.produceSequence(t, 2, "equal")
	to.produceSequence(t, 1, "equal")
	to.must(t, "mirror fetch-late m", "mirror restore m", "produce orders last", "mirror copy-back m")
	to.ask(readOrders).want(t, cli.ExitOK, "first\nstray\nequal\nlate\nequal\nlast\n")
	from.ask(readOrders).want(t, cli.ExitOK, "first\nstray\nlate\nequal\nequal\nlast\n")
}

// securedBroker has a plaintext listener for its super user, and one with SASL for the users mirror, shop and guest.
type securedBroker struct {
	*ownBroker
	secure *ownBroker
}

func startWithUsers(t *testing.T) securedBroker {
	t.Helper()
	at := securePorts(t, "127.0.0.1", 2)
	config := "sasl.enabled.mechanisms=SCRAM-SHA-256\nlisteners=PLAINTEXT://" + at[0] + ",SASL_PLAINTEXT://" + at[1]
	file := writeProperties(t, withAuthorizer+config)
	startProcess(t, nil, "start", "--http=", "--data", t.TempDir(), "--config", file)
	b := securedBroker{&ownBroker{Listen: at[0]}, &ownBroker{Listen: at[1]}}
	b.await(t, "topic list", "no topics")
	for _, user := range []string{"mirror", "shop", "guest"} {
		b.must(t, "user add "+user+" --password-file "+writeProperties(t, "secret"))
	}
	return b
}

func scramLogin(t *testing.T, user string) string {
	const mechanism = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"
	return writeProperties(t, mechanism+"sasl.password=secret\nsasl.username="+user)
}

// startSecuredSource returns a source that the mirror may read but not write, and the flags of that mirror.
func startSecuredSource(t *testing.T) (from securedBroker, flags string) {
	t.Helper()
	from = startWithUsers(t)
	from.must(t, "topic create orders", "acl allow mirror read *", "acl allow mirror describe-configs *",
		"acl allow mirror describe cluster", "acl allow shop write orders", "acl allow guest describe orders")
	return from, " --rolling * --source " + from.secure.Listen + " --source-config " + scramLogin(t, "mirror")
}

func TestRollingMirrorChecksAccess(t *testing.T) {
	t.Parallel()
	from, flags := startSecuredSource(t)
	startBroker(t).ask("mirror create m"+flags).wantError(t, cli.ExitRefused, "an open cluster never forwards")
	to := startWithUsers(t)
	if r := to.ask("mirror check" + flags); r.code == cli.ExitOK || !strings.Contains(r.out, "needs WRITE") {
		t.Errorf("a check without WRITE: got %+v, want a failure that names it", r)
	}
	from.must(t, "acl allow mirror write orders")
	to.must(t, "acl allow intern write orders")
	to.ask("mirror check"+flags).wantOutput(t, `super users.*\s+User:ANONYMOUS, User:alice\s.*gain.*\s+User:intern\n`)
	to.must(t, "mirror create m"+flags, "mirror status --wait")
	to.ask("produce orders anonymous").wantError(t, cli.ExitRefused)
	to.secure.ask("produce orders denied --client-config "+scramLogin(t, "guest")).wantError(t, cli.ExitRefused)
	to.secure.must(t, "produce orders allowed --client-config "+scramLogin(t, "shop"))
	// The mirror may not fence its source. The attempt is voided, and forwarding resumes.
	if r := to.ask("mirror failover m --planned --fence"); !strings.Contains(r.err, "cannot be fenced") {
		t.Errorf("a cutover without ALTER at the source: got %+v, want a refusal", r)
	}
	to.secure.must(t, "produce orders again --client-config "+scramLogin(t, "shop"))
	from.ask(readOrders).want(t, cli.ExitOK, "allowed\nagain\n")
}

func grantWriteAtSource(o *operator) {
	from, flags := startSecuredSource(o.t)
	to := startWithUsers(o.t)
	to.must(o.t, "mirror create m"+flags, "mirror status --wait")
	login, err := clientconfig.Load(scramLogin(o.t, "shop"))
	noError(o.t, err)
	to.secure.newClient(o.t, login.Options(hang)...).Produce(o.t.Context(), &kgo.Record{Topic: "orders"}, nil)
	o.await(to.ownBroker)
	to.await(o.t, o.advised("mirror status"), "forwarding fails.*needs WRITE")
	from.must(o.t, "acl allow mirror write orders")
}

func excludeSplitGroup(o *operator) {
	from, to := startBroker(o.t), startBroker(o.t)
	from.must(o.t, "topic create orders")
	to.must(o.t, "mirror create m --source "+from.Listen, "mirror status --wait")
	from.joinBilling(o.t, "old")
	to.joinBilling(o.t, "new")
	o.await(to)
	o.run("mirror alter", "PATTERN", "billing")
}
