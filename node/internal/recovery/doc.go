// Package recovery decides what happens to partitions after replicas or cluster metadata were lost
// (decisions 89 and 90). Its functions are pure: they take a catalog image and what brokers have reported, and use no
// clock, disk or network. Package store collects those inputs and acts on the results; its doc.go defines the terms.
//
//	verdict.go      whether a partition is served, and what it waits for
//	survivors.go    which replica of a shard without a quorum is authoritative, and whether it has everything
//	rescue_step.go  which shards the controller fences, and when it records their authoritative replica
//	rescue.go       where their partitions go
//	lost_disks.go   which replicas are rebuilt after a data directory was declared lost
//	generation.go   what a catalog that is rebuilt from one replica must no longer trust
//	history.go      whether a local shard is the one that the catalog lists
//	strays.go       which copies a lost reassignment may have outdated
//	move_action.go  the next step of a reassignment, including one that a recovery has lost
//	move_switch.go  whether a reassignment may switch without some of its new replicas
//	leftovers.go    which replicas a shard without a leader drops
//	copies.go       whether a dropped replica is deleted or set aside
package recovery
