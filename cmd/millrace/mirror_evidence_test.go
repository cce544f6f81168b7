package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

func TestOwnRetentionDoesNotGuessADeletedMarker(t *testing.T) {
	t.Parallel()
	for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		t.Run(fmt.Sprint("commit=", commit), func(t *testing.T) {
			t.Parallel()
			data := "--data=" + t.TempDir()
			from, to := startBroker(t), startBroker(t, data)
			from.must(t, "topic create orders")
			producer := openTransaction(t, from.Listen, "t", "orders")
			to.must(t, "mirror create m --retention forever --source "+from.Listen)
			to.await(t, "mirror status", "orders +mirroring +0")
			to.destroy()
			noError(t, producer.EndTransaction(t.Context(), commit))
			noError(t, producer.BeginTransaction())
			noError(t, producer.ProduceSync(t.Context(), &kgo.Record{Value: []byte("next")}).FirstErr())
			noError(t, producer.EndTransaction(t.Context(), !commit))
			from.must(t, "topic delete-records orders --before 2 --yes")
			to = startBroker(t, data)
			to.await(t, "mirror status", "orders +(mirroring +0|paused.*transaction)")
			to.ask("mirror status").wantOutput(t, "how the transaction at offset 0 has ended")
			to.must(t, "mirror resume m")
			to.await(t, "mirror status", "orders +mirroring +0")
			to.ask(readOrders).want(t, cli.ExitOK, "next\n")
			to.ask("mirror lost").wantOutput(t, `orders +0 +0 +0 +_lost`)
		})
	}
}

func TestFailoverReportsWhatItsOwnRetentionHasDeleted(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders", "produce orders first second", "consume orders -g app --from-beginning -n 1")
	to.must(t, "mirror create m --retention 1s --source "+from.Listen, "mirror status --wait")
	to.await(t, "mirror status --json", `"startOffset": ?2`)
	for _, flags := range []string{"--dry-run", "--planned --groups app", "--planned"} {
		to.ask("mirror failover m "+flags).wantOutput(t, "incomplete: orders:0: offsets 0 to 1 were deleted here")
	}
}

func TestOwnRetentionReportsRecordsThatWereNeverCopied(t *testing.T) {
	t.Parallel()
	data := "--data=" + t.TempDir()
	from, to := startBroker(t), startBroker(t, data)
	from.must(t, "topic create orders", "produce orders first")
	to.must(t, "mirror create m --retention forever --source "+from.Listen)
	to.await(t, "mirror status", "orders +mirroring +0")
	to.destroy()
	from.must(t, "produce orders a b", "produce orders last", "topic delete-records orders --before 3 --yes")
	to = startBroker(t, data)
	to.await(t, "mirror status", "orders +mirroring +0")
	for _, line := range []string{"mirror status", "mirror failover m --planned"} {
		to.ask(line).wantOutput(t, "orders:0: the source has deleted 2 offsets before they were copied")
	}
	to.ask(readOrders).want(t, cli.ExitOK, "first\nlast\n")
}

func TestMovedGroupsSurviveTheirDeletionAtTheSource(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders other", "produce orders first second", "produce other first second")
	for _, id := range []string{"moved", "committed", "excluded"} {
		from.must(t, "group reset-offsets "+id+" --topic orders --topic other --to-offset 1 --execute")
	}
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --planned --groups moved",
		"consume other -g committed -n 1", "mirror alter m --exclude-groups excluded")
	from.must(t, "group delete moved committed --yes")
	to.ask("mirror failover m --planned").wantOutput(t, `group "excluded" is left out`)
	for _, id := range []string{"moved", "committed"} {
		to.ask("consume orders --from-beginning -n 1 -g "+id).wantOutput(t, "^second")
	}
}

func TestTruncatedSourceRemovesNoAccess(t *testing.T) {
	t.Parallel()
	data, older, config := t.TempDir(), t.TempDir(), "--config="+writeProperties(t, withAuthorizer)
	from, to := startBroker(t, config, "--data="+data), startBroker(t, config)
	from.must(t, "topic create orders", "produce orders kept")
	from.destroy()
	noError(t, os.CopyFS(older, os.DirFS(data)))
	from = startBroker(t, config, "--data="+data)
	from.must(t, "produce orders lost", "user add bob", "acl allow bob read orders")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	from = startBroker(t, config, "--data="+older)
	to.must(t, "mirror alter m --source "+from.Listen)
	to.await(t, "mirror status", `(?s)ACLs that the source lacks are kept.*user "bob" is kept.*paused`)
	to.ask("acl list").wantOutput(t, "bob")
	to.ask("user list").wantOutput(t, "bob")
	to.must(t, "mirror resume m")
	to.await(t, "acl list", "no ACLs")
}

