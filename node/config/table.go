package config

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Topic configs of Iceberg tables.
const (
	TableEnable            = "table.enable"
	tableColumns           = "table.columns"
	tableCommitInterval    = "table.commit.interval.ms"
	tableDeletionWait      = "table.deletion.wait.ms"
	tableHoldBytes         = "table.retention.hold.bytes"
	tableRowRetention      = "table.retention.ms"
	tableMerge             = "table.merge.enable"
	tablePartitioning      = "table.partitioning"
	tableSnapshotRetention = "table.snapshot.retention.ms"
)

// Broker configs of Iceberg tables.
const (
	TableURL               = "table.url"
	TableNamespace         = "table.namespace"
	TableCatalogURL        = "table.catalog.url"
	TableCatalogWarehouse  = "table.catalog.warehouse"
	TableCatalogAuth       = "table.catalog.auth"
	TableCatalogToken      = "table.catalog.token"
	TableOAuthURL          = "table.catalog.oauth.url"
	TableOAuthClientID     = "table.catalog.oauth.client.id"
	TableOAuthClientSecret = "table.catalog.oauth.client.secret"
	TableOAuthScope        = "table.catalog.oauth.scope"
	TableSigV4Region       = "table.catalog.sigv4.region"
	TableSigV4Service      = "table.catalog.sigv4.service"
)

const dayMs = 86_400_000

var tableTopicKeys = []Key{
	{Name: TableEnable, Kind: Boolean, Removes: IfDisabled, unlisted: true, NotMirrored: ownTables, Default: "false",
		Doc: "Whether the topic's committed records are also written to an Iceberg table. Enabling it needs READ on the topic. " +
			"Once it is disabled, retention and compaction do not wait for the table."},
	{Name: tableColumns, Kind: String, Removes: Never, unlisted: true, NotMirrored: ownTables, Default: "auto", check: oneOf("auto", "latest", "raw"),
		Doc: "With auto, the fields of values that have a registered schema become columns of the table. " +
			"With latest, so do those of JSON without a schema id, by the subject's latest version. With raw, values stay bytes."},
	{Name: tableCommitInterval, Kind: Long, Removes: Never, unlisted: true, NotMirrored: ownTables, Default: "60000", check: between(100, dayMs),
		Doc: "Interval at which new records are committed to the table."},
	{Name: tableDeletionWait, Kind: Long, Removes: IfLowered, unlisted: true, NotMirrored: ownTables, Default: "600000", check: between(0, 365*dayMs),
		Doc: "Maximum time after the topic's deletion for which its records stay, until its table has them all."},
	{Name: tableHoldBytes, Kind: Long, Removes: IfLowered, unlisted: true, NotMirrored: ownTables, Default: "10737418240", check: atLeast(0),
		Doc: "Maximum size of the segments that a partition keeps beyond its retention because the table lacks " +
			"their records, and of the records that it leaves uncompacted for the table. " +
			"With 0, neither retention nor compaction waits."},
	{Name: tableKey, Kind: String, Removes: Never, unlisted: true, NotMirrored: ownTables, Default: "auto", check: oneOf("auto", "bytes", "payload"),
		Doc: "What identifies a row of an upsert table. With auto, it is the key's value, and the table pauses if a new key schema could repeat rows; " +
			"in a table from before feature level 9, auto means bytes. With payload, any schema id is ignored: use it only if every key has one. It is refused in a compacted topic."},
	{Name: TableEnvelope, Kind: String, Removes: Never, unlisted: true, NotMirrored: ownTables, Default: "auto", check: oneOf("auto", "debezium", "none"),
		Doc: "Whether the values of an upsert table are Debezium's change events. With auto, their schema decides; debezium unwraps every value, and none unwraps no value. " +
			"Setting debezium or none also gives a table from before feature level 9 the present types and keys, after a rebuild."},
	{Name: TableMode, Kind: String, Removes: Never, unlisted: true, NotMirrored: ownTables, Default: "append", check: oneOf("append", "upsert"),
		Doc: "With append, the table has a row for each record. With upsert, it has the latest row of each key; tombstones and Debezium's delete events delete it."},
	{Name: tableRowRetention, Kind: Long, Removes: IfLowered, unlisted: true, NotMirrored: ownTables, Default: "-1", check: between(-1, 36500*dayMs),
		Doc: "Age, by kafka_timestamp, at which rows leave the table; -1 means never. A data file is removed once all its rows are that old."},
	{Name: TablePartitionColumns, Kind: String, Removes: Never, unlisted: true, NotMirrored: ownTables, Default: "", check: partitionColumns,
		Doc: "Columns that partition the table's files besides the records' timestamps, such as `region,user_id:bucket:16,created:month`."},
	{Name: tableMerge, Kind: Boolean, Removes: Never, unlisted: true, NotMirrored: ownTables, Default: "true",
		Doc: "Whether the table's small files are merged. Turn it off if the catalog does that."},
	{Name: tablePartitioning, Kind: String, Removes: Never, unlisted: true, NotMirrored: ownTables, Default: "day", check: oneOf("day", "hour"),
		Doc: "Whether the table's files are partitioned by the day or the hour of the records' timestamps."},
	{Name: tableSnapshotRetention, Kind: Long, Removes: IfLowered, unlisted: true, NotMirrored: ownTables, Default: "86400000", check: between(-1, 36500*dayMs),
		Doc: "Age at which the table's old snapshots expire; -1 means never. A table with thousands of snapshots expires the oldest ones sooner, unless it is -1."},
}

