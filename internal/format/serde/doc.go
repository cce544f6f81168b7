// Package serde decodes the keys and values of records with their registered schemas, for the HTTP APIs, the console and the CLI.
// The wire format and the choice of a context are those of node/schemas, which validation on produce uses too.
// Data without a schema id is decoded by a [Format] that the user chooses: a number, a UUID, or a record of __consumer_offsets.
//
// Decoded JSON is a view. It lacks the branch of an Avro union, unknown Protobuf fields and the framing, so whatever copies a record
// through it must ask [Decoded.Reproduces], and otherwise carry the bytes.
package serde
