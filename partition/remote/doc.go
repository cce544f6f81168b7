// Package remote stores ranges of a partition's log in an object store, and reads them back.
//
// An [Extent] is one uploaded range of offsets. A partition's [List] of extents is replicated state: only entries of its shard
// change it. A [Writer] uploads an extent, and a [Cache] reads blocks of it within a memory budget. Both use a [Client], which
// adds rate and memory limits to a retrying.Bucket. docs/decisions/0021 has the reasons for the design.
//
// # Objects
//
// An extent consists of parts of at most 8 MiB, or of one larger batch. Each part is an object:
//
//	<area>/<topic id in hex>/<partition>/<start offset, 20 digits>-<epoch>-<nonce in hex>.<number of the part>
//
// In the area "topics" the epoch is the uploader's leader epoch, and only that leader can list the extent. In "copies" it is
// the number of a backup. A name is never used for other bytes, so a late PUT or DELETE is harmless. Since feature level 7,
// the first six digits of a nonce in "topics" identify the claim under which it was uploaded.
//
// The parts hold record batches as they are in segments, in blocks of about 1 MiB. The last part ends with the index and the
// footer. The extent has the checksum of the index, and the index those of the blocks. z is a zigzag varint, u an unsigned one:
//
//	index   version u8 (0) | blocks: count u, { end offset z, part z, position z, bytes z, max timestamp z, CRC32C z } ... |
//	        aborted transactions with records in the extent: count u, { producer id z, first offset z, marker z } ... |
//	        leader epochs: count u, { epoch z, start z } ...
//	        version 1, since level 8: followed by the log's history.History up to the extent's end
//	footer  an extent, padded with zeros to 124 bytes | CRC32C of that, little endian
//
// # Replicated state
//
//	extent  start z, end z, epoch z, nonce z, parts z, bytes z, max timestamp z, entry time z, and of the index: position z,
//	        bytes z, CRC32C z
//	list    frozen u8 | count u, extent ...
//	upload  start z, epoch z, nonce z
//	ledger  count u, { state u8 (0 pending, 1 abandoned, 2 no longer listed), upload } ...   (since level 7)
//	change  kind u8 | log start z | of Add: extent | of Begin and Drop: upload
package remote
