// Package batch parses, validates and rewrites Kafka record batches of format 2.
//
// A batch passes through Millrace as the producer sent it. It is read from the socket once, validated in place
// (Validate), stamped with its offset and leader epoch (StampOffset), and written; this package never copies an
// uncompressed batch. Only compression.type and incorrect offset deltas cause a batch to be rebuilt (Info.Rewritten).
//
// # Layout
//
// All numbers are big endian. The CRC32C covers everything from the attributes on, so offset and epoch can be stamped
// without recomputing it.
//
//	 0  base offset        8   of the first record; stamped
//	 8  length             4   of everything after this field
//	12  leader epoch       4   stamped
//	16  magic              1   2
//	17  CRC32C             4
//	21  attributes         2   bits 0-2 codec: none gzip snappy lz4 zstd · 3 LogAppendTime · 4 transactional ·
//	                           5 control · 6 has a delete horizon
//	23  last offset delta  4   count - 1, also after compaction has removed records
//	27  base timestamp     8   ms since 1970
//	35  max timestamp      8   of all records; with LogAppendTime the time of all of them
//	43  producer id        8   -1: not idempotent
//	51  producer epoch     2
//	53  base sequence      4   of the first record
//	57  count              4
//	61  records                compressed as a whole by the codec
//
//	record:  length varint | attributes 1 (unused) | timestamp delta varint | offset delta varint |
//	         key length varint (-1: null) | key | value length varint (-1: null) | value |
//	         headers varint | { key length varint | key | value length varint (-1: null) | value }
//
// Varints are zigzag-encoded, seven bits per byte, least significant first.
//
// # Validation
//
// Validate follows Apache Kafka 4.3, in the same order: exactly one complete batch of format 2 with a known codec (zstd
// from Produce version 7), base offset 0 and a valid CRC; at most max.message.bytes; count and last offset delta agree;
// no control batch; a sequence number if there is a producer id; then, for every record, its structure, a key if the
// topic is compacted, and its timestamp. The error codes are Kafka's, except that where Kafka returns
// UNKNOWN_SERVER_ERROR (a payload that does not decompress, an unknown codec), Validate returns INVALID_RECORD or
// UNSUPPORTED_COMPRESSION_TYPE.
//
// Compressed records are decompressed completely, up to MaxDecompressed. Above that limit the error is
// MESSAGE_TOO_LARGE, which makes clients split the batch. Memory grows with the actual output, never with the size that
// a frame declares: a batch gets a small buffer first (Room), and a larger one on request (ErrRoom). Offset deltas
// other than 0, 1, 2… are corrected, as Kafka does for compressed batches, and so is an incorrect max timestamp. Since
// a CRC is linear, both changes to timestamp fields update it incrementally (StampTime), without a scan.
package batch
