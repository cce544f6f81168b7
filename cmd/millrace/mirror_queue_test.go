package main

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

const readLetters = "consume dlq.workers --from-beginning --until-end"

// wantOrderedQueue checks that the workers of addJobs get one job of each key, and that a rejected one gets a letter.
func (b *ownBroker) wantOrderedQueue(t *testing.T) {
	t.Helper()
	post := func(action, body string) *http.Response {
		url := "http://" + b.HTTP + "/t/jobs/" + action + "group=workers"
		response, err := http.Post(url, "text/plain", strings.NewReader(body))
		noError(t, err)
		t.Cleanup(func() { response.Body.Close() })
		return response
	}
	var values []string
	receipts := map[string]string{}
	eventually(t, "the last job is delivered", func() bool {
		for lines := json.NewDecoder(post("receive?max=10&wait=1s&lock=5m&format=text&", "").Body); ; {
			var job struct{ Value, Receipt string }
			err := lines.Decode(&job)
			if errors.Is(err, io.EOF) {
				return receipts["poison"] != ""
			}
			noError(t, err)
			if job.Receipt != "" {
				values, receipts[job.Value] = append(values, job.Value), job.Receipt
			}
		}
	})
	if want := []string{"first", "poison"}; !slices.Equal(values, want) {
		t.Errorf("got the jobs %q at once, want %q", values, want)
	}
	post("reject?", receipts["poison"])
	b.await(t, readLetters, "poison")
}

func (b *ownBroker) addJobs(t *testing.T) {
	t.Helper()
	b.must(t, "queue create workers jobs --ordered -p 1", "produce jobs --key ann first second",
		"produce jobs --key eve poison")
}

func TestQueueFailsOverWithItsConfigsAndDeadLetters(t *testing.T) {
	t.Parallel()
	for _, failover := range []string{
		"--planned", "--planned --topics jobs", "--planned --groups workers", "--topics jobs",
	} {
		t.Run(failover, func(t *testing.T) {
			t.Parallel()
			from, to := startBroker(t, "--override=group.share.delivery.count.limit=9"), startBroker(t)
			from.addJobs(t)
			from.must(t, "queue create others unrelated -p 1")
			to.must(t, "mirror create m --topics jobs --source "+from.Listen, "mirror status --wait")
			if !strings.Contains(failover, "--planned") {
				to.await(t, "group describe workers", "jobs")
				from.destroy()
			}
			to.must(t, "mirror failover m --yes "+failover)
			to.ask("config describe group workers").wantOutput(t, `(?s)limit +9.*level +read_committed`)
			to.ask("topic describe dlq.others").wantError(t, cli.ExitNotFound)
			to.wantOrderedQueue(t)
		})
	}
}

func TestQueueFailsBackAndFollowsItsSourceUntilItMoves(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.addJobs(t)
	from.must(t, "topic create plain")
	to.must(t, "mirror create m --topics jobs,plain --source "+from.Listen, "mirror status --wait",
		"mirror failover m --planned --topics plain")
	from.must(t, "config alter group workers --set millrace.share.backoff.ms=1234")
	to.must(t, "mirror failover m --planned")
	to.ask("config describe group workers").wantOutput(t, `backoff.ms +1234`)
	to.must(t, "config alter group workers --set millrace.share.backoff.ms=4321")
	from.must(t, "mirror create back --failback --topics jobs --source "+to.Listen, "mirror failover back --planned")
	from.ask("config describe group workers").wantOutput(t, `backoff.ms +4321`)
	from.wantOrderedQueue(t)
}

func TestFailoverIsRefusedIfAQueueLosesSomething(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ source, mirror, want string }{
		"configs":      {"topic list", "--skip-settings", "millrace.share.order=key"},
		"dead letters": {"topic list", "--exclude dlq.*", "cannot write to its dead letter topic dlq.workers"},
		"shared dead letters": {
			"queue create others mail -c errors.deadletterqueue.topic.name=dlq.workers", "--topics jobs,plain",
			`share group "others" stays at the source`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, to := startBroker(t), startBroker(t)
			from.addJobs(t)
			from.must(t, "topic create plain", c.source)
			to.must(t, "mirror create m "+c.mirror+" --source "+from.Listen, "mirror status --wait")
			to.ask("mirror failover m --dry-run").wantOutput(t, "incomplete: .*"+c.want)
			to.ask("mirror failover m --planned --yes").wantError(t, cli.ExitRefused, c.want, "--accept-loss")
			from.must(t, "produce jobs unfenced")
			to.must(t, "mirror failover m --planned --topics plain")
			to.ask("mirror failover m --planned --accept-loss").wantOutput(t, "incomplete: .*"+c.want)
		})
	}
}

func TestAdviceForAMissingDeadLetterTopicWorks(t *testing.T) {
	t.Parallel()
	for _, before := range []string{"topic list", "topic create dlq.workers"} {
		from, to := startBroker(t), startBroker(t)
		from.addJobs(t)
		to.must(t, before, "mirror create m --exclude dlq.* --source "+from.Listen, "mirror status --wait")
		refused := to.ask("mirror failover m --planned")
		refused.wantError(t, cli.ExitRefused, "`millrace ")
		_, advice, _ := strings.Cut(refused.err, "`millrace ")
		advice, _, _ = strings.Cut(advice, "`")
		to.must(t, advice, "mirror failover m --planned")
	}
}

