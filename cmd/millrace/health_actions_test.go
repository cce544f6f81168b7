package main

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/health"
	"millrace/internal/api/health/healthtest"
	"millrace/internal/client/admin"
)

var actionCases = map[*health.Kind]func(*operator){
	health.BrokerDemoted:       undoDemotion,
	health.LeaderSkew:          spreadLeaders,
	health.SingleReplica:       addReplicas,
	health.Majority:            awaitThirdReplica,
	health.ReassignmentStalled: cancelStalledReassignment,
	health.RecordLimit:         raiseRecordLimit,
	health.MinISR:              lowerMinISR,
	health.UpgradeUnfinished:   finishUpgrade,
	health.CertificateExpiring: renewCertificate,
	health.LongTransaction:     abortLongTransaction,
	health.RecordsCorrupt:      discardCorruptRecords,
	health.RemoteStorage:       claimBucket,
	health.RemoteUnreadable:    restoreOrDiscardObject,
	health.PruningHeld:         endPruningHold,
	health.BackupOverdue:       makeOverdueBackup,
	health.BackupDamaged:       replaceDamagedBackup,
	health.RetentionPaused:     resumeRetention,
	health.CopySetAside:        restoreAndDiscardCopy,
	health.MirrorPaused:        resumeAndFailOver,
	health.MirrorLateWrites:    fetchLateWrites,
	health.MirrorLostRecords:   restoreAndDeleteLostRecords,
	health.MirrorUnwatched:     deleteUnwatchedMirror,
	health.MirrorGroupSplit:    excludeSplitGroup,
	health.MirrorForwarding:    grantWriteAtSource,
	health.TablePaused:         rebuildPausedTable,
	health.ApplyFailed:         applyCorrectedFile,
	health.UnknownPartitions:   moveUnknownPartition,
	health.TableGap:            acceptTableGap,

	health.MirrorForwardingSlow:   grantWriteAtSource,
	health.MirrorGroupStalled:     settleStalledGroup,
	health.MirrorOffsetsContested: settleContestedOffsets,
	health.MirrorOffsetsVanished:  copyBackVanishedOffsets,
	health.MirrorLateReaders:      moveLateReader,
	health.UndeclaredCredential:   deleteUndeclaredUser,
}

// TestActions runs the command lines that `cluster health` and `broker can-stop` advise.
func TestActions(t *testing.T) {
	t.Parallel()
	healthtest.Run(t, healthtest.CommandLine, actionCases, func(t *testing.T, k *health.Kind, run func(*operator)) {
		t.Parallel()
		o := &operator{t: t, kind: k}
		run(o)
		if o.seen.Kind != k.Name {
			t.Fatalf("the case has not waited for %s", k.Name)
		}
		o.awaitEnd()
	})
}

// operator watches a cluster for one kind of problem. Blockers are those of broker 1.
type operator struct {
	t      *testing.T
	kind   *health.Kind
	broker *ownBroker
	seen   admin.Finding
}

func (o *operator) command() string {
	if o.kind.Severity == health.Blocker {
		return "broker can-stop 1"
	}
	return "cluster health"
}

// check returns the first problem of the kind. responded is false if the command has printed no report.
func (o *operator) check() (found *admin.Finding, responded bool) {
	time.Sleep(100 * time.Millisecond)
	var report struct{ Findings, Blockers []admin.Finding }
	r := o.broker.ask(o.command() + " --json")
	if json.Unmarshal([]byte(r.out), &report) != nil {
		return nil, false
	}
	all := slices.Concat(report.Findings, report.Blockers)
	passes := !slices.ContainsFunc(all, func(f admin.Finding) bool { return f.Severity != health.Warning })
	if passes != (r.code == cli.ExitOK) {
		o.t.Fatalf("got %+v, want exit code 0 exactly if there are only warnings", r)
	}
	if i := slices.IndexFunc(all, func(f admin.Finding) bool { return f.Kind == o.kind.Name }); i >= 0 {
		return &all[i], true
	}
	return nil, true
}

// await waits until a broker reports the problem, also in text.
func (o *operator) await(b *ownBroker) {
	o.t.Helper()
	o.broker = b
	var found *admin.Finding
	eventually(o.t, "the problem "+o.kind.Name, func() bool {
		found, _ = o.check()
		return found != nil
	})
	o.seen = *found
	if found.Severity != o.kind.Severity || found.Why == "" || found.Action != o.kind.ActionFor(found.Subject) {
		o.t.Fatalf("got %+v, want a cause, and the rest of %+v", found, o.kind)
	}
	b.await(o.t, o.command(), regexp.QuoteMeta("what to do: "+found.Action))
}

func (o *operator) awaitEnd() {
	o.t.Helper()
	eventually(o.t, "the end of "+o.kind.Name, func() bool {
		found, responded := o.check()
		return responded && found == nil
	})
}

var quotedCommand = regexp.MustCompile("`millrace ([^`]+)`")

// advised returns the command line in the problem's action, cause or message that begins with some words. replace are placeholders and
// their values.
func (o *operator) advised(words string, replace ...string) string {
	o.t.Helper()
	for _, m := range quotedCommand.FindAllStringSubmatch(o.seen.Action+o.seen.Why+o.seen.Message, -1) {
		if strings.HasPrefix(m[1], words) {
			return strings.NewReplacer(replace...).Replace(m[1])
		}
	}
	o.t.Fatalf("got %+v, want advice to run millrace %s", o.seen, words)
	return ""
}

// run runs an advised command line, which must succeed.
func (o *operator) run(words string, replace ...string) {
	o.t.Helper()
	o.broker.must(o.t, o.advised(words, replace...))
}

// TestActionsNameCommands parses every command in an action. It must have all its arguments, unless it asks for help.
func TestActionsNameCommands(t *testing.T) {
	skipTextCheck(t)
	subject := health.Subject{Broker: new(int32(2)), Topic: "orders", Group: "two words", Mirror: "dr", Transaction: "-x"}
	for _, k := range health.Kinds() {
		for _, m := range quotedCommand.FindAllStringSubmatch(k.ActionFor(subject), -1) {
			if err := readTyped(typed(m[1]), true); err != nil {
				t.Errorf("%s: millrace %s: got %v, want a valid command", k.Name, m[1], err)
			}
		}
	}
}
