// Package history records which leadership wrote each offset of a partition, and compares two such records.
// docs/decisions/0035 has the reasons for the design.
//
// A cluster id, a bucket token or a leader epoch cannot tell two runs from the same disks apart, because a copy repeats
// them. From feature level 8 on, a leader therefore draws a random [ID] before its first write to a partition, and
// replicates it with that offset. The ID exists only in the leader's memory until then, and the leader writes each offset
// once. So two logs with the same ID at an offset have had the same records up to that offset.
//
// Imports keep the IDs of their source. Records from below level 8 and from Apache Kafka have the ID [NoID].
//
// A [History] is independent of retention and compaction. It has at most [MaxSpans] spans: beyond that, the oldest ones
// except the first become unknown.
//
// # Encoding
//
// u is an unsigned varint:
//
//	spans     count u, { ID u64, little endian | start minus the previous start u } ...
//	history   end u | spans
//
// As text, and so in JSON, a history is that in URL-safe base64 without padding.
package history