// startReadOnlySource returns a source whose mirror lacks ALL, and the flags of that mirror.
func startReadOnlySource(t *testing.T) (from securedBroker, flags string) {
	t.Helper()
	from, flags = startSecuredSource(t)
	from.must(t, "acl allow mirror describe group:*")
	return from, strings.TrimPrefix(flags, " --rolling *")
}

func TestUnknownGroupConfigsRefuseOnlyAPlannedFailover(t *testing.T) {
	t.Parallel()
	from, flags := startReadOnlySource(t)
	from.addJobs(t)
	to, afterDisaster := startBroker(t), startBroker(t)
	for _, b := range []*ownBroker{to, afterDisaster} {
		b.must(t, "mirror create m"+flags, "mirror status --wait")
	}
	const needs = "DESCRIBE_CONFIGS on the group"
	to.ask("mirror failover m --planned").wantError(t, cli.ExitRefused, needs)
	afterDisaster.ask("mirror failover m --yes").wantOutput(t, "incomplete: .*"+needs)
	from.must(t, "acl allow mirror describe-configs group:*")
	to.await(t, "config describe group workers", "order +key")
	to.ask("mirror failover m --dry-run").wantOutput(t, "dlq.workers +mirroring")
	if got := to.ask("mirror failover m --dry-run").out; strings.Contains(got, "--accept-loss") {
		t.Errorf("with the permission: got %s, want no refusal", got)
	}
}

func TestMirrorIgnoresTheHoldAndCopiesThatItsSourceIgnores(t *testing.T) {
	t.Parallel()
	from, flags := startReadOnlySource(t)
	shop, guest := " --client-config "+scramLogin(t, "shop"), " --client-config "+scramLogin(t, "guest")
	from.must(t, "topic create own secret -p 1", "topic create dlq.workers -c errors.deadletterqueue.group.enable=true",
		"acl allow mirror describe-configs group:*", "acl allow shop all group:*", "acl allow shop all own",
		"acl allow shop write dlq.workers", "acl allow guest consume secret --group *",
		"produce own a", "produce secret a b")
	const configs = " --set millrace.share.retention.hold.bytes=1GB --set share.auto.offset.reset=earliest" +
		" --set errors.deadletterqueue.topic.name=dlq.workers --set errors.deadletterqueue.copy.record.enable=true"
	from.secure.must(t, "config alter group workers"+configs+shop, "config alter group idle"+configs+shop,
		"consume own --share-group workers -n 1"+shop,
		"consume secret --share-group workers -n 1"+guest, "consume secret --share-group idle -n 1"+guest)
	secured, open := startWithUsers(t), startBroker(t)
	for _, b := range []*ownBroker{secured.ownBroker, open} {
		b.must(t, "mirror create m"+flags, "mirror status --wait")
		b.await(t, "group describe workers", "(?s)own.*secret")
		b.must(t, "mirror failover m --yes", "produce own b", "produce secret c",
			"consume own --share-group workers -n 1")
	}
	secured.secure.must(t, "consume secret --share-group workers -n 1"+guest)
	secured.await(t, "cluster health", "hold of share group workers.*secret")
	secured.await(t, "cluster health", "share group workers get no copies.*secret")
	if got := secured.ask("cluster health").out; strings.Contains(got, "topic own") {
		t.Errorf("got %s, want no warning for the topic in which the source permits both", got)
	}
	got := open.ask("config describe group idle").out
	if strings.Contains(got, "hold") || strings.Contains(got, "copy.record") {
		t.Errorf("without an authorizer: got %s, want neither the hold nor the copies", got)
	}
}

func TestMirrorCopiesAndNamesADenialOfAllWrites(t *testing.T) {
	t.Parallel()
	from, flags := startReadOnlySource(t)
	from.must(t, "acl deny * write orders", "acl deny * write elsewhere", "acl allow mirror alter cluster")
	to := startWithUsers(t)
	to.must(t, "mirror create m --topics orders"+flags, "mirror status --wait")
	const removal = `millrace acl remove '\*' write topic:orders --deny --host '\*'`
	to.ask("mirror status").wantOutput(t, removal)
	to.ask("mirror failover m --planned").wantOutput(t, removal)
	if got := to.ask("acl list").out; strings.Contains(got, "elsewhere") {
		t.Errorf("got %s, want no ACL of a topic that is not mirrored", got)
	}
	produce := "produce orders a --client-config " + scramLogin(t, "shop")
	to.secure.ask(produce).wantError(t, cli.ExitRefused)
	to.must(t, "acl remove * write topic:orders --deny --host * --yes")
	to.secure.must(t, produce)
}

func TestRestoredQueueHasItsConfigsOrIsRefused(t *testing.T) {
	t.Parallel()
	bucket := t.TempDir()
	b := startTiered(t, bucket)
	b.addJobs(t)
	b.must(t, "backup", "topic delete jobs --yes", "recover bucket --topic jobs")
	whole, single := startDrill(t, bucket), startDrill(t, bucket)
	whole.must(t, "recover bucket --read-only")
	whole.wantOrderedQueue(t)
	single.ask("recover bucket --topic jobs").wantError(t, cli.ExitRefused, `share group "workers"`, "--accept-loss")
	single.must(t, "recover bucket --topic jobs --as copy", "recover bucket --topic jobs --accept-loss")
}
