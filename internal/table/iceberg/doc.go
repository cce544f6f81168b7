// Package iceberg implements the metadata of Apache Iceberg tables in format version 2: schemas, table metadata, the
// requirements and updates of a commit, and the entries of manifests and manifest lists, whose files
// package avromanifest encodes.
//
// It does no I/O, and the same input gives the same bytes, so simulated code may use it. It reads what other engines
// write, but keeps only the fields that Millrace uses. Metadata from an external catalog must therefore be changed by
// sending a Commit, never by writing it back.
package iceberg
