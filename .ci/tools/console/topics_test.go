package console

import (
	"cmp"
	"slices"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kadm"
)

// wantPartitions waits until a topic has so many partitions. A topic that does not exist has none.
func (u tour) wantPartitions(topic string, want int) {
	u.t.Helper()
	eventually(u.t, func() error {
		all, err := u.admin.ListTopics(kadm.WithAuthorizedOps(u.t.Context()))
		return cmp.Or(err, equal("partitions of "+topic, len(all[topic].Partitions), want))
	})
}

func (u tour) wantConfig(topic, name, want string) {
	u.t.Helper()
	eventually(u.t, func() error {
		all, err := u.admin.DescribeTopicConfigs(u.t.Context(), topic)
		if err != nil || all[0].Err != nil {
			return cmp.Or(err, equal("configs", all, "no error"))
		}
		i := slices.IndexFunc(all[0].Configs, func(c kadm.Config) bool { return c.Key == name })
		return equal(name, all[0].Configs[i].MaybeValue(), want)
	})
}

func (u tour) topics() {
	u.follow("Topics")
	u.reloadUntil("orders", "payments", "B/s", "2 groups")
	u.audit("topics")
	u.fill("Search topics", "ord")
	u.see("orders", "!payments")
	u.follow("orders", "Partitions")
	u.see("In sync", "End offset", "Records (max) 600")
	u.audit("topic-partitions")
	u.follow("Consumers")
	u.reloadUntil("analytics 300", "warehouse 75")
	u.audit("topic-consumers")

	u.open("topics")
	u.follow("Create topic")
	u.fill("Name", "returns", "Partitions", "2", "Configs", "retention.ms")
	u.follow("Create topic")
	u.see("not of the form NAME=VALUE")
	u.audit("topic-create")
	u.fill("Configs", "retention.ms=1d")
	u.follow("Create topic")
	u.see("Created topic returns.")
	u.wantPartitions("returns", 2)
	u.wantConfig("returns", "retention.ms", "86400000")

	u.follow("Add partitions")
	u.audit("topic-add-partitions")
	u.fill("New total", "5")
	u.follow("Add partitions")
	u.wantPartitions("returns", 5)

	u.follow("Configs")
	u.see("retention.ms", "86400000", "Source")
	u.audit("topic-configs")
	u.follow("Edit retention.ms")
	u.fill("New value", "2h")
	u.follow("Preview")
	u.see("It will be 7200000")
	u.audit("topic-config-edit")
	u.wantConfig("returns", "retention.ms", "86400000")
	u.fill("Type returns to confirm", "returns")
	u.follow("Apply")
	u.wantConfig("returns", "retention.ms", "7200000")

	u.follow("Empty")
	u.fill("Type returns to confirm", "returns")
	u.audit("topic-empty")
	u.follow("Empty topic")
	u.see("Emptied topic returns.")

	u.follow("Delete")
	u.fill("Type returns to confirm", "orders")
	u.follow("Delete topic")
	u.see("The name does not match")
	u.audit("topic-delete")
	u.wantPartitions("returns", 5)
	u.fill("Type returns to confirm", "returns")
	u.follow("Delete topic")
	u.wantPartitions("returns", 0)
}

// keyboard creates a topic and finds it again, with nothing but key presses.
func (u tour) keyboard() {
	activate := func(label string) {
		u.t.Helper()
		u.tabTo(label)
		u.navigate(func() { u.press(kb.Enter) })
	}
	activate("Topics")
	u.tabTo("Skip to content")
	u.press(kb.Enter)
	activate("Create topic")
	u.until("probe.focused() === 'Name'")
	u.press("refunds" + kb.Tab + "4")
	u.navigate(func() { u.press(kb.Enter) })
	u.wantPartitions("refunds", 4)
	activate("Topics")
	// press sends a key's character separately, even if the page prevents it.
	call(u.browser, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyDown", Key: "/", Text: "/"})
	u.press("refu")
	u.until("location.search === '?q=refu'")
	u.see("refunds", "!orders")
	activate("refunds")
	u.see("Add partitions")
}
