// Package store runs all shards of a node. A [Set] opens the data directory, forms the cluster with the other nodes,
// and starts a shard.Shard for each replica that the catalog (the cluster metadata, replicated by shard 0) assigns to
// this node. The leader of shard 0 is the active controller.
//
// Package recovery makes the decisions after a loss, and package voters chooses the controller quorum. This package
// collects their inputs and acts on the results. Packages datadir and diskspace manage the directory and its free
// space.
//
// # Terms
//
//	shard       a Raft group that replicates many partitions; it is quiesced (gets no ticks) while idle
//	image       an immutable version of the catalog; a node's local image may be stale
//	read index  a Raft read, after which the local image has everything that was committed before it began
//	task        a goroutine of the host interface; it sleeps on a waiter, and yields where the simulator may switch tasks
//	links       the connections to the other nodes (peers), which carry calls (RPCs) and one-way messages
//	level       the feature level, which selects the formats on disk and between nodes
//	checkpoint  a shard's applied state, written to the write-ahead log (WAL) so that older entries can be discarded
//	epoch base  a partition's leader epoch minus its shard's Raft term
//	hole        a range of offsets that a replica lacks; a partition without holes is complete
//	fill        a segment file that a repair writes to close a hole
//	move        the reassignment of a partition from a source shard to a destination shard; it has a number, and is
//	            decided once the catalog has made the destination the owner
//	place       a partition's log and stage in one local shard
//	stage       Open normally; during a move Expected, then Sealed (no more writes) in the source, and Incoming, then
//	            Arrived in the destination
//	manifest    a partition's state without its records: offsets, leader epochs, producers and share group queues
//	stray       a partition in a shard that a recovered catalog does not name as its owner
//	generation  of the cluster: 1, plus one for each catalog recovery; of a segment file: distinguishes its rewrites
//	fenced      of a broker: hidden from clients; of a shard: stopped permanently after the loss of its quorum
//	withdrawn   of a broker: refuses clients and is fenced, because its disk is stalled or its image is stale
//	demoted     of a broker: leads only the shards that no other broker can
//	retired     of a replica: no longer takes part in Raft, because it lost acknowledged entries, is from another
//	            history, or obeys a fence
//
// # Tasks
//
// These tasks run beside those of the shards:
//
//	checkpointer         checkpoints all shards, and paces the erasure of the WAL's obsolete records
//	metadata-reconciler  applies the catalog to the shards: starts them on every member, configures their partitions,
//	                     and creates and drops partitions in the shards that this node leads; on the active controller,
//	                     purges expired deleted topics (purge.go)
//	partition-creator    registers the first leader epoch of new partitions in the catalog (creator.go)
//	reassignments        move partitions into the shards that this node leads, and drop those that have left
//	                     (package reassign)
//	clock-comparison     reads the voters' clocks (clock.go)
//	raft-ticker          ticks the Raft clock of the shards that are not quiesced
//	free-space-monitor   monitors free disk space
//	disk-monitor         with disk-probe, detects a stalled or slow disk and stale metadata (package diskhealth)
//	wal.position         records in the data directory how far a separate WAL has come (package datadir)
//	write-error-monitor  stops the node when segments or the WAL can no longer be written, even if the node is idle
//	retention            with deletion-policy and log-cleaner, deletes what configs allow (package cleaning)
//	replica-repair       with scrub, finds corrupt segments and fetches missing records (package repair)
//	leader-tracker       tracks which nodes are reachable and which shards they lead, and chooses the links
//	broker-heartbeats    sends this broker's heartbeats; on the active controller, fences brokers
//	preferred-leaders    returns leadership to preferred leaders
//	fenced-failover      takes leadership from fenced brokers
//	broker-discovery     discovers brokers that the local catalog does not list yet (discovery.go)
//	peer-levels          asks the peers of older releases for their feature level (old_peers.go)
//	peer-addresses       keeps the links in step with the catalog's peer addresses
//	feature-level        records the feature level and the membership in the meta file
//	quorum-voters        on the active controller, maintains the controller quorum (voters.go)
//	replica-rebuild      on the active controller, restores the replicas of replaced disks (package rescue)
//	broker-replacement   on the active controller, records that an automatically replaced broker is in sync
//	                     (replacement.go)
//	replica-takeover     claims and releases the grants of shards with two replicas (grants.go)
//	stray-adoption       reports strays that no leader reclaims (package reassign)
//	leftover-replicas    drops the unused replicas of shards that can never have a leader again (package rescue)
//	copy-review          compares the copies that are set aside with their partitions (package repair)
//	shard-recovery       on the active controller, recovers shards that have lost their quorum (package rescue)
//
// The local catalog image may be stale. The reconciler therefore drops a partition that is absent from the image only
// after a read index, started after the partition was seen, has proven the image current.
//
// # Membership
//
// Every node has a replica of the catalog. Raft's configuration determines the voters, and the shard record persists
// it. The lists in the file "meta" and in the catalog image supply their addresses.
//
// The initial nodes bootstrap the cluster (bootstrap.go). A node without a cluster asks every peer for its identity:
//
//   - When all peers report that they have no cluster either, the node with the lowest id creates one. It generates the
//     cluster id and writes it to its meta file, with the node and directory ids of all peers.
//   - The others find a bootstrapped node that lists them, copy that to their own meta file, and start their replica.
//
// Each step is one durable write, and an interrupted node resumes by asking again. No cluster is created while a peer
// is unreachable, or reports a cluster that knows this node with a different directory: a node whose disk was wiped
// never votes again.
//
// A broker whose directory was declared lost restarts with its original peer list. The peers' responses may be stale,
// so the catalog decides whether to readmit it, and startup waits for an active controller.
//
// Later nodes join (join.go). An empty node connects to any broker as a guest, which may send only join requests:
//
//   - The catalog admits its data directory and assigns its replica number. The request is idempotent per directory.
//   - The node writes the cluster id, the replica number and the peer addresses to its meta file. Only then does it
//     talk to Raft.
//   - Once the node is reachable, the active controller adds it as a learner and sends it its first catalog state.
//
// A broker that was offline may find that the active controller joined in the meantime, and only that controller could
// replicate the news. The broker then gets the member list from any other broker, with a join request, and accepts the
// controller (discovery.go).
//
// The active controller also chooses the voters (voters.go): one, three or five replicas, spread over racks. A
// directory that was declared lost never returns; the catalog records it permanently. Its broker joins with a new
// directory and regains the vote through joint consensus. Its partitions are reassigned to shards that include the new
// directory (package rescue).
//
// With automatic replacement, an empty node first asks as a guest to have its old directory declared lost
// (replacement_request.go). The active controller does that once the directory has been unreachable for a set time, no
// other replacement is unfinished (replacement.go), and a majority of each of its shards confirms that it is complete
// without it (replacement_confirm.go). The node then joins. docs/decisions/0055 gives the reasons.
//
// A node whose peer address has changed can dial the others, but cannot register until they dial it. It announces the
// address on its own connections, and they use that until the catalog has it (address.go).
//
// A node that is pinned to a cluster id never creates a cluster, and joins no other (pin.go).
//
// A single node accepts joins if it has a peer address. Its cluster tasks sleep until the catalog lists a second node.
//
// The meta file has a boot count, which is durable before the node contacts a peer. An old copy of a directory has a
// lower count than the catalog has seen; a clone has the same count and a different incarnation. Both are rejected
// (admit.go). Further starts would raise the count until it passes, so a rejected node creates the empty file
// "refused-copy", and does not start while that exists (refused_copy.go).
//
// # Migration
//
// A node runs only at level.Oldest and above. With Options.Migrate, an older directory first waits unchanged for a majority
// of the voters (migration_wait.go), and then records that level in its meta file. Whenever the recovered catalog is
// below that level, Open runs the catalog alone until it has been raised (migration.go). Decision 125 gives the reasons.
//
// # Exits caused by peers
//
// Anything may answer at a peer's address, so a node exits only on evidence about itself (rejection.go). These are all
// the cases. A member exits if:
//
//   - a peer proves, with the cluster secret, that it has seen a later start of this data directory, or that the process
//     on its original still responds;
//   - a peer of its cluster says that this data directory was declared lost, unless the node has registered and does not
//     follow that peer's recovery;
//   - a peer proves that a working quorum refuses its recovery (see "Recovered brokers");
//   - it has not registered since its start, and a majority of the voters reject it at the same time, for example for its
//     secret. Each must claim this cluster, and the node id and data directory of that voter;
//   - the catalog refuses its registration, or replicates to it another cluster id or a format that it does not support;
//   - it is the only broker that its cluster has ever had, is not pinned, and a member of a cluster dials the address at
//     which it has created its own (claims.go).
//
// An empty node has no cluster by which to tell strangers from peers, and no data to lose. Its start fails if:
//
//   - all configured peers reject it at the same time, or a majority of the contacts of a join;
//   - a member of a cluster has rejected it for a minute, and no other has responded;
//   - the catalog refuses to admit it;
//   - a peer that has passed the handshake has another peer list, or another cluster id than the configured one;
//   - the cluster is below level.Oldest, or a peer does not support that level;
//   - it is pinned and all peers are empty, or it would create a cluster while a broker of an existing one dials it.
//
// A rejection lapses after five seconds unless it is repeated. The identity that it claims is not authenticated: these
// rules protect against accidents, and TLS against forgery.
//
// # Links
//
// Up to six brokers, every node has a link with every other. In a larger cluster a node keeps links with
// the members of its shards and with the voters (topology.go). It learns the state and the leaderships of all others from
// one voter, normally the active controller (view_subscription.go, view_publisher.go). [Set.Alive], [Set.Leader] and calls
// work for every broker, but one-way messages reach only linked ones. A node that gets no view links with all brokers.
// docs/decisions/0031 gives the reasons.
//
// # Leaders, metadata changes and broker sessions
//
// Nodes announce their leaderships on links, not through the catalog: every second, and whenever a leader, an ISR or
// the set of reachable nodes changes. The highest term wins, and within a term the leader's latest announcement. An
// announcement expires if it is not repeated for three seconds. The catalog stores the epoch base of each partition, so
// every node can derive leader epochs.
//
// A metadata change is forwarded to the active controller, and returns when the requesting node has applied its index
// ([Set.Change]). An attempt with an unknown outcome is retried if the command is idempotent.
//
// The active controller fences a broker that sent no heartbeat for a session timeout. A new controller grants every
// broker a full timeout, and time in which it was paused or its own disk stalled does not count.
//
// A broker that withdraws or shuts down is fenced at once. Readers of "fenced", "unreachable" and "demoted" may therefore
// only do what is cheap to undo: route clients, transfer leadership, choose among candidates, or wait. Discarding a
// replica needs an expired session (sessionExpired), and replacing one needs the balancer's half hour.
//
// # Repair
//
// Package repair restores missing and corrupt records.
// Two kinds of loss cannot be repaired in place (see docs/recovering.md):
//
//   - Corruption in the middle of the WAL (see package wal). The node does not start, because it cannot tell which
//     shards lost entries.
//   - A wiped disk. The other nodes reject the node.
//
// In both cases the directory is declared lost, and the broker rejoins with an empty one.
//
// # Other histories
//
// After a return to snapshots of different moments, a replica may have committed what its shard's majority never had. It
// retires (see package shard), serves neither clients nor repairs, and is never removed. So does a replica whose shard id the
// catalog has given to other members. Package offline empties such replicas while their node is stopped.
//
// # Recovered brokers
//
// Each handshake states the last recovery of the node's catalog. A node keeps all links with the peers of a later or a
// rival recovery closed, and requests a read index from its own quorum (recovery_gate.go):
//
//   - If that succeeds, the quorum works, and the node refuses the recovery until it restarts.
//   - If there is no controller for some session timeouts, it follows a later recovery. It states that one from then on, so
//     the rest of its old quorum keeps it out in turn. If it has kept running, it registers again (register_again.go).
//
// A refused node whose catalog has a single voter creates the file "refused-recovery" and exits. If that catalog has several
// voters again, or both sides have a single recovered one, both continue and report the conflict (recovery_conflict.go).
//
// A broker that keeps a recovery out is fenced there, but its rejections show that it runs. While they last, its
// directory cannot be declared lost (recovery_waits.go).
//
// # Formats
//
// Package shard describes the formats of a shard, and package datadir those of the data directory.
//
// One-way messages and calls (RPCs) between nodes, carried by net/peer. u is an unsigned varint, z a zigzag
// varint, b a length-prefixed byte string:
//
//	message 1, leaders    version u8 (0) | flags u8: 1 the node is shutting down, stalled or withdrawn, 2 its disk is
//	                      nearly full, 4 it has not registered | count u, shard u | term u | sequence u | in sync: count u, node z ...
//	message 2, heartbeat  version u8 (0) | broker epoch z | incarnation 16
//	message 3, address    version u8 (0) | peer address b | the address before this start, if it differs b
//	message 4, disk       see package diskhealth
//	message 5, subscribe  every second: version u8 (0) | 1 to get the full view u8
//	message 6, view       version u8 (0) | number of the view that it changes u (0: the empty one) | new number u |
//	                      count u, { node z | flags u8: 1 reachable, 2 leaving, 4 full, 8 stalled, 16 slow, 32 stale, 64 demoted,
//	                      128 withdrawn | detail b } ... | count u, { a shard as in message 1 | leader z | 1 when offline u8 } ...
//	call 1, introduction  JSON both ways: version (1), node, directory, peers, cluster, controllers as in meta
//	call 2, propose       a catalog.Command; response: 0 not decided and never will be | 1 unknown | 2 and a catalog.Result
//	call 28, batch        version u8 (0) | count u, at most 256, request of call 2 b ...; response: likewise,
//	                      with the responses of call 2
//	call 3, transfer      version u8 (0) | shard u | node z that is to lead; the response is empty
//	call 4, quorum        empty; response: version u8 (0) | term u | commit u | count u,
//	                      node z | directory 16 | match u | last contact z | last caught up z, ms since 1970;
//	                      in version 1, with learners, each ends with u8: 1 it has no vote
//	call 5, topic ready   version u8 (0) | topic id 16; response: 1 the partitions that the node leads exist | 0 timed out;
//	                      up to 256 topic ids
//	call 7, level         empty; response: version u8 (0) | highest supported feature level u
//	call 8, join          JSON both ways: version (1), node (-1: any), directory, peer, knows; refused, or node, replica, cluster,
//	                      generation, level, controllers and peers as in meta
//	call 9, votes         version u8 (0) | replicas that get a vote: count u, number u ... | those that lose it, likewise;
//	                      response: the reason for a rejection, as text, or nothing
//	call 10, replace      JSON both ways: the request of call 8, cluster, delayMs, obstacle; next (start, join, wait or
//	                      ask-another), reason.
//	call 11, confirm      JSON both ways: node; directory, reachable, complete (shard ids)
//	call 22, live log     as call 16, for one partition, with its owner and its last move; response: version u8 (0) | a
//	                      partition.Manifest without producers, or nothing unless the node leads a complete log
//	call 23, surplus      as call 16, for one partition; response: 1 if the node has its directory or a later one's u8
//	call 29, replicas     u8 (0 lacking, 1 incomplete, 2 held among these) | list; response: list, which is
//	                      version u8 (0) | count u, { topic id 16 | index z | last move u } ...
//	call 30, verify       version u8 (0) | shard u | time limit in ms u; response: version u8 (0) |
//	                      u8: 1 if all segments were read
//	calls 32 to 37        see packages repair and cleaning
package store
