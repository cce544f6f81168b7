// Package entry has the formats in which a shard stores and replicates its partitions: the records of Raft entries, the
// state records of checkpoints, and snapshots. It has no state of its own. Package shard defines the terms, and
// decision 149 the division of the packages.
//
// The data of an entry is a list of records, each one operation. [Begin], [Record.AppendTo] and [End] write it, and
// [Read] reads it. The batches are not in it: they travel beside it, as the entry's payload.
//
// # Entries
//
// Entry data (little endian). Version 0:
//
//	 0  version u8 | 3 bytes zero
//	 4  number of records u32
//	 8  wall clock of the leader i64, ms since 1970
//	16  records, one after the other
//
// Every record begins with kind u8 | flags u8, and its kind determines its length:
//
//	batch (kind 1, 64 bytes; its bytes follow those of the batches before it in the payload)
//	 0  1 | flags: 1 roll before it, since level 5 4 transactional | producer epoch i16 | partition i32 | topic id 16
//	24  base offset i64 | record count i32 | bytes u32
//	40  crc u32 (as in the batch) | base sequence i32 | producer id i64 | max timestamp i64
//	adopt (kind 2, 32 bytes)       2 | 0 | 0 u16 | partition i32 | topic id 16 | first leader epoch i32 | 0 u32
//	                               flag 2, since level 4: the epoch base instead of the first leader epoch
//	drop (kind 3, 24 bytes)        3 | 0 | 0 u16 | partition i32 | topic id 16
//	log start (kind 4, 32 bytes)   4 | 0 | 0 u16 | partition i32 | topic id 16 | offset i64
//	roll (kind 5, 24 bytes)        5 | 0 | 0 u16 | partition i32 | topic id 16
//	expire (kind 6, 12 bytes)      6 | 0 | keep u16 | producers idle for over i64 ms are removed, in all partitions
//	                               keep, since level 13: each partition remembers the next sequences of that many
//	                               removed producers; 0 leaves its list unchanged
//	command (kind 7, 8 + n bytes)  7 | 0 | 0 u16 | n u32 | n bytes for the Machine
//
// Kinds from 16 on begin with a common head of 40 bytes.
//
//	0  kind | flags | 0 u16 | bytes of the record, with this head u32
//	8  partition i32 | 0 u32 | topic id 16 | number of the move that it belongs to u64
//
//	expect (16) | seal (19) | release (21) | leave (22)
//	prepare (17)   flag 1: the partition is sealed | partition.Manifest
//	copy (18)      base offset i64 | end offset i64 | bytes u32 | 0 u32; the batches follow in the payload
//	settle (20)    epoch base i32 | 0 u32
//	evict (23)     since level 6, for all partitions. In place of a move's number: the entry time i64 up to which idle
//	               producers without an open transaction are removed. The head's u16 is keep, as in expire
//	queue (24)     since level 6: actions as package queue encodes them. The move's number is the partition's home
//	remote (25)    since level 6, with the home as well: a remote.Change
//	import (26)    since level 6, with the home as well: as copy, and then flags u8 | number of the import u |
//	               epoch base z | log start z | a partition.Manifest, or nothing
//	               flags: 1 active, 2 matched, 4 roll; since level 7, 8 discard the partition's producer state
//	               (importResetProducers, only in the step that ends an import), 16 fenced, 32 a
//	               partition.Outline takes the place of the manifest
//	history (27)   since level 8, with the home as well: the spans of the offsets that the next batch or import adds
//	leadership (28) since level 9, alone in its entry, without a partition. In place of a move's number: a random id
//	state (29)     since level 11: a chunk of a partition.StateDiff. A prepare without producers keeps that state
//	evict future (30) since level 11: as evict, but for the idle producers with a later entry time
//
// The epoch base of a partition is its first leader epoch minus the term of the entry that adopted it; its leader epoch
// is epoch base + term. A first leader epoch of -1 stands for the term itself, which makes the base 0. The catalog also
// stores the base.
//
// # State records
//
// In the WAL (u is an unsigned varint, z a zigzag varint, b a length-prefixed byte string):
//
//	"partition/<id>"   version u8 (0) | epoch base z | partition.Checkpoint
//	                   version 1, of a partition that has moved or is moving: epoch base z | home u | stage u8 | number
//	                   of the move u | partition.Checkpoint
//	"partition-edits/<id>/<n>"
//	                   since level 11: part n of the partition.CheckpointChain whose head is in "partition/<id>"
//	"queue/<id>/<h>"   since level 6: version u8 (0) | queue.Queue; h is the first 16 bytes of the SHA-256 of its group, in hex
//
// # Snapshots
//
// The data of a Raft snapshot:
//
//	level 1       version u8 (0) | partitions: count u, { epoch base z | partition.Manifest b } ... |
//	              records of the Machine: count u, { key b | value b } ...
//	since level 2 version u8 (1) | sections (package sections): 1 partitions, 3 records of the Machine,
//	              5 the members of the catalog, once they have changed: count u, { replica number u, node z, directory id 16 } ...
//	              7 of partitions that have moved or are moving: count u, { position among the partitions u | home u |
//	              stage u8 | number of the move u } ...
//	              9 since level 9: the lineage
package entry
