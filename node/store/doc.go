// Package store runs all shards of a node. A [Set] opens the data directory and forms the cluster with the other nodes.
// It starts a shard.Shard for each replica that the catalog gives this node.
//
// # The shards of a node
//
// These tasks run beside those of the shards:
//
//	checkpointer  takes the checkpoints of all shards
//	reconciler    makes the shards follow the catalog: starts them on every member, gives partitions their settings, has
//	              the shards that are led from here adopt and drop partitions
//	births        tells the catalog where the leader epochs of new partitions begin
//	movers        bring partitions into the shards that are led from here, and let go of what has left (movers.go)
//	ticker        turns raft's clock for the shards that are not at rest
//	space         watches the free space of the disk
//	writers       ends the node when segments or the write-ahead log can no longer be written, also while nobody writes
//	cleaner       compacts partitions (clean.go)
//	filler        makes partitions whole (fill.go)
//	scrub         reads everything and checks it (scrub.go)
//	cluster       owns what is known of the other nodes: who can be heard, who leads what
//	sessions      heartbeats of this broker; on the catalog's leader, fencing
//	preferred     gives leadership back to preferred leaders
//	relieve       takes leadership from fenced brokers
//	strangers     asks about brokers that the catalog here does not know yet (strangers.go)
//
// The image of the catalog may be behind. So the reconciler drops a partition that the image does not know only when
// the image is proven to be current: by a read index that began after the partition was seen.
//
// # Clusters
//
// All nodes of a cluster have the catalog: shard 0. Raft knows who of them votes, and the shard's record repeats it. The lists in the
// file "meta" and in the image of the catalog say where to look for them.
//
// The first nodes get there by formation (formation.go). A node that belongs to no cluster asks every peer who it is:
//
//   - When all have said that they belong to none either, the node with the lowest id founds. It draws the cluster id,
//     and writes it into its meta with the node and directory ids of all.
//   - The others find a formed node that lists them, write that into theirs, and start their replica.
//
// Every step is one durable write. A node that was interrupted finds it again by asking. Nothing is founded as long as
// a peer is silent, or tells of a cluster that knows this node with another directory: a node whose disk was wiped never
// votes again.
//
// A broker whose directory was given up comes back with the peers that it always had. What they say of themselves may be old, so the
// catalog decides about it, and the start waits until that has a leader.
//
// Later ones join (join.go). An empty node asks any other one to be taken in, as a guest that can do nothing else:
//
//   - The catalog admits its data directory, and gives it the number of its replica. The same directory gets the same answer again.
//   - The node writes cluster, number and the others' addresses into its meta. Raft hears of it only after that.
//   - The catalog's leader takes it in as a learner, once it can be heard. Its first state of the catalog comes from there.
//
// A broker that was away may meet a catalog's leader that came meanwhile, and of which only that one could tell. It asks any other broker
// who is there, as a new one does, and listens to the leader (strangers.go).
//
// The leader also gives votes (voters.go): to one, three or five replicas, in different racks. A directory that was given up never
// comes back: the catalog notes it for ever. Its broker joins with another one, and gets the vote by a joint change. Its partitions move
// to shards with the new directory (renew.go).
//
// A node without others lets them come when it has an address for them. Its tasks for others sleep until the catalog shows one.
//
// Meta counts the starts of a node, durably, before anybody hears of the start. An old copy of a directory has fewer
// starts than the catalog has seen. A clone has as many, in another incarnation. Neither is let in (links.go, admit).
//
// Nodes announce by themselves what they lead, not by the catalog. They do so every
// second, and when a leader, the replicas in sync or the nodes that can be heard change. The highest term wins, and within it
// the last word of the leader. An announcement that is not repeated for three seconds lapses. The catalog has the base of each partition's leader epochs, so everybody knows those, too.
//
// A change of the catalog goes to the node that leads it. The answer comes when its index is applied at the node that
// asked ([Set.Change]). A try with an unknown outcome is repeated when a second decision of the command does nothing.
//
// The catalog's leader fences brokers of which it has not heard for a session timeout. A leader that has just begun
// gives all of them a whole timeout.
//
// # Moves
//
// Only the catalog decides where a partition lives. The leader of the shard that gets it does the rest (mover_carry.go): it has the
// replicas filled from the old shard, follows the tail through its own log, has the old shard seal the partition, and asks for the
// decision. What a leader does next follows from the catalog and from what its shard has: [next] is the only place that says so. It acts
// only on an image that is proven to be newer than the sight of its leadership.
//
// A replica that both shards have on one node gets the segments by a second name. A shard without partitions ends when the catalog has
// removed it (removal.go).
//
// # Fences
//
// A shard that has lost its majority is fenced by the catalog, from level 5 on (rescue.go). Its replicas that are left promise never to
// take part in it again. The best of their logs counts, and is filled from the others. Its partitions leave as if they were sealed, for
// shards of the replicas that are left.
//
// Acknowledged entries are in the logs of a majority. So nothing is missing when more replicas have promised than a minority has, and when
// the best log has no holes: [judge] decides that. For two replicas one is enough, and the fence comes by itself after the
// session timeout. Otherwise the partitions wait for their other brokers, or for somebody who accepts the loss.
//
// # Filling
//
// A filler asks a shard what a partition lacks. It copies what is sound in damaged files, and pulls the rest from any
// member that has it. The shard takes the finished files and counts them with the next checkpoint. Package shard says
// what a replica with a partition that is not whole may do meanwhile.
//
// Damage is found by a reader, by the check before the first read after a start, and by another node that got bad
// bytes. The scrub finds the rest: it reads everything once a day. A damaged segment is verified, taken away from
// readers, salvaged and filled. Without another replica its bad batches stay missing: reads of them fail, the log says
// what to do, and nothing is deleted. Those of coordinators are given up when Options.PastDamage says so: a file without
// records closes the hole.
//
// Two losses cannot be filled, and docs/recovering.md says what to do:
//
//   - A write-ahead log with damage in its middle (see wal): the node does not start, since it cannot tell which shards
//     lost something.
//   - A wiped disk: the other nodes refuse the node.
//
// Then the directory is given up, and the broker comes back with an empty one.
//
// # Lost moves
//
// The catalog can be made anew from one replica, which may lack the last moves (RecoverCatalog). Partitions that it has are then never made
// empty. A shard that it does not know, or that has a partition without its knowledge, has it moved from there (stray.go).
//
// # Compaction
//
// The cleaner compacts the dirtiest partition first, on every replica for itself (see package partition). Before
// tombstones go that are old enough, it asks the other members how far they are compacted (call 35). It asks twice: all
// must be so at one moment. A member that is asked compacts soon. docs/decisions/0006 says why.
//
// # Formats
//
// The formats of a shard stand in package shard.
//
// The file "meta" in a data directory, JSON. Format 1 had neither boots nor controllers and is read as a cluster of one:
//
//	{"format": 3, "cluster.id": "", "node.id": 1, "directory.id": "...", "boots": 3,
//	 "controllers": [{"node.id": 1, "directory.id": "...", "replica": 1}, ...], "used": true, "level": 2, "generation": 1}
//
// Once the members of the catalog have changed, it also has "replica": 4, the number of its own, and where all nodes listen:
// "peers": [{"node.id": 1, "address": "10.0.0.1:9192"}, ...].
//
// Up to level 1 of the cluster it is written in format 2, without level and generation.
//
// What nodes tell and ask each other by way of net/peer (u and z are varints, see above; a string of bytes is b):
//
//	note 1, leaders       version u8 (0) | flags u8: 1 the node is about to stop, 2 its disk is nearly full | count u,
//	                      shard u | term u | sequence u | in sync: count u, node z ...
//	note 2, heartbeat     version u8 (0) | broker epoch z | incarnation 16
//	call 1, introduction  JSON both ways: version (1), node, directory, peers, cluster, controllers as in meta
//	call 2, propose       a catalog.Command; answer: 0 not decided and never will be | 1 unknown | 2 and a catalog.Result
//	call 3, transfer      version u8 (0) | shard u | node z that is to lead; the answer is empty
//	call 4, quorum        empty; answer: version u8 (0) | term u | commit u | count u,
//	                      node z | directory 16 | match u | last contact z | last caught up z, ms since 1970;
//	                      in version 1, with learners, each ends with u8: 1 it has no vote
//	call 5, adopted       version u8 (0) | topic id 16; answer: 1 its partitions led from there are there | 0 not in time
//	call 7, level         empty; answer: version u8 (0) | newest level that the program knows u
//	call 8, join          JSON both ways: version (1), node (-1: any), directory, peer, knows; refused, or node, replica, cluster,
//	                      generation, level, controllers and peers as in meta
//	call 9, votes         version u8 (0) | replicas that get a vote: count u, number u ... | those that lose it, likewise; answer: why not,
//	                      as text, or nothing
//	call 16, source       version u8 (0) | the shard that partitions leave u | count u, { topic id 16 | index z | number of the move u |
//	                      1 to seal it u8 } ...; answer: version u8 (0) | count u, { shard.Stage u8; unless it is 0: leader epoch z |
//	                      partition.Manifest b } ...
//	call 17, held         as call 16, with the shard that they enter; answer for each: shard.Stage u8 (255: not here) | 1 when whole u8
//	call 18, tail         as call 33, with the number of the move as generation; answer: status, whole batches from the offset on
//	call 19, moving       as call 36, with the number of the move as generation
//	call 20, remnant      version u8 (0) | shard u; answer: version u8 (0) | replica u | fence that it has promised to respect u |
//	                      1 when it has lost its log u8 | term and index of the last entry, both u | partitions that lack records:
//	                      count u, { topic id 16 | index z | missing offsets z } ...
//	call 32, files        version u8 (1) | shard u | topic id 16 | index z | five times 0 z; answer: status, count u, segments as in
//	                      a partition's checkpoint
//	call 33, range        version u8 (1) | shard u | topic id 16 | index z | base z | generation z | position z (-1: of the batch that
//	                      holds the offset) | offset z | bytes z; answer: status, position z, whole batches
//	call 34, doubtful     as call 33: what came of that file was bad; answer: status
//	call 35, settled      as call 32; answer: status, settled offset z | life of the log z
//	call 36, segments     call 32 since level 2: the segments are sections
//	                      status: version u8 (1) | 0 good, 1 the partition is not here, 2 the file has changed
package store
