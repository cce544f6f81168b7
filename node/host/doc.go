// Package host defines the host interface, through which Millrace accesses time, concurrency, disk, network
// and randomness.
//
// Storage, replication, coordination and network code never start a goroutine, read a clock, open a file or
// socket, or generate random numbers directly. They use the [Host] that they are given. There are two
// implementations: node/host/machine (goroutines, files, TCP) and sim (a seeded scheduler, virtual time, and
// disks and networks with injected faults). The same broker code runs on both.
//
// # Tasks and sharing
//
// A task is ordinary blocking code started by [Tasks.Go]. Each mutable object is owned by one task. Tasks
// share state only through the types in this package:
//
//	Queue[T]     many producers, one consumer that takes everything queued (natural group commit)
//	Future[T]    a value set once and awaited by any number of tasks
//	Snapshot[T]  immutable values published by one writer
//	Counter, Gauge, Histogram   metrics
//	Ref          a reference count that can be acquired only while it is nonzero
//	Buffer       reference-counted, 4096-aligned pooled memory, not to be used after Put or the last
//	             Release; off-heap for large, long-lived allocations ([Memory])
//
// Every operation on these types starts with [Tasks.Yield]. In production that is a no-op. In the simulator
// it is a point where another task may run or the node may crash. Without it, simulated code would be atomic
// between waits, which production code is not.
//
// # Disk
//
// Files have no cursor: every call takes an offset, so a file can be shared and sent concurrently. A write is
// durable only after Sync of its file, after SyncAll of the disk, or, for a file opened with [Mode.Durable],
// when WriteAt returns. A file name is durable only after SyncDir of its directory. A failed Sync must not be
// retried, and the file must be treated as lost, because the kernel may have dropped the dirty pages.
package host
