// Package testcluster runs a cluster of real brokers in this process, and injects faults into it. It is behind
// millracetest.NewCluster, `millrace start --faults` and `millrace chaos -- COMMAND`. docs/decisions/0020 gives the reasons.
//
// Each broker is a millrace.Broker whose host interface is wrapped:
//
//	tasks, clock  package process: pause and kill
//	disk          package disk: in memory or in files, below a layer that loses unsynced changes and can be full. Nothing is
//	              synced to a real device
//	network       links.go and conn.go: partitions. Brokers always reach each other through package memnet; clients use either that
//	              or sockets. tls.go adds TLS to both
//	randomness    random.go: seeded, if the cluster is in memory
//
// Under `millrace sim test`, each connection and disk also has a latency that the seed chooses (package simguest).
//
// # Partitions
//
// A link that is cut delivers nothing, not even the end of a connection, and a dial over it times out. What was sent arrives when
// the link heals, as TCP would retransmit it. With sockets the kernel still completes the handshake of an isolated broker.
//
// # testing/synctest
//
// With Options.InMemory every goroutine, channel and timer is created by Start or later, and ends with Close. No mutex is held
// over a wait: operations on one broker exclude each other through a channel.
package testcluster
