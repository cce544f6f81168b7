// Package mirrorcmd implements `millrace mirror`: copies of another Kafka cluster with the same offsets, failover and failback.
package mirrorcmd
