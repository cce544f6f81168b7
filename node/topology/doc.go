// Package topology computes what the coordinator of a streams group (KIP-1071) derives from a Kafka Streams topology: whether it
// is valid, its tasks and internal topics, and the assignment of tasks to members. Every function is pure and deterministic.
//
// # Usage
//
//	t, err := topology.FromRequest(request.Topology) // when a member joins; err has the response's code and message
//	...                                              // store t; compare later members' topologies with topology.Equal
//	layout := topology.Configure(t, partitionCount)  // again whenever one of topology.Topics(t) changes
//	if layout.Status != nil {
//		... // report the status in every heartbeat, create layout.Create, and assign no tasks
//	}
//	err = layout.CheckTasks(request.ActiveTasks) // likewise standby and warm-up tasks
//	targets := layout.Assign(members, topology.Options{Standbys: 1})
//
// # Partition counts
//
// A repartition topic has the count that the topology gives it, or else the largest count that flows into it. Subtopologies are
// visited in the order of their ids, and a count is final once it is decided, as in Kafka and in the assignor of classic Streams
// groups. An application that migrates therefore finds its internal topics with the expected counts, even if its topology has
// loops, as foreign-key joins do. Copartition groups then override the derived counts. A subtopology has as many tasks as its
// widest source has partitions, and so many partitions has each of its changelogs.
//
// # Assignment
//
// The sticky assignor gives all members the same number of active tasks, give or take one. Within that limit a task stays with its
// owner, or else goes to the process with the most complete copy of its state. Stateful tasks get standbys in other processes,
// preferably with other values of the rack-aware tags. A process never has two copies of a task. No warm-up tasks are assigned.
//
// # Limits
//
// A topology comes from a client, so its size is bounded ([MaxSubtopologies], [MaxElements], [MaxBytes]), and so is the number of
// its tasks ([MaxTasks]). Error messages and status details name only a few topics.
package topology
