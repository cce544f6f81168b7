// Package group is the group coordinator. It manages group membership, partition assignment and committed
// offsets.
//
// It is a pure state machine without I/O or a clock. Each call takes the time and a request, and returns
// records and responses.
//
// # State
//
// Groups are stored in the internal topic __consumer_offsets, in Kafka's record formats (records.go,
// consumer_records.go). [PartitionOf] returns a group's partition. Each partition has one [Coordinator],
// whose state has two layers:
//
//	image   committed offsets and stored groups, derived from the applied log alone. Every replica has it.
//	live    the leader's transient state: joining members, timers, pending requests. Elect builds it from
//	        the image, and Resign drops it.
//
// A new leader therefore loads nothing. A crash loses the same state as in Kafka: a rebalance in progress.
//
// # Components
//
// A [Coordinator] dispatches each request to one of its components. Each uses only those below it:
//
//	deletions          removes groups and offsets: on request, with their topics, and on expiry
//	offsets            commits and fetches offsets
//	kindProtocol       share groups and streams groups, through package kind
//	consumerProtocol   members of consumer groups
//	classicProtocol    members of classic groups: join, sync, heartbeat, leave
//	operations         the operation queue of each group that is not a classic one
//	groups             the live groups by ID
//	topicCheck         detects offsets of deleted topics, by topic ID
//	history            the causes of each group's recent rebalances
//	journal            the image, the pending appends, and the memory and creator of each group (size.go)
//	timers             the deadlines of members and rebalances
//	call               the time and the output of the current call
//
// # Usage
//
//	c := group.New(group.DefaultConfig(), random)
//	c.SetCluster(cluster, created)                                                   // and whenever the metadata changes
//	for each record of the partition's log { c.Apply(offset, producer, record) }     // replay; every replica
//	out := c.Elect(now)                                                              // this replica leads
//	if c.CheckTopics() { … }                                                         // confirm deletions with current metadata
//
//	out = c.Step(now, group.Input{Tag: 7, Request: &group.SyncRequest{…}})           // a request arrived
//	out = c.Expire(now)                                                              // c.Deadline() is reached
//	out = c.Confirmed(now, current)                                                  // after ConfirmConfig
//	out = c.Committed(now, token, baseOffset)                                        // an append was applied
//	out = c.Failed(now, token, code)                                                 // … or definitely was not
//
// Each of these calls returns an [Output], which the caller must handle completely before the next call:
//
//	out.Appends   batches to append to the partition, in order; each is atomic and has a token
//	out.Replies   responses to send now, by request tag
//	out.Begun     rebalances that this call started, with their causes, for metrics and logs
//	out.Work      work outside the partition, such as orders to the leaders of a share group's partitions
//
// Each request gets exactly one reply: immediately, with the outcome of an append (Committed, Failed), or
// when other members or a timer end a wait (JoinGroup, SyncGroup). A reply never exposes state that is not
// yet applied. The caller chooses the tags, which must be nonzero and unique among pending requests.
//
// The caller reports each batch of the partition once, in log order: to Apply with its records, or to
// Committed with its token. A leader calls only Committed, because all batches are its own. Outcomes are
// reported in the order in which the appends were issued. An append with an unknown outcome stays pending,
// even after Resign. Its request gets no reply, and the caller may time it out.
//
// # Classic groups
//
// The classic protocol is in join.go, rebalance.go, sync.go, leave.go and static.go. It supports static
// membership (KIP-345), required member IDs (KIP-394), protocol type and name checks (KIP-559) and skipped
// assignment (KIP-814):
//
//	         join                 all joined, or timeout           leader's SyncGroup applied
//	Empty ─────────► Preparing ──────────────────────► Completing ────────────────────────► Stable
//	  ▲   after the  Rebalance ◄─────────────────────── Rebalance                             │
//	  │   initial      │  ▲        join, leave, timeout                                       │
//	  └── delay ───────┘  └───────────────────────────────────────────────────────────────────┘
//	    nobody joined                  join, leave, timeout, changed subscription
//
// A generation is stored once, when its leader's assignment arrives. An empty group is also stored.
//
// # Consumer groups
//
// With the consumer protocol (KIP-848, in consumer*.go), members do not wait for each other. Three epochs
// track progress:
//
//	group epoch       increases when members, subscriptions or the topics' partitions change
//	assignment epoch  the group epoch for which a server-side assignor computed the target (assign.go)
//	member epoch      the assignment epoch whose target the member has reached, as far as others allow
//
// A heartbeat carries a member's subscription. It may advance the first two epochs, and it reconciles the
// member by one step (reconcile.go):
//
//	                 target changed,            member confirmed             others released all
//	                 member must revoke         the revocation               that it waits for
//	Stable ───────────────────► Unrevoked ───────────────► Unreleased ────────────────────► Stable
//	   └──────────────────────────────────── nothing to revoke ─────────────┴──────────────────┘
//
// A member gets a partition only after the previous owner has revoked it or has been fenced. A member is
// fenced when its session expires, or when it exceeds its rebalance timeout while revoking. Elapsed time
// alone never transfers a partition. Ownership is derived from records (consumer_records.go), so every
// replica knows it.
//
// The image and the leader use the same type for a consumer group. The leader is at most one batch ahead
// (operations.go): operations on a group run sequentially, and those that arrive while a batch is pending go
// into the next batch. A failed batch rolls the leader's group back to the image.
//
// A consumer group can have members that use the classic protocol (consumer_classic.go). The first
// consumer-protocol member upgrades a classic group to a consumer group, and when the last one leaves, the
// group is downgraded again (migrate.go).
//
// # Share groups and streams groups
//
// These are implemented in the packages sharegroup and streamsgroup, against the interfaces of package kind.
// Their requests arrive in a [KindRequest] and share the operation queue of consumer groups. kind_table.go
// holds their state, and kind_protocol.go evaluates their operations. A further kind needs a package and an
// entry in the list in kind_table.go.
//
// # Diagnostics beyond the Kafka protocol
//
// [StoryRequest] returns the causes of a group's recent rebalances, the members that it waits for, and its
// offsets. The causes are kept in the leader's memory, are limited in size, and are lost with its leadership.
// [ObserveRequest] returns the number of groups and all their offsets, from which the broker computes
// consumer lag. [ReadersRequest] returns the groups that read some topics.
//
// # Differences from Kafka
//
//   - A downgrade to a classic group always rebalances. Members keep their current assignment, not their
//     target; otherwise two could own the same partition.
//   - An upgrade to a consumer group always recomputes the assignment, because its topics may have gained
//     partitions.
//   - The topic metadata hash differs, so a group that migrates between Kafka and Millrace gets one extra
//     assignment. The hash omits racks, because no assignor uses them.
//   - Assignors process members in ID order. Kafka uses hash table order.
//   - A regular expression whose program is too large for the topics is rejected or matches nothing.
//
// Apply skips records of unknown types.
package group
