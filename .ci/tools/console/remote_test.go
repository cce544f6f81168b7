package console

func (u tour) remoteStorage() {
	u.follow("Remote storage")
	u.reloadUntil("Available", "No tiered topics yet")
	u.millrace(u.t, "topic create archive -c remote.storage.enable=true -c local.retention.ms=1")
	u.millrace(u.t, "bench produce --topic archive --records 500")
	u.reloadUntil("In the bucket", "archive")
	u.audit("remote")
}

func (u tour) mirrors() {
	u.follow("Mirrors")
	u.see("No mirrored topics")
	source := startCluster(u.t, false)
	source.millrace(u.t, "topic create orders legacy-invoices")
	u.millrace(u.t, "mirror create old-site --source "+source.brokers[0].kafka)
	u.reloadUntil("legacy-invoices", "Mirroring", "Paused", "topic of this name exists here")
	u.audit("mirrors")
	u.millrace(u.t, "mirror failover old-site --yes")
	u.reloadUntil("Failed over")
}
