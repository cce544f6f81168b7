// Package schemalog keeps a broker's image of the Schema Registry, writes to its topic, and validates produced records against it.
// Package schemas has the records and the decisions.
//
// # Reading
//
// Nothing runs until the first use. From then on one task (feed.go) follows the partition of _schemas: it watches the local replica,
// or polls the leader if there is none. [Service.Latest] makes it confirm the catalog and the partition with a ReadIndex each,
// which all waiting callers share. The empty image of a broker that has read nothing comes with schemas.ErrNotLoaded.
//
// An image is rebuilt from the start when its position (log.go) no longer fits the log: the topic was recreated, a loss was
// accepted, the leader epoch of its last record differs, or compaction has removed records that it has not seen, which may have
// been tombstones.
//
// # Writing
//
// Any broker writes (write.go). The records of a decision are one batch with a random write id in a header, appended only at the
// offset where the image ends. The loser of a race decides again. After an attempt with an unknown outcome the batch is sent again
// unchanged, so at most one copy is appended, and the write id at that offset tells whose batch it is.
//
// Writes are refused while another registry has members in the group schema-registry, and between an
// accepted loss and [Service.Repair].
//
// A write beyond the image's share of the memory is refused (memory.go), also if a client produces it.
//
// # Peer calls
//
// All are JSON: callRead (readRequest, chunk), callAppend (appendRequest, appendResult) and
// callOtherRegistry (no request, otherRegistry).
package schemalog
