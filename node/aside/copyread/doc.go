// Package copyread reads the batches of a copy that is set aside, for a running broker and for commands that open a
// data directory (decision 66). It writes nothing, and keeps no state between two pages.
//
// A copy consists of parts: its segment files, the files that were already known to be corrupt, and its extents in the
// bucket. A page says for which offsets it is complete, so the caller can take the others from an overlapping part, or
// report them. A copy has no index files. After a corrupt batch the reader therefore searches byte by byte for a header
// whose offsets fit the file and whose checksum is valid.
package copyread
