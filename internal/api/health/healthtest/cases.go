package healthtest

import (
	"slices"
	"testing"

	"millrace/internal/api/health"
)

// Harness is one of the two tests.
type Harness bool

// The harnesses.
const (
	Simulator   Harness = false
	CommandLine Harness = true
)

var commandLineKinds = []*health.Kind{
	health.BackupDamaged, health.BackupOverdue, health.BrokerDemoted, health.CertificateExpiring, health.LeaderSkew,
	health.LongTransaction, health.Majority, health.MinISR, health.MirrorLateWrites, health.MirrorLostRecords, health.MirrorPaused,
	health.MirrorUnwatched, health.PruningHeld, health.RecordsCorrupt, health.RemoteStorage, health.RemoteUnreadable, health.RetentionPaused, health.SingleReplica,
	health.TableGap, health.TablePaused, health.UpgradeUnfinished, health.CopySetAside, health.ReassignmentStalled,
	health.MirrorForwarding, health.MirrorGroupSplit, health.MirrorForwardingSlow, health.MirrorGroupStalled,
	health.MirrorOffsetsContested, health.MirrorOffsetsVanished, health.MirrorLateReaders, health.ApplyFailed,
	health.RecordLimit, health.UnknownPartitions, health.UndeclaredCredential,
}

// Run runs a subtest for each case, and fails for each kind of the harness that has none.
func Run[Case any](t *testing.T, harness Harness, cases map[*health.Kind]Case, run func(*testing.T, *health.Kind, Case)) {
	for _, k := range health.Kinds() {
		c, found := cases[k]
		switch {
		case found:
			t.Run(k.Name, func(t *testing.T) { run(t, k, c) })
		case Harness(slices.Contains(commandLineKinds, k)) == harness:
			t.Errorf("got no case for the kind %s, want one that follows its action: %s", k.Name, k.Action)
		}
	}
}
