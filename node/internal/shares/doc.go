// Package shares serves share groups (KIP-932) at the leaders of partitions: ShareFetch, ShareAcknowledge, and the orders of the
// group coordinators ([share.Leaders]). The decisions are those of package share; the replicated state is package queue's.
//
// # Tasks
//
// One task, started by the first request, owns all share sessions and the queues that this broker leads (leader.go). It proposes
// their writes and runs their timers, and never reads the log or calls another broker. Handlers run in their connection's write
// task and pass it functions. A fetch goes through these steps:
//
//	leader      advances the session, proposes the acknowledgements, plans a delivery and gives the fetch the queue's turn
//	write task  reserves memory, reads the batches, checks the ACLs again and charges the quota
//	leader      proposes the take and ends the turn
//	write task  responds when acknowledgements and takes are applied
//
// Accepts and the next take are proposed without a wait between them, so they usually share a write to the disk. Batches go out by
// reference, unless less than half of one is acquired or some of it is early: the response then has a new batch of only the
// acquired records (inspect.go). Plans go around records that cannot be delivered for now (obstacles.go).
// A delivery whose response is not sent does not count.
//
// A turn of an ordered queue also reads the keys of the next records (keys.go), and takes batches from a cache (batch_cache.go).
// A member's pace limits what a fetch gets, and how long it waits (pacing.go, ready_keys.go).
//
// The HTTP server fetches and acknowledges without a session (sessionless.go), and with times that its workers choose
// (chosen.go). Those are compared with the retention (expiry.go).
//
// # Coordinators
//
// Before a leader delivers from a queue it asks the group's coordinator for the subscription, and opens the queue if it is missing
// or older (open.go). A reset or close that arrives meanwhile voids the answer, so an open never revives a deleted queue.
//
// # Changes of leader
//
// Locks outlive a leader. Clients drop their acknowledgements when they learn that the leader has changed, so a planned transfer
// and a graceful stop first stop delivering and wait up to five seconds for them (transfer.go). A former leader forwards those that
// still reach it. A reassignment does not wait, and relies on forwarding.
//
// # Peer calls
//
// All are JSON.
package shares
