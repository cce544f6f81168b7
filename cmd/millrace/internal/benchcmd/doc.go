// Package benchcmd implements `millrace bench`, a load generator for any Kafka-compatible cluster.
package benchcmd
