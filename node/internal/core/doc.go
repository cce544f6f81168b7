// Package core is the part of the broker that every feature uses: startup and shutdown, request dispatch, authorization,
// quotas, settings, the view of the cluster, the audit log and metrics. Features plug in through [Feature]; core imports none
// of them.
//
// # Request handling
//
// Package net/server reads a frame and calls Broker.handle in the connection's read task, which looks up the [Route], decodes
// the body and creates a [Request]. A handler has the form
//
//	func (s *Service) heartbeat(c *core.Request, q *wire.HeartbeatRequest) wire.Message
//
// It runs in the connection's write task, after all earlier requests of the connection have their responses. It may therefore
// block, and what it reads is at least as new as every response that the client has seen. It returns nil to send no response.
//
// A handler waits for a future with [Await] or [AwaitOutcome], and for a condition with [WaitUntil]. It gives up when
// [Request.Closing] reports that the client has disconnected or the broker is stopping. Every other wait must be enclosed in
// [Request.BeginWait] and [Request.EndWait], or it is charged to the client's request quota.
//
// A staged route ([NewStagedRoute]) runs its first stage in the read task, in the order of arrival. Produce uses it to overlap
// pipelined requests, and SASL to change the principal before the next request is read.
//
// # Cluster metadata
//
// Any broker accepts any request. Leaders, replicas and brokers are reported from the local [View], without waiting, and may be
// slightly stale; leader epochs let clients detect that.
//
// The catalog is the cluster metadata. A change is validated against [Request.LinearizableCatalog], forwarded to the
// controller by [Request.ChangeCatalog], and acknowledged once it is applied locally. Administrative reads use
// [Request.LatestCatalog]. Reads of partitions that must not be stale wait for a [ReadBarrier], which a deposed leader cannot
// pass.
//
// # Coordinators
//
// Every broker has a task for each partition of __consumer_offsets and __transaction_state. The task serves requests while the
// broker leads the partition, and responds with NOT_COORDINATOR otherwise. A new leader first replays the partition from its
// local log. A [CoordinatorType] makes such a topic known to FindCoordinator.
//
// # Authorization
//
// Package access evaluates the ACLs of a catalog image. Produce, fetch sessions and waiting fetches cache a decision until
// Image.Access changes. A metadata change records the Access under which it was authorized, and is checked again if that is
// outdated. The response to an ACL change waits up to a second for every reachable broker to apply it. A broker that is cut
// off from the controller keeps using the ACLs that it has.
//
// # Loss of quorum
//
// A partition without a majority of its replicas has no leader, but its applied records stay readable (leaderless.go).
// redirection.go describes how the clients of an isolated broker find the others.
package core
