package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/node/internal/core"
	"millrace/node/store"
	_ "millrace/node/tablefeature"
)

// TestRegisteredNumbers pins the peer call numbers and the FindCoordinator key types. Brokers of other releases and clients
// depend on them. The calls +1, +46 and +91 have had another meaning, and must not be reused.
func TestRegisteredNumbers(t *testing.T) {
	var got []string
	for _, f := range new(features).create(&core.Broker{}) {
		for _, c := range f.PeerCalls {
			got = append(got, fmt.Sprintf("%s: call +%d", f.Name, c.Number-store.FirstCall))
		}
		for _, c := range f.Coordinators {
			got = append(got, fmt.Sprintf("%s: key type %d", f.Name, c.KeyType))
		}
	}
	want := []string{
		"records: call +6",
		"groups: call +32", "groups: call +33", "groups: key type 0",
		"transactions: call +0", "transactions: call +2",
		"transactions: call +110", "transactions: call +111", "transactions: call +112", "transactions: key type 1",
		"reassignment: call +4", "reassignment: call +5", // +3 belongs to core
		"registry: call +22", "registry: call +23", "registry: call +24",
		"shares: call +27", "shares: call +167", "shares: call +168", "shares: call +177",
		"shares: call +28", "shares: call +29", "shares: call +150",
		"deadletters: call +25",
		"buckets: call +120", "buckets: call +121",
		"tiering: call +40", "tiering: call +47", "tiering: call +140",
		"backup: call +41", "backup: call +48", "backup: call +49",
		"mirror: call +42", "mirror: call +43", "mirror: call +44", "mirror: call +45", "mirror: call +55", "mirror: call +56",
		"mirror: call +63", "mirror: call +64", "mirror: call +71",
		"tables: call +57", "tables: call +58", "tables: call +59",
		"routing: call +90", "routelimit: call +93",
		"holds: call +184", "holds: call +186", "holds: call +185",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestAdminCalls pins the names of the admin calls and their permissions.
func TestAdminCalls(t *testing.T) {
	var got []string
	for _, f := range new(features).create(&core.Broker{}) {
		for _, c := range f.AdminCalls {
			got = append(got, fmt.Sprint(c.Name, " ", c.Requires))
		}
	}
	slices.Sort(got)
	want := []string{
		"access.info CLUSTER:DESCRIBE",
		"activity.report CLUSTER:DESCRIBE, TOPIC:DESCRIBE, GROUP:DESCRIBE",
		"backup.cancel CLUSTER:ALTER",
		"backup.create CLUSTER:ALTER",
		"backup.delete CLUSTER:ALTER",
		"backup.list CLUSTER:DESCRIBE",
		"backup.preview CLUSTER:DESCRIBE",
		"backup.restore CLUSTER:ALTER",
		"backup.verify CLUSTER:ALTER",
		"broker.demote CLUSTER:ALTER",
		"clients.report CLUSTER:DESCRIBE, TOPIC:DESCRIBE, GROUP:DESCRIBE",
		"copy.discard TOPIC:DELETE or CLUSTER:ALTER",
		"copy.list TOPIC:DESCRIBE or CLUSTER:DESCRIBE",
		"copy.parts TOPIC:READ or CLUSTER:ALTER",
		"copy.read TOPIC:READ or CLUSTER:ALTER",
		"metadata.confirm open",
		"mirror.alter CLUSTER:ALTER",
		"mirror.check CLUSTER:ALTER",
		"mirror.create CLUSTER:ALTER",
		"mirror.delete CLUSTER:ALTER",
		"mirror.failover CLUSTER:ALTER",
		"mirror.fence CLUSTER:ALTER",
		"mirror.fetch-late CLUSTER:ALTER",
		"mirror.grants GROUP:DESCRIBE_CONFIGS",
		"mirror.history CLUSTER:DESCRIBE",
		"mirror.logs TOPIC:READ",
		"mirror.owners CLUSTER:ALTER",
		"mirror.queue GROUP:DESCRIBE, TOPIC:DESCRIBE",
		"mirror.resume CLUSTER:ALTER",
		"mirror.settings CLUSTER:ALL",
		"mirror.settle CLUSTER:ALTER",
		"mirror.status CLUSTER:DESCRIBE",
		"mirror.unfence CLUSTER:ALTER",
		"mirror.verify CLUSTER:ALTER",
		"namespace.declare CLUSTER:ALTER",
		"namespace.delete CLUSTER:ALTER",
		"namespace.list CLUSTER:DESCRIBE",
		"namespace.refusal TOPIC:DESCRIBE",
		"namespace.usage TOPIC:DESCRIBE or CLUSTER:DESCRIBE",
		"partition.verdicts CLUSTER:DESCRIBE",
		"queue.delays TOPIC:DESCRIBE",
		"queue.describe GROUP:DESCRIBE, TOPIC:DESCRIBE",
		"queue.explain GROUP:DESCRIBE, TOPIC:DESCRIBE",
		"queue.find GROUP:READ, TOPIC:READ",
		"queue.holds TOPIC:DESCRIBE",
		"queue.open GROUP:READ, TOPIC:READ",
		"queue.replay GROUP:READ, TOPIC:READ",
		"queue.subscribe GROUP:READ, TOPIC:READ",
		"queue.totals GROUP:DESCRIBE, TOPIC:DESCRIBE",
		"queue.unlock GROUP:READ, TOPIC:READ",
		"remote.check CLUSTER:ALTER",
		"remote.claim CLUSTER:ALTER",
		"remote.free CLUSTER:ALTER",
		"remote.orphans CLUSTER:ALTER",
		"remote.release CLUSTER:ALTER",
		"remote.status CLUSTER:DESCRIBE",
		"remote.test CLUSTER:ALTER",
		"retention.holders TOPIC:DESCRIBE",
		"retention.paused TOPIC:DESCRIBE_CONFIGS",
		"retention.resume TOPIC:ALTER_CONFIGS",
		"table.accept-gaps TOPIC:ALTER_CONFIGS",
		"table.accept-warnings TOPIC:ALTER_CONFIGS",
		"table.drop TOPIC:DELETE",
		"table.load TOPIC:READ",
		"table.names TOPIC:DESCRIBE",
		"table.rebuild TOPIC:READ, TOPIC:ALTER_CONFIGS",
		"table.status TOPIC:DESCRIBE",
		"table.verify.files TOPIC:READ",
		"table.verify.keys TOPIC:READ",
		"table.verify.page TOPIC:READ",
		"table.verify.plan TOPIC:READ",
		"topic.policy TOPIC:WRITE",
		"topic.readers CLUSTER:DESCRIBE, TOPIC:DESCRIBE, GROUP:DESCRIBE",
		"topic.recent-ends TOPIC:DESCRIBE",
		"topic.segment-room TOPIC:WRITE",
		"transaction.accept CLUSTER:ALTER",
		"transaction.check CLUSTER:DESCRIBE",
		"users.compare CLUSTER:ALTER",
		"zones.report CLUSTER:DESCRIBE",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
