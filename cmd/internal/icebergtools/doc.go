// Package icebergtools installs and runs Apache Iceberg's own software for checks and benchmarks: the reference REST catalog,
// Spark, and the sink for Kafka Connect; also Debezium. They are installed once, into the user's cache directory, and need JDK 25 and Maven.
package icebergtools
