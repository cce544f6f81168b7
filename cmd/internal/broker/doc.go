// Package broker runs a broker as a process: Millrace, Apache Kafka, or any command that serves the Kafka
// protocol. The benchmark and fault injection tools share it.
package broker
