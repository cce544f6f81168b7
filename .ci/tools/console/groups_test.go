package console

import (
	"cmp"
	"slices"
	"time"

	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kgo"
)

func (u tour) wantOffsets(group string, want ...int64) {
	u.t.Helper()
	eventually(u.t, func() error {
		all, err := u.admin.FetchOffsets(u.t.Context(), group)
		var got []int64
		for _, o := range all.Sorted() {
			got = append(got, o.At)
		}
		return cmp.Or(err, equal("offsets of "+group, got, want))
	})
}

func (u tour) groups() {
	u.follow("Consumer groups")
	u.reloadUntil("billing Stable", "analytics Empty", "300")
	u.audit("groups")
	u.follow("billing")
	u.reloadUntil("Lag in records", "Lag in seconds", "billing-1", "billing-2", "!No data")
	u.audit("group-lag")
	u.follow("Members")
	u.see("billing-1", "billing-2", "payments")
	u.audit("group-members")
	u.follow("Rebalances")
	u.see("joined")
	u.audit("group-rebalances")

	u.commit(u.t, "replay", "orders", 50, 60, 70)
	u.open("groups/replay")
	u.follow("Reset offsets", "Preview")
	u.see("Moves to the earliest record", "!Preview first")
	u.choose("Move to", "The current offset plus a number")
	u.see("Preview first", "!Moves to the earliest record", "!to confirm")
	u.fill("Time, offset or number", "-10")
	u.follow("Preview")
	u.see("Reads 30 records again")
	u.audit("group-reset")
	u.wantOffsets("replay", 50, 60, 70)
	u.commit(u.t, "replay", "orders", 50, 60, 71)
	u.fill("Type replay to confirm", "replay")
	u.follow("Reset offsets")
	u.see("This has changed since the preview", "orders-2 at 70", "orders-2 at 71")
	u.audit("group-reset-changed")
	u.commit(u.t, "replay", "orders", 50, 60, 70)
	u.follow("Preview")
	u.fill("Type replay to confirm", "replay")
	u.navigate(func() { u.press(kb.Enter) })
	u.wantOffsets("replay", 40, 50, 60)
	u.see("Lag 450 records")
	u.live(func() {
		u.commit(u.t, "replay", "orders", 100, 100, 100)
		u.see("Lag 300 records")
	})
}

// uncommitted resets a group that has committed in one of three partitions.
func (u tour) uncommitted() {
	u.commit(u.t, "newcomer", "orders", 50)
	u.open("groups/newcomer")
	u.reloadUntil("The lag omits orders:1,2", "No committed offset, so the lag is unknown")
	u.audit("group-uncommitted")
	u.follow("Reset offsets", "Preview")
	u.see("3 of 3 partitions", "No committed offset")
	u.audit("group-reset-uncommitted")
	u.fill("Type newcomer to confirm", "newcomer")
	u.follow("Reset offsets")
	u.wantOffsets("newcomer", 0, 0, 0)
}

func (u tour) hostileGroup() {
	u.commit(u.t, hostile, "orders", 1)
	u.follow("Consumer groups")
	u.fill("Search groups", markup)
	u.see(escaped, "!billing")
	u.audit("groups-hostile")
	u.follow(escaped)
	u.see(escaped)
	u.audit("group-hostile")
	u.follow("Delete")
	u.audit("group-delete")
	u.fill("Type "+escaped+" to confirm", escaped)
	u.follow("Delete group")
	u.see("Deleted group " + escaped)
	eventually(u.t, func() error {
		all, err := u.admin.ListGroups(u.t.Context())
		return cmp.Or(err, equal("the group exists", slices.Contains(all.Groups(), hostile), false))
	})
}

// missedRecords visits a group and a queue that have lost records, and that an open transaction blocks.
func (u tour) missedRecords() {
	u.createTopic(u.t, "invoices", 1, 3)
	u.millrace(u.t, "queue create printers invoices")
	u.millrace(u.t, "produce invoices a b c d e")
	u.commit(u.t, "accounting", "invoices", 1)
	u.millrace(u.t, "topic delete-records invoices --before 3 --yes")
	producer := u.client(u.t, kgo.TransactionalID("invoicing-1"), kgo.TransactionTimeout(10*time.Minute))
	must(u.t, producer.BeginTransaction())
	must(u.t, producer.ProduceSync(u.t.Context(), &kgo.Record{Topic: "invoices"}).FirstErr())
	defer func() { must(u.t, producer.EndTransaction(u.t.Context(), kgo.TryAbort)) }()

	u.open("groups/accounting")
	u.reloadUntil("2 records were removed unread", "Lag 3 records")
	u.audit("group-removed")
	u.open("queues/printers")
	u.reloadUntil("3 records were removed unread", "An open transaction blocks jobs", "Blocked 1")
	u.audit("queue-blocked")
}