var tableBrokerKeys = []Key{
	staticTableKey(TableURL, String, "Object store for Iceberg tables, written like remote.storage.url. All brokers must name the same one. "+
		"For a single broker, or brokers in one process, the default is the directory `tables` in the data directory."),
	{Name: TableNamespace, Kind: String, Removes: Never, Default: "millrace", Fixed: true, unlisted: true, check: namespaceName,
		Doc: "Namespace of the tables in the catalog."},
	staticTableKey(TableCatalogURL, String, "URL of an external Iceberg REST catalog, without /v1. By default the tables are in the built-in catalog."),
	staticTableKey(TableCatalogWarehouse, String, "Warehouse that the external catalog is asked for."),
	{Name: TableCatalogAuth, Kind: String, Removes: Never, Default: "none", Fixed: true, unlisted: true, check: oneOf("none", "bearer", "oauth", "sigv4"),
		Doc: "Authentication at the external catalog: none, bearer, oauth or sigv4."},
	staticTableKey(TableCatalogToken, Password, "Token for table.catalog.auth=bearer."),
	staticTableKey(TableOAuthURL, String, "Token endpoint for table.catalog.auth=oauth. The default is the catalog's own."),
	staticTableKey(TableOAuthClientID, String, "Client id for table.catalog.auth=oauth."),
	staticTableKey(TableOAuthClientSecret, Password, "Client secret for table.catalog.auth=oauth."),
	staticTableKey(TableOAuthScope, String, "Scope for table.catalog.auth=oauth."),
	staticTableKey(TableSigV4Region, String, "AWS region for table.catalog.auth=sigv4."),
	staticTableKey(TableSigV4Service, String, "Signing name for table.catalog.auth=sigv4, such as glue."),
}

func staticTableKey(name string, kind Kind, doc string) Key {
	return Key{Name: name, Kind: kind, Removes: Never, Null: true, Fixed: true, unlisted: true, Doc: doc}
}

func namespaceName(_ *Key, value string) (string, string) {
	if ok, _ := regexp.MatchString(`^[\w-]{1,128}$`, value); !ok {
		return value, "Value must be 1 to 128 ASCII letters, digits, '_' or '-'"
	}
	return "", ""
}

// Table is the effective configuration of a topic's Iceberg table.
type Table struct {
	Enabled, Raw, Hourly, Merge bool
	Upsert                      bool
	// Key and Envelope are the values of table.key and table.envelope.
	Key, Envelope string
	// Plain decodes JSON without a schema id.
	Plain          bool
	CommitInterval time.Duration
	// SnapshotRetention is negative if snapshots never expire.
	SnapshotRetention time.Duration
	// RowRetention is negative if rows never expire.
	RowRetention time.Duration
	// HoldBytes and DeletionWait limit how far retention, compaction and the topic's purge wait for the table.
	HoldBytes    int64
	DeletionWait time.Duration
}

// AwaitsTable reports whether the purge of a topic waits for its table.
func AwaitsTable(overrides Values) bool {
	return TableEnabled(overrides) && TableOf(overrides).DeletionWait > 0
}

// TableEnabled is TableOf(overrides).Enabled, but cheaper.
func TableEnabled(overrides Values) bool {
	value, _ := overrides.Get(TableEnable)
	return value == "true"
}

// TableOf returns the configuration of a topic's table. None of it falls back to a broker config.
func TableOf(overrides Values) Table {
	text := func(name string) string {
		s, _ := Layers{}.topic(TopicKey(name), overrides)
		return s.Value
	}
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(text(name), 10, 64)
		return n
	}
	duration := func(name string) time.Duration { return time.Duration(number(name)) * time.Millisecond }
	return Table{
		Enabled: TableEnabled(overrides), Raw: text(tableColumns) == "raw", Hourly: text(tablePartitioning) == "hour",
		Plain: text(tableColumns) == "latest", Upsert: TableUpserts(overrides), Key: text(tableKey), Envelope: text(TableEnvelope),
		Merge: text(tableMerge) == "true", CommitInterval: duration(tableCommitInterval), SnapshotRetention: duration(tableSnapshotRetention),
		HoldBytes: number(tableHoldBytes), DeletionWait: duration(tableDeletionWait), RowRetention: duration(tableRowRetention),
	}
}

// tableConflicts is the part of Conflicts that concerns tables.
func (l Layers) tableConflicts() (conflicts []string) {
	for _, other := range []string{RemoteURL, BackupURL} {
		if overlap(l.String(TableURL), l.String(other)) {
			conflicts = append(conflicts, TableURL+" overlaps "+other+": use another bucket or prefix, since readers of tables need access to it")
		}
	}
	auth := l.String(TableCatalogAuth)
	for _, k := range tableBrokerKeys {
		rest, ofCatalog := strings.CutPrefix(k.Name, "table.catalog.")
		method, _, ofMethod := strings.Cut(rest, ".")
		if k.Name == TableCatalogToken {
			method, ofMethod = "bearer", true
		}
		switch {
		case !ofCatalog || l.String(k.Name) == k.Default:
		case l.String(TableCatalogURL) == "":
			conflicts = append(conflicts, k.Name+" needs "+TableCatalogURL)
		case ofMethod && method != auth:
			conflicts = append(conflicts, k.Name+" needs "+TableCatalogAuth+"="+method)
		}
	}
	return conflicts
}
