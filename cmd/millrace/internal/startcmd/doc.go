// Package startcmd implements `millrace start`. It merges flags, environment and properties into millrace.Options, and applies the
// process-wide tuning that package millrace leaves to its caller: garbage collector, memory limit, GOMAXPROCS and timer slack.
//
// Package settings records the source of each value, and package kafkaimage translates the variables of Kafka's images.
// The defaults of --container are in container.go and container_data.go.
//
// With --faults it runs an internal/testkit/testcluster behind internal/testkit/faultapi instead (faults.go).
package startcmd
