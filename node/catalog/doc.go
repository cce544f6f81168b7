// Package catalog is the cluster's metadata as a pure replicated state machine: brokers, topics with their ids,
// partitions and placements, configs, shards with their replica numbers, producer-id blocks, feature levels.
//
// It is shard 0: the same raft group code as the shards of partitions, with the data inside the entries. Three types carry
// all of it:
//
//	Command   a change that somebody proposes; encoded into an entry
//	Image     one version of the metadata: immutable, versioned by raft index, readable by any task
//	Record    a keyed piece of a checkpoint; one for each topic, broker, shard, resource, feature
//
// [Apply] makes the next image from the last one and a committed command, and the proposer's [Result]. Everything
// that can be refused is decided there, so two requests for one topic name cannot both win. A request is validated by
// applying it to the published image and throwing the outcome away. Apply reads no clock and draws no ids: what is
// random is in the command. Images share what did not change (package ordered), so an image costs what changed.
//
// [Records] compares the images of two checkpoints, so a checkpoint costs what changed, too; [Restore] is its inverse.
//
// # Brokers
//
// A broker registers at each start, with its data directory and the number of starts of that. Another directory, an older
// number, or the same number in another incarnation is refused: it must be a wiped disk, an old copy, a clone. A broker that
// was not heard of is fenced by a command of the catalog's leader: it is not shown to clients, and gets partitions only when
// there are not enough others. A registration or a heartbeat takes that back.
//
// # Placement
//
// A partition is placed on a list of replicas, and lives in a shard: a raft group over exactly that set of nodes that the
// first of them should lead. A broker says how many shards of one set it wants to lead (its lanes, so that more than one
// core can work); the catalog makes them as partitions need them, and puts a partition into the one with the fewest.
// Shard ids and replica numbers are issued once and never again.
//
// The leader of a new partition is the broker that leads the fewest of its topic, then the fewest of all. The others
// come from few sets (copysets): the brokers stand in a ring in which racks and machines alternate. The set of a place is the
// broker there and the next ones on other machines and in other racks; machines are below racks, and matter more. A broker that
// drains (the config [DrainConfig], from level 4 on) gets no new partitions. The loss of a few nodes therefore seldom hits all replicas of
// anything. Each broker shares its partitions with about twice as many others as there are replicas.
//
// # Users
//
// The catalog keeps no passwords: of each there are the two keys of SCRAM, which check a login. A new cluster can have users
// from its first command on.
//
// # Formats
//
// All numbers are varints as in encoding/binary (u unsigned, z zigzag), strings and lists are preceded by a u count.
//
//	command   kind byte | version byte | fields of the command in the order of its struct
//	record    version byte | fields
//
//	key                        fields of the value
//	image                      index u | cluster id | next producer id z | next shard u | next replica u | since version 1:
//	                           controllers: (node z | directory 16 | replica u | generation u) ... | since version 2:
//	                           generation u | since version 3: access u | login secret 32
//	topic/<id>                 id 16 | name | partitions: (shard u | replicas: z ...) ... | configs: (name | value) ...
//	                           | since version 1: grows byte | since version 3: assigned byte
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
// From level 5 on a topic's record (version 2) also has how many replicas each partition wants, and a shard's its fence (version 1).
//
// Versions are 0 but for these, and those of the commands Format (1: with controllers; 2: with level and first producer id;
// 3: with login secret and users), Raise (1: with the login secret) and RegisterBroker (1: with boots). Version 2 of the image and of
// Format, and the command Raise, are written from level 2 on; version 3, users, tokens, access entries and quotas from level 3 on. See package level.
// Result has a format of its own, for nodes that forward commands: see EncodeResult.
//
// A kind or version that this release does not know stops the node: it must not guess what others decided. The cluster's
// level keeps newer nodes from writing what older ones cannot read.
package catalog
