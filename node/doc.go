// Package node is the broker: it wires the rooms together and answers Kafka's requests.
//
// # The parts
//
//	Broker         a running node, with the handlers of all APIs
//	settings       what is configured, by the program, by properties and dynamically (settings.go)
//	view           what this node makes of the cluster: leaders, present nodes, partitions here (cluster.go)
//	topics         makes topics (topics.go)
//	groups         finds the coordinators of groups and measures lag (groups.go, groups_lag.go)
//	transactions   finds the coordinators of transactions and brings markers (transactions*.go)
//	sessionSlots   the fetch sessions of all connections (fetch_slots.go)
//	metrics        what the node counts itself (metrics*.go)
//	readiness      whether clients should be sent here (ready.go); health.go judges the whole cluster
//	auditor        tells who changed what and who was refused (audit*.go)
//
// # The way of a request
//
// net/server reads a frame and calls [Broker.handle] in the connection's read task. That finds the API in the table of routes
// (routes.go), decodes the body, and makes a call. A handler is
//
//	func (b *Broker) heartbeat(c *call, q *wire.HeartbeatRequest) wire.Message
//
// A handler runs in the connection's write task, one at a time per connection, after the requests before it were answered.
// So it may wait, and what it reads is at least as new as every answer that the client has seen. It waits for a future with
// await or outlast, for a state with waitUntil (call.go). It gives up when c.ending() says so: the client has gone, or the node
// is stopping. Any other wait goes between c.beginWait and c.endWait, or the client's
// request quota pays for it. A handler returns nil when nothing is to be answered.
//
// Produce alone has two stages. Its begin runs in the read task and puts the batches in line in their shards, so that
// pipelined produces overlap. Its finish waits for their fate in the write task.
//
// # Several nodes
//
// Any broker answers any request. What clients are told about leaders, replicas and brokers is what this node has heard. It is
// never waited for and may be a moment old; leader epochs tell clients old from new.
//
// A change of the catalog goes to the catalog's leader and is answered when it is applied here. It is decided on the newest
// image (decidingCatalog). Administrative reads are answered from the newest image, too (newestCatalog).
//
//	Produce             only where the partition is led. Elsewhere the answer is NOT_LEADER_OR_FOLLOWER with the leader,
//	                    for which it waits half a second if there is none. What follows a refused batch is refused, too
//	                    (produce_order.go)
//	Fetch               from any replica, below its applied end (fetch_replicas.go). Above it the fetch waits. An offset is
//	                    said not to exist only after the replica has confirmed that it is up to date
//	ListOffsets, OffsetForLeaderEpoch, committed offsets, lists and descriptions of groups
//	                    only where the partition is led, after a ReadIndex of its shard. A leader that was deposed and does
//	                    not know it says nothing
//	coordinators        every node has a task for each partition of __consumer_offsets and __transaction_state. It answers
//	                    where the partition is led and says NOT_COORDINATOR elsewhere. A new leader reads the partition
//	                    from its own log before it answers. A commit is answered when it is applied. What would end a
//	                    transactional producer is said after a ReadIndex
//
// Without a majority of its replicas a partition has no leader. What is applied can be read all the same (leaderless.go).
//
// Each node measures the lag of the groups that it coordinates (groups_lag.go). DescribeGroups tells it in a tagged field,
// with the reasons of rebalances (groups_told.go), and so do the metrics.
//
// A node that stops in order moves its leadership away first, tells who still comes where to go, and then closes.
//
// # APIs
//
// Each API key has a file of its own, api_NN_name.go, and a line in the table of routes:
//
//	on(needs(access.Group, access.Read), (*Broker).heartbeat, 0, 4)
//
// The line declares the rights that a client needs, the handler, and the versions that the handler knows. ApiVersions
// advertises exactly these versions, and docs/protocol.md is made from them. Handlers ask for the rights
// themselves, since answers differ in what is refused and what is left out (access.go). TestStrangersGetNowhere sends every
// API without rights.
//
// # Rights
//
// Package access decides by the entries of the catalog's image. Produce, fetch sessions and waiting fetches keep a decision
// until Image.Access changes. A change of the catalog names the Access on which it was allowed, and is checked again when that
// is old. The answer to a change of entries waits until every broker that can be heard has them, at most a second. A broker
// that does not hear the catalog goes on with the entries that it has.
package node

//go:generate go run millrace/cmd/dev/protocolpage -root ..
