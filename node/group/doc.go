// Package group is the group coordinator. It decides who is a member of which group, which partitions a member reads,
// and which offsets are committed.
//
// It is a pure state machine: no I/O, no clock. Time and requests come in with each call; records and answers go out.
//
// # Where its state lives
//
// Groups live in the internal topic __consumer_offsets, in Kafka's record formats (records.go, consumer_records.go).
// [PartitionOf] names the partition of a group. Each partition has one [Coordinator], whose state has two layers:
//
//	image   what the applied log says: committed offsets and stored groups. Every replica has it. It follows from
//	        the log alone.
//	live    what only the partition's leader knows: members that are joining, timers, requests that wait. Elect
//	        builds it from the image, Resign drops it.
//
// A new leader therefore loads nothing. A crash forgets what it makes Kafka forget: a rebalance that was under way.
//
// # The parts
//
// A [Coordinator] hands each request to one of its parts. A part uses those below it:
//
//	deletions          removes groups and offsets: on request, with their topics, when their time is over
//	offsets            commits offsets and reads them
//	consumerProtocol   members of consumer groups
//	classicProtocol    members of classic groups: join, sync, heartbeat, leave
//	operations         the queue of each consumer group's operations
//	groups             the live groups by id
//	topicCheck         which offsets belong to deleted topics, by topic id
//	history            why the last rebalances of each group began
//	journal            the image, and the appends whose fate is open
//	timers             the deadlines of members and rebalances
//	call               the time of the call under way, and its output
//
// # The flow
//
//	c := group.New(group.DefaultConfig(), random)
//	c.SetCluster(cluster, created)                                                   // and whenever the metadata changes
//	for each record of the partition's log { c.Apply(offset, producer, record) }     // replay; every replica
//	out := c.Elect(now)                                                              // this replica leads
//	if c.CheckTopics() { … }                                                         // confirm deletions with current metadata
//
//	out = c.Step(now, group.Input{Tag: 7, Request: &group.SyncRequest{…}})           // a request came
//	out = c.Expire(now)                                                              // c.Deadline() is reached
//	out = c.Committed(now, token, baseOffset)                                        // an append was applied
//	out = c.Failed(now, token, code)                                                 // … or definitely was not
//
// Each of these calls returns an [Output]. The caller handles all of it before the next call:
//
//	out.Appends   batches to append to the partition, in this order; each is atomic and has a token
//	out.Replies   answers to hand out now, by the tag of their request
//	out.Begun     the rebalances that this call began, and why, to be counted and logged
//
// A request gets exactly one reply. It comes at once, or with the fate of an append (Committed, Failed), or when other
// members or a timer end a wait (JoinGroup, SyncGroup). No reply says what is not yet applied. The caller chooses the
// tags: never zero, and unique among the requests that wait.
//
// Each batch of the partition is told once, in the order of the log: by Apply with its records, or by Committed with its
// token. A leader calls Committed only, since all batches are its own. Appends have their fate in the order in which they
// were handed out. An append whose fate is unknown stays open, also after Resign. Its request stays unanswered, and the
// caller may give it up at a timeout of its own.
//
// # Classic groups
//
// The files join.go, rebalance.go, sync.go, leave.go and static.go hold the classic protocol. It has static members
// (KIP-345), known member ids (KIP-394), checks of protocol type and name (KIP-559) and skipped assignment (KIP-814):
//
//	         join                 all joined, or timeout           leader's SyncGroup applied
//	Empty ─────────► Preparing ──────────────────────► Completing ────────────────────────► Stable
//	  ▲   after the  Rebalance ◄─────────────────────── Rebalance                             │
//	  │   initial      │  ▲        join, leave, timeout                                       │
//	  └── delay ───────┘  └───────────────────────────────────────────────────────────────────┘
//	    nobody joined                  join, leave, timeout, changed subscription
//
// A generation is stored once, when its leader's assignment arrives. An empty group is stored, too.
//
// # Consumer groups
//
// In a group of the consumer protocol (KIP-848, in consumer*.go) members do not wait for each other. Three numbers say how
// far everything is:
//
//	group epoch       grows when members, subscriptions, or the topics' partitions change
//	assignment epoch  the group epoch for which the target was computed, by an assignor here (assign.go)
//	member epoch      the assignment epoch whose target the member has reached, as far as others let it
//
// A heartbeat brings a member's wishes. It may move the first two numbers, and takes the member a step (reconcile.go):
//
//	                 target changed,            said that it gave            others gave back
//	                 it must give back          everything back              all that it waits for
//	Stable ───────────────────► Unrevoked ───────────────► Unreleased ────────────────────► Stable
//	   └──────────────────────────────────── nothing to give back ──────────┴──────────────────┘
//
// A member gets a partition only after the former owner has given it back or is fenced. A member is fenced when its
// session has ended, or when it took longer than its rebalance timeout to give back. Time alone gives nothing. Owners
// follow from records (consumer_records.go), so that every replica knows them.
//
// The image and the leader hold a consumer group in the same type. The leader is ahead by one batch at most
// (operations.go): operations on a group run one after the other, and what comes while a batch is open goes into the next.
// A batch that fails takes the leader's group back to the image's.
//
// A consumer group may have members of the classic protocol (consumer_classic.go). The first member of the consumer
// protocol makes a classic group a consumer group. When the last one leaves, the group is a classic one again (migrate.go).
//
// # What is told beside Kafka's protocol
//
// [StoryRequest] tells why a group's last rebalances began, whom it waits for, and its offsets. The reasons are in the
// leader's memory, bounded, and gone with its leadership. [ObserveRequest] tells how many groups there are and all their
// offsets, from which package node measures lag.
//
// # What differs from Kafka
//
//   - A consumer group that becomes a classic one always rebalances. Its members keep what they have, not their target:
//     otherwise two could have the same partition.
//   - A classic group that becomes a consumer group is always assigned anew, since its topics may have grown.
//   - The hash of the topics' metadata is another one, so that a group that moves between Kafka and here is assigned once
//     more. Racks are not in it, since no assignor looks at them.
//   - Assignors take members in the order of their ids. Kafka takes them in the order of a hash table.
//   - A regular expression whose program is too large for the topics is refused or matches nothing.
//
// Apply skips records of types that this package does not know.
package group
