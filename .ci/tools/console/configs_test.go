package console

// setConfig edits a config in the list that is open, with a value that needs no confirmation.
func (u tour) setConfig(name, value string) {
	u.t.Helper()
	u.fill("Search configs", name)
	u.until("location.search.includes('q=') && !document.querySelector('.pager nav')")
	u.see(name, "that match")
	u.follow("Edit " + name)
	u.fill("New value", value)
	u.follow("Preview", "Apply")
	u.see("Changed " + name)
}

func (u tour) undelete() {
	u.createTopic(u.t, "drafts", 2, 3)
	u.open("topics/drafts/delete")
	u.reloadUntil("This deletion is final")
	u.audit("topic-delete-final")
	u.follow("drafts", "Configs")
	u.setConfig("millrace.undelete.window.ms", "1d")
	u.setConfig("millrace.deletion.protection", "true")
	u.follow("Delete")
	u.reloadUntil("is protected from deletion", "!Type drafts")
	u.audit("topic-protected")
	u.follow("Change the protection")
	u.fill("New value", "")
	u.follow("Preview", "Apply", "Delete")
	u.reloadUntil("restored for 24 h")
	u.fill("Type drafts to confirm", "drafts")
	u.follow("Delete topic")
	u.wantPartitions("drafts", 0)

	u.follow("Deleted")
	u.reloadUntil("drafts", "in 24 h")
	u.audit("topics-deleted")
	u.open("topics/drafts")
	u.reloadUntil("was deleted, and can be restored")
	u.audit("topic-deleted")
	u.follow("Undelete drafts")
	u.audit("topic-undelete")
	u.follow("Undelete topic")
	u.see("Restored topic drafts.")
	u.wantPartitions("drafts", 2)
}

func (u tour) brokerConfigs() {
	u.follow("Brokers", "Configs")
	u.see("Configs of all brokers", "log.retention.ms")
	u.setConfig("log.cleaner.backoff.ms", "20s")
	u.reloadUntil("20000")
	u.audit("configs-all-brokers")
	u.follow("Broker 2")
	u.setConfig("log.cleaner.backoff.ms", "25s")
	u.reloadUntil("Configs of broker 2", "25000", "set for the broker")
	u.audit("configs-broker")
}

func (u tour) shorterRetention() {
	u.open("topics/orders/configs/retention.ms")
	u.fill("New value", "30")
	u.follow("Preview")
	u.see("which is 30 ms", "will delete 600 records", "Type orders to confirm")
	u.audit("topic-config-deletes")
	u.fill("New value", "30d")
	u.see("!30 ms", "!to confirm")
}

// replacedTopic submits a Delete form that was opened for an earlier topic of the same name.
func (u tour) replacedTopic() {
	u.createTopic(u.t, "staging", 1, 3)
	u.open("topics/staging/delete")
	u.reloadUntil("Type staging to confirm")
	u.millrace(u.t, "topic delete staging --yes")
	u.millrace(u.t, "topic create staging -p 4")
	u.fill("Type staging to confirm", "staging")
	u.follow("Delete topic")
	u.see("Topic ID", "Partitions 1 4")
	u.audit("topic-delete-changed")
	u.wantPartitions("staging", 4)
}
