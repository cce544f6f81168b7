// Package catalog holds the cluster metadata as a pure replicated state machine: brokers, topics with their
// IDs, partitions and placements, configs, shards with their replica numbers, producer ID blocks and feature
// levels.
//
// The catalog is shard 0. It runs on the same Raft code as the shards of partitions, with its data inside the
// entries. Its voters are the controller quorum, and its leader is the controller. There are three main
// types:
//
//	Command   a proposed change, encoded into an entry
//	Image     one version of the metadata: immutable, versioned by Raft index, readable by any task
//	Record    a keyed part of a checkpoint; one per topic, broker, shard, resource and feature
//
// [Apply] derives the next image and the proposer's [Result] from the previous image and a committed command.
// All validation happens there, so two requests for the same topic name cannot both succeed. A request is
// validated by applying it to the published image and discarding the outcome. Apply reads no clock and
// generates no IDs: anything random is part of the command. Images share unchanged data (package ordered), so
// the cost of an image is proportional to the change.
//
// [Records] compares the images of two checkpoints, so checkpoints are incremental too. [Restore] is its
// inverse.
//
// # Brokers
//
// A broker registers at each start with the ID of its data directory and that directory's start count. A
// different directory, a lower count, or the same count from another incarnation is rejected, because it
// means a wiped disk, an old copy or a clone. The controller fences a broker whose heartbeats stop. A fenced
// broker is hidden from clients and gets partitions only if there are too few other brokers. A registration
// or heartbeat unfences it.
//
// # Placement
//
// A partition has a list of replicas and belongs to a shard: a Raft group over exactly those nodes, whose
// preferred leader is the first. Each broker declares how many shards it wants to lead per set of nodes (its
// lanes, which let it use several cores). The catalog creates shards on demand and puts a partition into the
// one with the fewest. Shard IDs and replica numbers are never reused.
//
// The leader of a new partition is the broker that leads the fewest partitions of the topic, then the fewest
// overall. The followers come from a small number of copysets. The brokers form a ring in which racks and
// machines alternate, and the copyset of a position is the broker there plus the next brokers on other
// machines and in other racks. Machines are nested in racks and take priority. The loss of a few nodes
// therefore rarely affects all replicas of a partition. Each broker shares partitions with about twice as
// many brokers as there are replicas. A draining broker (the config [DrainConfig], from feature level 4) gets
// no new partitions.
//
// The ring changes as brokers join or are fenced. From level 7, a copyset that would give a broker more than
// [MaxNeighbours] neighbours is replaced by another set, if one spans as many failure domains.
//
// Placement runs in Apply, so its result at a released level must never change. It reads an index of the shards
// and a cache of the copysets. Both are part of the image, but not of a checkpoint.
//
// # Deleted topics
//
// [SoftDeleteTopic] moves a topic from Image.Topics to Image.Deleted. Its name is free at once, and lookups for clients
// ([Image.Topic], [Image.TopicByID]) do not find it. Its partitions stay in their shards, and are repaired and reassigned like
// others: code that stores or places partitions uses [Image.StoredTopics], [Image.StoredTopic] and [Image.Partition].
// [UndeleteTopic] moves it back, with its ID; [PurgeTopic] removes it, for an operator or when the controller finds it expired.
//
// # Namespaces
//
// From level 13, the documents below namespace/ are topic prefixes with limits ([Namespace]). A client's command is
// wrapped in [WithinLimits], so the limits are checked in the order of the log, and concurrent requests cannot pass one
// together. The document namespace-budgets has the controller's verdicts on their sizes ([Image.RecordBudgets]).
// While there is a namespace, each stored topic has a [Use], which [NoteUses] advances.
//
// # Recoveries
//
// Documents below recovery/ record what a recovery may have lost (recovered.go), and accepted losses and later purges
// (losses.go). [AdoptPartitions] repeats the decision of a lost reassignment.
//
// # Schema Registry
//
// From level 6, a reassignment that takes the topic [SchemasTopic] out of a fenced shard with possible data loss is recorded
// ([SchemaLoss]), as the configs of a resource type that no client can name.
//
// # Users
//
// The catalog stores no passwords, only the two SCRAM keys derived from each, which suffice for
// authentication. The first command of a new cluster can include users.
//
// # Formats
//
// All numbers are varints as in encoding/binary (u unsigned, z zigzag). Strings and lists are preceded by a u
// count.
//
//	command   kind byte | version byte | fields of the command in the order of its struct
//	record    version byte | fields
//
// A key that would exceed MaxRecordKey is <kind>/<SHA-256 of that key, in hex>.
//
//	key                        fields of the value
//	image                      index u | cluster id | next producer id z | next shard u | next replica u | since version 1:
//	                           controllers: (node z | directory 16 | replica u | generation u) ... | since version 2:
//	                           generation u | since version 3: access u | login secret 32
//	topic/<id>                 id 16 | name | partitions: (shard u | replicas: z ...) ... | configs: (name | value) ...
//	                           | since version 1: grows byte | since version 3: assigned byte
//	deleted/<id>               from level 6: version and fields of a topic | number u | at z | until z
//	former/<id>                from level 6: id 16 | names: name ...
//	document/<key>             from level 6: version u | JSON
//	import/<id>                from level 6: id 16 | number u | active byte | kind z | mirror | source id 16 | may truncate byte
//	use/<id>                   from level 13: id 16 | written z | read z | since z | from creation byte
//	broker/<node>              node z | incarnation 16 | directory 16 | rack | listeners: (name | protocol z | host | port u) ...
//	                           | lanes z | epoch z | fenced byte | since version 1: boots u
//	shard/<id>                 id u | preferred z | partitions z | members: (node z | directory 16 | replica u | generation u) ...
//	                           | since version 1: its fence, see putFence
//	config/<type>/<name>       type z | name | configs
//	feature/<name>             level z
//	quota/<entity>             entity | (key | rate, its IEEE 754 bits u) ...; entity: three times (user, client id, address)
//	                           a scope byte (0 any, 1 default, 2 named, and then the name)
//	user/<name>                name | credentials: (mechanism z | iterations z | salt | stored key | server key) ...
//	token/<id>                 id | owner | requester | renewers: name ... | issued z | greatest z | expires z | secret | credentials, as
//	                           those of a user
//	reason/<index>             index u | begun z | text | moved: (topic 16 | index z | was: z ... | replicas: z ...) ...
//	acl/<id>                   id 16 | resource z | pattern z | name | principal | host | operation z | allows byte
//
// From level 5, a topic record (version 2) also holds each partition's desired replica count, and a shard
// record (version 1) holds its fence. From level 6, a fence and FenceShard may list the partitions of unclean elections.
// From level 10, a flag follows the reason in a shard (version 3), a move and FenceShard (1), and ends MovePartitions (1).
// A shard then ends with its [Grant]: epoch u | unless that is 0, holder u | incarnation 16.
//
// All other versions are 0, except for the commands Format (1: controllers; 2: level and first producer ID;
// 3: login secret and users), Raise (1: login secret) and RegisterBroker (1: boots). Version 2 of the image
// and of Format, and the command Raise, are written from level 2. Version 3, users, tokens, ACLs and quotas
// are written from level 3. See package level. Result has its own format, for nodes that forward commands;
// see EncodeResult.
//
// A kind or version unknown to this release stops the node, which must not guess what the others decided. The
// feature level keeps newer nodes from writing what older ones cannot read.
package catalog
