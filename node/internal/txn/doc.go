// Package txn is the transaction coordinator. It tracks the producer ID and epoch of each transactional ID,
// the partitions in its transaction, and whether that transaction commits or aborts. Like package group, it
// is a pure state machine: each call takes the time, and returns records, responses and work for the caller.
//
// # State
//
// Each transactional ID is one record in the internal topic __transaction_state, in Kafka's formats
// (records.go). Each partition of that topic has one [Coordinator]; PartitionOf in package group selects the
// partition.
//
// # Transaction states
//
//	       a partition joins          EndTxn, or the timeout            each partition has its marker
//	Empty ───────────────────► Ongoing ───────────────────► Prepare… ────────────────────────────────► Complete…
//	  ▲                           ▲                                                                       │  │
//	  │                           └───────────────────────── a partition joins ───────────────────────────┘  │
//	  └──────────────────────────────────────── InitProducerId ──────────────────────────────────────────────┘
//
// A transaction is decided when its Prepare… record is applied. Every later step only carries out the
// decision and is idempotent: a new coordinator resends the markers to all partitions.
//
// # Usage
//
//	c := txn.New(config, newID)
//	for each record of the partition's log { c.Apply(key, value, creator) }
//	out := c.Elect(now, leaderEpoch)
//
//	out = c.Step(now, tag, request) · c.Expire(now) · c.Committed(now, token) · c.Failed(now, token, code)
//	out = c.Marked(now, mark, partition)     a partition has a marker, or is gone
//	out = c.Confirmed(now, current)          the configuration is confirmed, so idle IDs may expire
//
// Each call returns an [Output]. Appends and Replies are as in package group. Marks are markers to write,
// with retries, until each partition has one.
//
// The state of a transactional ID changes only when a record is applied, and it has at most one pending
// append. Requests that arrive during an append, or while markers are being written, wait for a limited time
// and then fail with CONCURRENT_TRANSACTIONS.
//
// # Late requests
//
// In version 1 of the transaction protocol, requests do not distinguish the transactions of one epoch, so a
// late EndTxn would end the next transaction. However, a client uses a new connection only after abandoning
// the old one. The coordinator therefore ignores a request from a connection older than the newest one that
// this producer has used here, and that connection is closed.
//
// # Torn transactions
//
// After a return to snapshots, a coordinator and a partition may be from different moments. The
// batch that completes a transaction therefore has a receipt for each of its partitions: where that log ended once it had
// the marker (receipts.go). A new leader compares each partition with its receipt, before it sends a marker there
// (tears.go). docs/decisions/0056 has the reasons.
//
// # Epochs
//
// A producer's epoch is bumped by each InitProducerId, at the end of each transaction with protocol version 2
// (KIP-890), and when the coordinator ends a transaction on the producer's behalf. The coordinator and the
// partitions reject requests with an older epoch. The highest epoch is never issued: it is reserved for the
// markers of the last transaction, after which a new producer ID starts at epoch 0.
//
// A leadership issues epochs only of the producer IDs that it has generated itself. The first bump after an
// election therefore changes the producer ID, as the last epoch does. So two instances never hold the same ID
// and epoch, even if the log has returned to a snapshot (producer_ids.go).
package txn
