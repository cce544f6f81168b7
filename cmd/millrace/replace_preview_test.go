//go:build unix

package main

import (
	"strings"
	"testing"
	"time"
)

// TestReplaceNamesWhatItGivesUp replaces the broker that has the only current one of two replicas.
func TestReplaceNamesWhatItGivesUp(t *testing.T) {
	t.Parallel()
	p := newProcedure(t)
	p.cluster(3, "--override broker.session.timeout.ms=2000")
	p.sh(`millrace balance pause
		millrace topic create payments --partitions 1 --replication-factor 2
		millrace topic create orders --partitions 1 --replication-factor 3
		millrace produce payments both
		millrace move start payments:0 --to 2,3 --exactly --wait
		millrace cluster health --wait --timeout 2m`)
	await := func(script, want string) {
		t.Helper()
		eventually(t, script+" prints "+want, func() bool {
			time.Sleep(200 * time.Millisecond)
			out, _ := p.try(script)
			return strings.Contains(out, want) && !strings.Contains(out, "orders-0: without")
		})
	}
	const dryRun, named = "millrace broker replace 3 --dry-run", "payments-0: without the disk of broker 3"
	await(dryRun, "other replicas have the current records")
	p.sh(`ssh broker2 systemctl stop millrace
		millrace produce payments alone
		ssh broker3 systemctl kill millrace`)
	if out, err := p.try(dryRun + " --timeout 2s"); err == nil {
		t.Fatalf("without a controller: got %q, want a failure", out)
	}
	p.sh("ssh broker2 systemctl start millrace")
	await(dryRun, named)
	await(dryRun+" --json", "needs-acceptance")
	for _, report := range []string{"millrace cluster health", "millrace move explain payments 0"} {
		await(report, "broker 3 may have acknowledged records")
	}
	refusal, err := p.try("millrace broker replace 3 --yes 2>&1")
	if err == nil || !strings.Contains(refusal, named) {
		t.Fatalf("without the code: got %q and %v, want a refusal that names payments-0", refusal, err)
	}
	const declared = "declared the data directory of broker 3 lost"
	p.prints("millrace broker replace 3 "+namedConsent.FindString(refusal), declared)
	p.prints("millrace broker replace 3", declared)
	for _, report := range []string{"millrace cluster health", "millrace move explain payments 0"} {
		await(report, "elect-leaders --unclean")
	}
	p.prints("millrace topic elect-leaders --unclean payments 2>&1", "warning: stop broker 3", "surviving replica")
}
