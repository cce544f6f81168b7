//go:build unix

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestProcedureTornTransactions returns one of three brokers to a moment before a commit, and follows docs/exactly-once.md.
func TestProcedureTornTransactions(t *testing.T) {
	t.Parallel()
	const page, heading, check = "docs/exactly-once.md", "Torn transactions", "millrace transaction check"
	const committed = "millrace consume orders --from-beginning --until-end --read-committed"
	p := newProcedure(t)
	p.cluster(3, "--override transaction.state.log.num.partitions=1")
	p.sh("millrace topic create orders --partitions 3 -r 1")
	c, err := kgo.NewClient(kgo.SeedBrokers(p.brokers...), kgo.TransactionalID("billing"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	noError(t, err)
	defer c.Close()
	transact := func(value string, beforeCommit func()) {
		noError(t, c.BeginTransaction())
		for partition := range int32(3) {
			noError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: partition, Value: []byte(value)}).FirstErr())
		}
		beforeCommit()
		noError(t, c.EndTransaction(t.Context(), kgo.TryCommit))
		eventually(t, "the transaction is complete", func() bool {
			return strings.Contains(p.sh("millrace transaction describe billing"), "CompleteCommit")
		})
	}
	transact("whole", func() {})
	p.quoted(page, heading, check)
	topics, err := kadm.NewClient(c).ListTopics(t.Context(), "orders")
	noError(t, err)
	old := fmt.Sprint("ssh broker", topics["orders"].Partitions[0].Leader)
	transact("torn", func() { p.sh(old + ` 'kill -STOP $(cat pid); cp -a var/lib/millrace snapshot; kill -CONT $(cat pid)'`) })
	p.sh(`for id in 1 2 3; do ssh broker$id systemctl kill millrace; done
		` + old + ` 'rm -r var/lib/millrace; mv snapshot var/lib/millrace'
		for id in 1 2 3; do ssh broker$id systemctl start millrace; done
		millrace cluster health --wait --timeout 5m`)

	if out, err := p.try(check + " --timeout 5m"); err == nil || !strings.Contains(out, "orders:0 has lost records below offset 4") {
		t.Fatalf("got %q with the error %v, want a failure that names orders:0", out, err)
	}
	if out := p.sh("millrace cluster health"); !strings.Contains(out, "millrace transaction explain orders") {
		t.Errorf("got the health %q, want a warning with its action", out)
	}
	p.replace("TOPIC:PARTITION", "orders:0")
	p.replace("TOPIC", "orders")
	if out := p.quoted(page, heading, "millrace transaction explain TOPIC"); !strings.Contains(out, "millrace transaction abort orders:0") {
		t.Errorf("got %q, want the advice to abort what hangs in orders:0", out)
	}
	p.quoted(page, heading, "millrace transaction abort TOPIC:PARTITION")
	p.sh("millrace produce orders --partition 0 torn")
	p.quoted(page, heading, check+" --accept")
	p.wantPrinted(check, "0 contradictions in 3 comparisons of a partition with a coordinator")
	p.wantPrinted(committed+" | sort", "torn torn torn whole whole whole")
	if out := p.sh("millrace cluster health"); strings.Contains(out, "transaction") {
		t.Errorf("got the health %q, want no warning of transactions", out)
	}
}
