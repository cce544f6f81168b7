// Command tables checks Millrace's Iceberg tables with real query engines. Run it from the repository's root:
//
//	tables [--spark] [built-in] [reference] [directory]
//	tables --debezium [--spark] [built-in] [reference]
//	tables --databases [--seed N] [page] [recipe] [identities] [workload]
//	tables --clouds [--spark] [azure] [gcs]
//
// It starts an S3 server and Apache Iceberg's reference REST catalog, and runs checks/main.py, which starts the brokers of each setup:
//
//	built-in   three brokers with SASL and ACLs, their own catalog, and S3
//	reference  three brokers, the reference catalog, and S3
//	directory  one broker with the default configuration
//
// Confluent's Python serializers produce the records. pyiceberg, DuckDB and, with --spark, Spark read the tables. Every row is compared
// with what the producer sent and the offset that it was told, so the expected values depend on none of Millrace's decoders.
//
// With --debezium it runs checks/debezium.py instead, which needs PostgreSQL's programs. Debezium feeds two upsert tables, as Avro and as
// plain JSON, through schema changes and broker kills, and every row is compared with the database's.
//
// With --databases it runs checks/databases.py, which also needs MariaDB's programs, and neither S3 nor another catalog. It follows
// docs/database-to-lake.md on an empty database (page), and on one with partitioned and keyless tables, defaults and
// generated columns (recipe). It then compares tables of every common column type with their sources,
// under a random workload.
//
// With --clouds it runs the drivers' contract test on Azurite, which needs Node, and then checks/clouds.py: tiering, a replication route,
// a table, and a backup with its restore, on Azurite and on package gcsmock. The readers connect as `table describe` says.
//
// DuckDB's extensions come from PyPI, where a third party packages them, because DuckDB publishes them only on its own server.
// DuckDB checks its signature on each when it loads them.
package main
