// Package tables keeps an Iceberg table for each topic with table.enable=true. Package commit has the commit protocol
// and the maintenance; this package runs them in a cluster. See decisions 41, 42, 59 and 73.
//
// # A round
//
// The active controller runs a committer for each table (committer.go). In each commit interval it
//
//  1. checks that the cluster may write (owner.go), and loads the table, which records its own offsets;
//  2. asks the leaders where their logs end, and whether they still match these offsets (survey.go);
//  3. has the leaders with new records convert and upload them (worker.go);
//  4. commits their files together with any new columns (round.go), and runs the maintenance that is due.
//
// Workers keep no records between rounds: the log is the buffer. Two committers may run during a failover, which is safe
// because each commit requires the snapshot that it was made for. Memory depends on the number of concurrent rounds and
// conversions, not on the number of tables.
//
// An upsert table's workers also find the rows that their records replace (upsert_worker.go). They cache parts of its
// files, which never change, within a limit (upsert_cache.go). For an update with Debezium's placeholder, they read the
// values of the replaced row (upsert_previous.go). upsert_stale.go pauses a table that cannot follow its source, as
// after a delete whose key does not identify its row (upsert_deletes.go). source_watch.go finds the columns that events
// no longer carry and the rows that a snapshot has not repeated, and source_warnings.go reports them.
// upsert_tombstones.go pauses a table that resumes where compaction may have removed tombstones, and ambiguous.go one
// whose Avro aliases could put two fields into one column.
//
// schema_access.go shows a table's columns only to clients that may read the schemas from which they came.
//
// Package copyguard explains how a copy of the cluster is kept from harming the tables, and takeover.go takes them back.
//
// # Documents in the cluster metadata
//
//	tables/owner             the id under which the cluster owns tables, and its last heartbeat
//	tables/pointer/TOPIC     the current metadata file of a table in the built-in catalog
//	tables/rebuild/TOPIC     a rebuild that was requested and has not been committed
//	tables/diverged/TOPIC    an offset of the table that the log no longer matches
//	tables/offsets/ID        the offsets from which retention and compaction wait for a topic's table (hold.go)
//	tables/finished/ID       that the purge of a deleted topic need not wait any longer
//	tables/complete/TOPIC    that a table has all records of its deleted topic (purged.go)
//	tables/accepted/TOPIC    the gaps that an operator has acknowledged
//	tables/warnings/TOPIC    how a table may differ from its source, and what an operator has acknowledged
//	tables/dropped/UUID      the decision to delete the files of a dropped table
//
// Backups and mirrors copy none of them, so a restored or mirrored cluster is another owner.
//
// # Objects, besides those of package commit
//
//	owners/OWNER[.GENERATION]                         the heartbeat
//	topics/TOPIC/UUID                                 the location of a table of the built-in catalog; never read; on Azure, a final dot of TOPIC is followed by ~
//	tables/RANDOM/metadata/NUMBER-UUID.metadata.json  a metadata file of the built-in catalog
package tables