func TestLateWritesToNewPartitionsAndTopics(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders", "produce orders first")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes")
	from.must(t, "produce orders late")
	to.must(t, "mirror fetch-late m")
	from.must(t, "topic alter orders -p 2", "produce orders:1 later", "topic create fresh")
	to.ask("mirror verify m").wantError(t, 1, "differ")
	to.must(t, "mirror fetch-late m", "mirror verify m", "topic alter orders -p 2", "mirror restore m")
	to.ask(readOrders+" --partition 1").want(t, cli.ExitOK, "later\n")
	to.await(t, "mirror status", "topic fresh exists only at the source")
}

func TestRepeatedCopyBackSkipsNoLateWrite(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders", "produce orders first")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --planned",
		"produce orders second third", "consume orders -g app --from-beginning -n 2")
	to.ask("mirror copy-back m").wantError(t, cli.ExitRefused, "the source is fenced")
	// This is the state of a run that was interrupted after its fence.
	source, err := admin.NewClient(from.newClient(t), hang).Admin.BrokerMetadata(t.Context())
	noError(t, err)
	fence := &adminapi.MirrorFenceRequest{Topics: []string{"orders"}, Cluster: source.Cluster}
	_, err = admin.Call(t.Context(), admin.NewClient(to.newClient(t), hang), 1, adminapi.CallMirrorFence, fence)
	noError(t, err)
	from.must(t, "mirror unfence", "produce orders late")
	to.ask("mirror copy-back m").wantError(t, 1, "orders:0", "repeat")
	from.ask("consume orders -g app -n 3").wantOutput(t, "^late\nsecond\nthird\n")
}

// startWithUser starts a broker with an authorizer. The user bob reaches it at an address, with a file of client properties.
func startWithUser(t *testing.T, args ...string) (b *ownBroker, address, login string) {
	t.Helper()
	at := securePorts(t, "127.0.0.1", 2)
	config := writeProperties(t, withAuthorizer+"sasl.enabled.mechanisms=SCRAM-SHA-256\nlisteners=PLAINTEXT://"+at[0]+",SASL_PLAINTEXT://"+at[1])
	b = &ownBroker{Listen: at[0]}
	startProcess(t, nil, append([]string{"start", "--http=", "--data", t.TempDir(), "--config", config}, args...)...)
	b.await(t, "topic list", "no topics")
	b.must(t, "user add bob --password-file "+writeProperties(t, "secret"))
	return b, at[1], writeProperties(t, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.username=bob\nsasl.password=secret\n")
}

func TestExportOfCredentialsNeedsAllAndIsAudited(t *testing.T) {
	t.Parallel()
	audit := filepath.Join(t.TempDir(), "audit")
	from, address, login := startWithUser(t, "--audit", audit)
	to := startBroker(t)
	from.must(t, "acl allow bob alter cluster")
	to.must(t, "mirror create m --source "+address+" --source-config "+login, "mirror status --wait")
	to.ask("mirror status").wantOutput(t, "needs ALL on the source cluster")
	from.must(t, "acl allow bob all cluster")
	to.await(t, "user list", "bob")
	from.must(t, "acl allow later read orders")
	to.await(t, "mirror owners m", "later") // a round without a change of the settings
	from.must(t, "user add carol")
	to.await(t, "user list", "carol")
	var text []byte
	eventually(t, "the export of two users is audited", func() bool {
		text, _ = os.ReadFile(audit)
		return strings.Contains(string(text), "credentials of 2 users")
	})
	if got := strings.Count(string(text), "credentials of 1 users"); got != 1 {
		t.Errorf("got %d exports of unchanged settings, want 1:\n%s", got, text)
	}
}

func TestMirrorCheckWithoutAlterSaysWhatItSkips(t *testing.T) {
	t.Parallel()
	from := startBroker(t, "--config="+writeProperties(t, withAuthorizer))
	to, address, login := startWithUser(t)
	from.must(t, "topic create orders", "acl allow shop read orders")
	check := "mirror check --source " + from.Listen
	r := (&ownBroker{Listen: address}).ask(check + " --client-config " + login)
	r.wantError(t, cli.ExitInconclusive, "needs ALTER")
	if want := "unknown whether the migration can finish"; !strings.Contains(r.out, want) {
		t.Errorf("got %+v, want %q", r, want)
	}
	to.ask(check+" --principals shop").wantOutput(t, "select none of the source's ACLs")
}
