// Package hosted is the state machine of a shard: the partitions that one replica hosts, with their producers,
// transactions, queues and retention. It decides what may be proposed, and applies what is committed. It knows no Raft:
// package shard orders, stores and sends the entries, and defines the terms. Decision 149 has the reasons for the
// boundary.
//
// # The three types
//
//	Handle       any task       submits requests, runs queries in the shard's task, and reads what that has published
//	Admitter     shard's task   on the leader: keeps the backlog of requests, and turns them into entries or errors
//	Partitions   shard's task   on every replica: applies committed entries, and captures checkpoints and snapshots
//
// The replica calls the last two. They see it only as a [Replica], and the Handle reaches its task only through an
// [Inbox]. The tests implement both without Raft or a WAL (replica_test.go).
//
// # The way of a batch
//
//	Handle.AppendFrom    makes a Request, which the inbox passes to Admitter.Enqueue; the caller gets a Pending
//	Admitter.Build       checks the request, assigns its offset, and packs it into a Proposal with a Waiter
//	                     (the replica proposes the entry to Raft)
//	Partitions.Stage     writes a large batch to its segment, so that the WAL need only refer to it (staging.go)
//	                     (the replica stores and sends the entry, until a majority has it)
//	Partitions.Apply     appends the batch to the partition's log; FinishApply shows it to readers
//	                     (the replica completes the Waiter)
//
// # Admission
//
// The appended state of a partition is its next offset, tail segment and producer table, including all batches that are
// proposed (admission.go). It is valid for one leadership term, and is derived from the applied state. Admission reads
// the wall clock, the topic's settings, the free disk space and the [StateBudget], and puts what it has decided into
// the entry. The replicated state that apply produces depends on the entries alone.
//
// A batch from a client has an [Origin]. It is dropped from the backlog if that client has given up, and batches of
// light clients and of coordinators may pass it (backlog.go). The batch of an unknown producer may be held while the
// other brokers are asked whether they have rejected an earlier one (batch_order.go).
//
// A deposed leader lacks later batches, so an error that clients do not retry is a [Refusal], which the replica returns
// only once a majority has confirmed its leadership. A conditional append (conditional.go) is compared with the
// appended state, after the check for duplicates. Its Refusal also waits until the batches that it counts are applied.
//
// # Checkpoints and snapshots
//
// The replica decides when, and writes the state records that it gets:
//
//	checkpoint          Partitions.Capture, Checkpoint.Collect in another task, and Partitions.Checkpointed once durable
//	outgoing snapshot   Partitions.Manifests
//	incoming snapshot   Partitions.PrepareSnapshot, PendingSnapshot.Apply for each unapplied entry, a checkpoint, and
//	                    Partitions.Install
//
// The shard's task does no disk operation (decision 61). If [Partitions.NeedsDisk] reports that an entry needs one, the
// replica has the [DiskReads] run in another task first.
//
// # Migration
//
// A reassignment moves a partition from one shard to another, as the catalog directs; package store drives it. The
// partition's stage in each shard is replicated state:
//
//	old shard   Open ─ expect ─► Expected ─ seal ─► Sealed ─ leave ─► gone      release leads back to Open
//	new shard   gone ─ prepare ─► Incoming ─ copy ... ─ the last prepare ─► Arrived ─ settle ─► Open
//
// Every record carries the number of its move, and records of another move are ignored. An incoming partition does not
// take its replica out of the ISR. Its files are in a directory of their own, named after the move that brought it: its
// home.
//
// # Queues
//
// The state of a share group in a partition (package queue) is replicated with the partition
// (queues.go). It changes only by entries: queue actions, a new log start, a drop. A checkpoint has a record for each
// queue that changed, so an acknowledgement does not rewrite the partition's producers. Snapshots and the last prepare
// of a migration carry the queues in the partition's manifest, unless state records have carried them. Actions are
// refused once the seal of the partition is admitted.
//
// Admission keeps every queue within its log. Actions are logged after the batches that they name, so a log that loses
// its end loses those actions too. The size limits, and a full disk, refuse only actions that hand out or reopen
// records or create queues. A migration may take a shard above its limit.
//
// # Remote storage and imports
//
// A partition's list of remote extents changes only by entries (remote.go), and travels in its manifest. So does its
// import state (import.go): while that is active, the partition takes batches as they are from a mirror or a restore,
// and none from clients.
//
// # History
//
// A leader's first batch in a partition follows a record with a random ID (history.go, package
// history). An import step follows one with its source's IDs, unless the partition's last ID goes on.
package hosted
