// Package sim is a deterministic simulator in one thread: a seeded scheduler, virtual time, and disks and networks with
// faults. It implements node/host, so the broker's production code runs in it unchanged, and identically for each seed.
// Waiting costs no real time; docs/simulation.md has the measured speed.
//
// # Worlds
//
// A [World] has nodes. A [Node] has a disk that outlives its processes, its own clock, and at most one incarnation: the
// life of one process, from [Node.Boot] to [Node.Crash]. The tasks, file handles, connections and waiters of a dead
// incarnation are inert.
//
// Tasks are coroutines of [iter.Pull], and one runs at a time. Every wait, every I/O and every operation on a type that tasks
// share is a yield, at which the scheduler may continue the task, switch to another, or crash the node. A dead node's tasks
// are unwound by a private panic, so deferred code runs, with inert handles.
//
// # Determinism
//
// Every random draw is keyed: H(seed, node, incarnation, site, counter). A new line of code, or one fault less, does not
// shift the draws of other sites. The world hashes every scheduling choice and the bytes and time of every I/O. Two runs
// of one seed must have the same hash, also in different processes.
//
// etcd's raft draws its election timeouts from crypto/rand.Reader. A world replaces that variable from New to Close, so a
// process runs one world at a time, and tests that use one cannot be parallel.
//
// # Disks
//
// A file has the contents that the node sees (the page cache), the contents that would survive a power failure, and the
// unsynced writes between them. A power failure keeps, tears (at 512-byte sectors) or loses each of these writes, in any
// order, and likewise changes of sizes and directories. Two writes to one sector keep their order, since a device writes
// the sector that the cache holds. Killing only the process keeps the cache. As on Linux, a failed fsync discards the dirty
// pages while the cache continues to show them.
//
// A drive can also lose synced writes, misdirect them, or return stale data (disk_lies.go).
//
// A disk can be slow, stalled, full, failing, corrupt (a bit of a synced sector flips), partly unreadable, copied, replaced
// and restored; see [DiskFaults], [Node.Rot], [Node.BadSector] and [Node.ReplaceDisk].
//
// # The network
//
// File ranges are read when they are sent, and remain references until the peer has read them: truncation and buffered
// writes change them in transit ([Options.Altered], [Node.SetBufferedDirectIO]).
//
// Bytes arrive late and in chunks, down to single bytes, and windows are limited. Connections break in the middle of a
// frame, dials are refused, links stall, and a node without power is silent. Two nodes have a link in each direction, which
// can be cut ([World.Cut]), held back or slowed. A connection that outlives a cut loses nothing, as TCP retransmits. Window
// updates travel over the opposite link, so a node that can send but not receive stops when its window is full. One end of
// a connection can break alone ([World.HalfOpen]).
//
// A node has a name and an address, which it can change or swap with another ([World.MoveAddress], [World.SwapAddresses]).
// Its look-ups can be slow, fail, or return the addresses of an earlier time ([NameFaults]).
//
// # Hardware
//
// By default, operations have a delay but never wait for each other. [Node.SetHardware] gives each of a node's volumes
// a queue of limited throughput (volume.go, hardware.go), and each direction of its network a bandwidth that its
// connections share equally (shared_link.go). Direct and durable I/O
// occupy the volume at once, buffered writes at their sync, and buffered reads and sent file ranges if they miss the
// page cache (page_cache.go). A node without limits runs none of this code.
//
// # Pauses
//
// [Node.Pause] stops a node's tasks, while time, the other nodes and its kernel (which accepts connections and bytes) continue.
package sim
