// Package node is the broker. It assembles the core and the features, and is their public interface: [Start] returns a
// [Broker] that runs on a host.Host, which is either the real machine or the simulator.
//
// # Packages
//
// cmd/dev/doclists writes this list from the package comments below internal:
//
//   - activity reports what a broker is doing, for the console and for diagnoses: the last hour of its totals, and the current
//     traffic and consumers of topics.
//   - admission decides when a broker starts work on a produce request (decision 37).
//   - backup copies a running cluster into a bucket, and restores a cluster or a topic from there.
//   - balance plans partition reassignments (decision 78).
//   - batchorder keeps an idempotent producer's batch from overtaking an earlier one that got a retriable error (decision 93).
//   - buckets decides which cluster may write to a bucket, and is the only code that deletes stored records from one.
//   - checkbudget limits the CPU time of schema validation on produce, and shares it among teams (decision 156).
//   - clientusage counts what each client of a broker has done in the last seconds, in bounded memory (decision 103).
//   - clusteradmin serves the APIs with which clients discover the cluster (ApiVersions, Metadata, FindCoordinator) and operators
//     manage it: topics, configs, feature levels, log directories, leader elections, the controller quorum and broker removal.
//   - coordinator runs the coordinators of an internal topic: groups in __consumer_offsets, and transactions in
//     __transaction_state.
//   - copyguard has the decisions by which buckets and tables protect a cluster from a copy of its data directories.
//   - core is the part of the broker that every feature uses: startup and shutdown, request dispatch, authorization, quotas,
//     settings, the view of the cluster, the audit log and metrics.
//   - deadletters writes the dead letters of share groups (KIP-1191).
//   - diskspace measures the free bytes and inodes of a broker's volumes, and decides which writes they allow.
//   - groups serves the APIs of groups and committed offsets: classic groups, consumer groups (KIP-848), the membership and
//     offsets of share groups (KIP-932), and streams groups (KIP-1071).
//   - holdgrant records in which topics a share group's hold and record copies are permitted (decision 101).
//   - holds keeps the retention holds of queues from filling a disk, and tells clients which holds take the space that they lack
//     (decision 152).
//   - holes compares the offset ranges that the replicas of a partition lack, to find those that no repair can fill (decision
//     92).
//   - imports is what mirrors and restores share: partitions that take batches as they are, instead of from producers.
//   - mirror copies topics from another Kafka cluster with the same offsets, and fails over to them.
//   - namespaces gives teams that share a cluster their limits, and shows what they use (decision 150).
//   - queues serves the operator's view of share groups at the leaders of partitions: who holds which records, why a record
//     waits, and the replay of dead letters.
//   - reassignment serves the partition reassignment APIs (KIP-455) and runs the balancer.
//   - records serves the APIs that write and read partitions: Produce, Fetch, ListOffsets, OffsetForLeaderEpoch, DeleteRecords
//     and DescribeProducers.
//   - recovery decides what happens to partitions after replicas or cluster metadata were lost (decisions 89 and 90).
//   - recoveryadmin serves the operator's steps after a recovery; docs/recovering.md has the procedures.
//   - routelimit takes topics off replication.route=bucket while the bucket's latency limits their producers.
//   - routing gives a broker its relay.Relay, through which topics with replication.route=mixed or bucket are replicated.
//   - schemalog keeps a broker's image of the Schema Registry, writes to its topic, and validates produced records against it.
//   - scrub schedules the passes in which a broker verifies its segments.
//   - security authenticates clients with SASL, and serves the APIs that manage ACLs, SCRAM users, delegation tokens and client
//     quotas.
//   - share is what the leader of a partition knows of share groups (KIP-932) beyond the replicated state in package queue: share
//     sessions, lock deadlines, redelivery back-off and the writes in flight (decisions 30, 58 and 69).
//   - shares serves share groups (KIP-932) at the leaders of partitions: ShareFetch, ShareAcknowledge, and the orders of the
//     group coordinators ([share.Leaders]).
//   - statememory divides a broker's memory for state among partitions, groups and transactional ids (decision 96).
//   - tables keeps an Iceberg table for each topic with table.enable=true.
//   - telemetry collects the metrics that clients push (KIP-714), and exports them with the broker's own.
//   - tiering moves the segments of tiered topics to the object store.
//   - transactions serves InitProducerId and the transaction APIs.
//   - txn is the transaction coordinator.
//   - zones counts the bytes that a broker exchanges with other availability zones, by topic and cause.
//   - zonetraffic publishes the counts of package zones: as metrics, and as the report that `millrace zones` gets from each
//     broker (adminapi.CallZones).
//
// Every feature imports core, and core imports no feature. A feature usually receives the features that it calls in its
// constructor. Where that would be an import cycle, or the callee is created later, the caller has a hook instead: an exported
// function field or a Set method, such as tiering.Service.CheckBackups or groups.Service.SetLeaders. The callee's constructor or
// features.go sets it before any feature starts.
//
// This package adds readiness (ready.go), and names the types of core that the caller of Start needs.
//
// # Adding an API
//
//  1. Write the handler as a method of the feature's Service, in api_NN_name.go. Package core describes the rules for handlers.
//  2. Add a route in the feature's feature.go, with the required permissions, the handler and its versions. Use Since if
//     brokers of older releases cannot follow.
//  3. Add its line to TestRoutes, and run go generate ./node, which updates docs/protocol.md.
//
// A route looks like this:
//
//	core.NewRoute(core.Needs(access.Group, access.Read), s.heartbeat, 0, 4)
//
// ApiVersions advertises exactly these versions. The permissions are a declaration only: the handler checks them, because APIs
// differ in what they reject and what they omit. TestStrangersGetNowhere sends every API without permissions.
//
// # Adding an admin operation
//
// An operation that Kafka's protocol lacks, such as a backup, is a named call with a JSON request and response.
//
//  1. Declare its name and its types in millrace/internal/api/adminapi, whose package comment has the compatibility rules.
//  2. Add it to the AdminCalls of its feature. Core authorizes, decodes and audits it before the handler runs.
//  3. Add its line to TestAdminCalls.
//
// A call is declared like this:
//
//	core.Admin(adminapi.CallMirrorStatus, core.OnCluster(access.Describe), s.describe)
//
// core.AdminAudited also takes the text for the audit log. With core.AdminPerResource, the handler authorizes each topic
// and group. The CLI and the console make a call with Call of millrace/internal/client/admin. Other callers pass a transport,
// such as [AdminTransport], to the call's Invoke method.
//
// # Adding a feature
//
//  1. Create internal/NAME with a Service that holds the feature's state. Its constructor New(*core.Broker) fills in a
//     core.Feature: routes, admin calls, peer calls, coordinator key types, metrics, start and stop.
//  2. Append NAME.New(b).Feature to the list in features.go.
//  3. List the package's imports in cmd/dev/hostcheck/imports_test.go, and its peer calls and key types in
//     TestRegisteredNumbers.
//  4. Run go generate ./node, which adds the package to the list above.
//
// Start fails if an API key, an admin call, a peer call number or a key type is registered twice.
//
// # Tests
//
// Unit tests are in the package of their code. Tests that drive a whole broker on the real machine are here, and
// those in the simulator are in node/simtest. Tests with an upper limit on time belong in the simulator.
package node

//go:generate go run millrace/cmd/dev/protocolpage -root ..
//go:generate go run millrace/cmd/dev/doclists -root ..
