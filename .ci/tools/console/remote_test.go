package console

import "github.com/twmb/franz-go/pkg/kgo"

func (u tour) remoteStorage() {
	u.follow("Remote storage")
	u.reloadUntil("Available", "No tiered topics yet")
	u.millrace(u.t, "topic create sensor-history -c remote.storage.enable=true -c local.retention.ms=1")
	must(u.t, u.client(u.t).ProduceSync(u.t.Context(), &kgo.Record{Topic: "sensor-history", Value: make([]byte, 500_000)}).FirstErr())
	u.reloadUntil("In the bucket", "sensor-history")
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

func (u tour) tables() {
	u.follow("Tables")
	u.see("No tables")
	u.millrace(u.t, "topic create ad-impressions -c table.enable=true -c table.commit.interval.ms=200")
	u.millrace(u.t, "produce ad-impressions home")
	u.millrace(u.t, "table describe ad-impressions --wait --timeout 1m")
	u.reloadUntil("ad-impressions", "Active")
	u.audit("tables")
	u.follow("ad-impressions")
	u.see("kafka_offset", "Query with duckdb")
	u.audit("table")
}
