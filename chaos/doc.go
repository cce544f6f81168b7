// Package chaos injects faults into a cluster of real broker processes and checks what its clients observed.
//
// [Run] starts the brokers, with a TCP proxy (proxy.go) on every link between nodes and to clients. Real clients work
// through the proxies (load.go, group.go, admin.go): idempotent producers whose records carry (client, counter), consumers,
// end offset probes, a consumer group whose members join and leave, and an administrator. Faults follow a plan that the
// seed determines (plan.go, faults.go): nodes are killed, paused or restarted gracefully; links are cut, blocked in one
// direction or slowed; one node's segments are corrupted while it is down. Misbehaving clients (hostile.go) are optional.
// A fault may target the current leader of a partition, so a seed fixes the plan but not the run.
//
// The cluster may also change (grow.go): two more brokers join and are decommissioned, one broker at a time loses its data
// and is replaced, and partitions are reassigned. These steps are CLI commands, retried until they succeed. A change that is
// in progress when the faults end must then complete.
//
// Faults that make a node unavailable never affect more than a minority at once; slowdowns come on top. In the end all
// faults are healed, and the cluster must recover: all nodes up, all replicas in sync, every record acknowledged. Then all
// logs are read, and package linearizability checks the history. The run also checks the group's committed offsets
// (check.go), created and deleted topics, brokers that exited unexpectedly, and errors that the clients' retries do not handle.
//
// Brokers are accessed through [Process], so the same run works on any cluster that speaks the Kafka protocol.
package chaos
