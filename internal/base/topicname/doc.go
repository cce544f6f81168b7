// Package topicname has Kafka's rule for the names of topics. Brokers enforce it, and clients check their input with it.
package topicname
