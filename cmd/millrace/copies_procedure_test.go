//go:build unix

package main

import (
	"strings"
	"testing"
	"time"
)

// TestProcedureSetAsideCopies elects a stale replica. The other two return, each with the same lost records.
func TestProcedureSetAsideCopies(t *testing.T) {
	t.Parallel()
	const page = "docs/set-aside-copies.md"
	p := newProcedure(t)
	await := func(script, text string, count int) {
		t.Helper()
		eventually(t, script+" prints "+text, func() bool {
			time.Sleep(300 * time.Millisecond)
			out, _ := p.try(script)
			return strings.Count(out, text) == count
		})
	}
	wantRecords := func(topic, want string) {
		t.Helper()
		if got := p.sh("millrace consume " + topic + " --from-beginning --until-end 2>/dev/null | xargs"); got != want+"\n" {
			t.Fatalf("%s: got %q, want %q", topic, got, want)
		}
	}
	p.cluster(5, "--override broker.session.timeout.ms=2000")
	p.sh(`millrace balance pause
		millrace topic create orders --partitions 1 --replication-factor 3
		millrace produce orders common
		millrace move start orders:0 --to 3,4,5 --exactly --wait
		millrace cluster health --wait --timeout 2m
		ssh broker3 systemctl stop millrace
		millrace produce orders lost-1 lost-2
		for id in 4 5; do ssh broker$id systemctl kill millrace; done
		ssh broker3 systemctl start millrace`)
	await("millrace topic elect-leaders --unclean orders:0 --dry-run", "stop brokers 4 and 5", 1)
	await("millrace topic elect-leaders --unclean orders:0 && millrace "+readOrders, "common", 1)
	p.sh("millrace produce orders newer")
	await("millrace broker replace 4 --dry-run", "broker 4 may have records that an earlier", 1)
	out, err := p.try("millrace recover copies list")
	if err == nil || !strings.Contains(out, "copies of broker 4 are unknown") || strings.Contains(out, "no copies") {
		t.Fatalf("got %q and %v, want a failure that names broker 4", out, err)
	}

	p.sh("for id in 4 5; do ssh broker$id systemctl start millrace; done")
	eventually(t, "the list of copies is complete", func() bool {
		out, err = p.try("millrace recover copies list")
		return err == nil
	})
	if strings.Count(out, "orders-0") != 2 {
		t.Fatalf("got %q from the first list that succeeds, want both copies", out)
	}
	await("millrace cluster health", "the cluster may lack offsets 1 to 2", 2)
	p.prints("millrace broker drain 4 --dry-run 2>&1", "broker 4 has set-aside copies")
	p.follow(page, "Saving copies before you delete a topic")
	wantRecords("orders-saved", "common lost-1 lost-2")
	steps := p.blocks(page, "Restoring the records", 3)
	p.prints(steps[0], "orders-0", "1 to 2")
	wantRecords("orders", "common newer")
	await("millrace recover copies discard --topic orders --dry-run", "has 2 records that orders-0 lacks", 2)
	for range 2 {
		p.run(steps[1])
		wantRecords("orders", "common newer lost-1 lost-2")
	}
	p.prints(steps[2], "no committed record that orders-0 lacks", "orders-0 on broker 4", "orders-0 on broker 5")
	p.prints(steps[0], "no copies are set aside")
	await("millrace cluster health --wait; ls hosts/*/var/lib/millrace/partitions", "aside", 0)
}
