package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
)

// ask runs a command against the broker.
func (b *ownBroker) ask(line string) result {
	return millrace("", append(strings.Fields(line), "--brokers", b.Listen)...)
}

// must runs commands that have to succeed.
func (b *ownBroker) must(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if r := b.ask(line); r.code != cli.ExitOK {
			t.Fatalf("%s: got %+v, want success", line, r)
		}
	}
}

// await repeats a command until its output or its error matches a pattern.
func (b *ownBroker) await(t *testing.T, line, pattern string) {
	t.Helper()
	var r result
	defer func() {
		if t.Failed() {
			t.Logf("the last result of %s: %+v", line, r)
		}
	}()
	eventually(t, line+" prints "+pattern, func() bool {
		time.Sleep(40 * time.Millisecond)
		r = b.ask(line)
		return regexp.MustCompile(pattern).MatchString(r.out + r.err)
	})
}

func startTiered(t *testing.T, bucket string, args ...string) *ownBroker {
	return startBroker(t, append(args, "--override=remote.storage.url=file://"+bucket, "--override=remote.log.manager.task.interval.ms=20", "--override=remote.upload.max.wait.ms=1")...)
}

// parts returns the files of a bucket's tiered records.
func parts(bucket string) []string {
	names, _ := filepath.Glob(bucket + "/topics/*/0/*")
	return names
}

const readOrders = "consume orders --from-beginning --until-end"

func TestTieredTopic(t *testing.T) {
	t.Parallel()
	bucket := t.TempDir()
	b := startTiered(t, bucket)
	b.ask("topic create table -c remote.storage.enable=true -c cleanup.policy=compact").wantError(t, cli.ExitRefused, "cleanup.policy=delete")
	b.must(t, "remote test", "topic create orders -c remote.storage.enable=true", "produce orders first")
	b.await(t, "remote explain orders", "everything is uploaded")

	if err := os.Truncate(parts(bucket)[0], 20); err != nil {
		t.Fatal(err)
	}
	b.await(t, "remote check --read", "unreadable")
	b.ask("remote check --read --repair").wantOutput(t, "uploaded again")
	b.must(t, "config alter topic orders --set local.retention.ms=1")
	b.await(t, "remote status --json", `"localBytes": ?0`)
	b.ask(readOrders).want(t, cli.ExitOK, "first\n")
	b.must(t, "config alter group workers --set share.auto.offset.reset=earliest")
	b.ask("consume orders --share-group workers --count 1").wantOutput(t, "first")
	startTiered(t, bucket).await(t, "remote status", "the bucket belongs to cluster")

	b.ask("config alter topic orders --set remote.storage.enable=false").wantError(t, cli.ExitRefused, "remote.log.delete.on.disable")
	b.must(t, "config alter topic orders --set remote.storage.enable=false --set remote.log.delete.on.disable=true")
	eventually(t, "the objects are deleted", func() bool { return len(parts(bucket)) == 0 })
	b.must(t, "produce orders second")
	b.ask(readOrders).want(t, cli.ExitOK, "second\n")
}

func TestRemoteStorageOff(t *testing.T) {
	for _, line := range []string{"backup", "remote test", "remote check"} {
		(&ownBroker{Listen: testBroker(t)}).ask(line).wantError(t, cli.ExitRefused, "remote.storage.url=")
	}
}

const withAuthorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS;User:alice\n"

func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	bucket, data, key := t.TempDir(), filepath.Join(t.TempDir(), "restored"), strings.Repeat("5a", 32)
	b, keyFile := startTiered(t, bucket, "--config", writeProperties(t, withAuthorizer)), writeProperties(t, key)
	asAlice := " --client-config " + writeProperties(t, "basic.auth.user.info=alice:"+key) + " --registry http://"
	b.must(t, "topic create orders -c max.message.bytes=54321", "topic create tiered -c remote.storage.enable=true", "produce orders first", "produce orders second",
		"group reset-offsets billing --topic orders --to-offset 1 --execute", "user add alice --password-file "+keyFile, "acl allow alice consume orders --group billing",
		"schema register orders-value --type avro "+writeProperties(t, `"string"`)+asAlice+b.HTTP)
	b.ask("backup").wantError(t, cli.ExitRefused, "--key-file")
	b.must(t, "backup --key-file "+keyFile, "produce orders lost", "produce tiered uploaded")
	b.await(t, "remote explain tiered", "everything is uploaded")
	b.ask("recover bucket --yes --key-file "+keyFile).wantError(t, cli.ExitRefused, "needs an empty cluster")

	restore := []string{"recover", "bucket", "file://" + bucket, "--data", data, "--yes", "--key-file"}
	millrace("", append(restore, writeProperties(t, key+"0"))...).wantError(t, cli.ExitRefused, "key")
	millrace("", append(restore, savedByPowerShell(t, key+"\n"))...).wantOutput(t, "orders .*what was written after")
	b.await(t, "remote status", "the bucket belongs to cluster")
	restored := startTiered(t, bucket, "--data", data, "--config", writeProperties(t, withAuthorizer))
	for line, want := range map[string]string{
		readOrders: "^first\nsecond\n$", "consume tiered --from-beginning --until-end": "^uploaded\n$", "group describe billing": `orders +0 +1 +2`, "topic describe orders": "54321",
		"user list": "alice", "acl list": "alice", "schema list" + asAlice + restored.HTTP: "orders-value",
	} {
		restored.await(t, line, want)
	}
}
