// Package schema defines what the Schema Registry needs from a schema format, and the limits for untrusted schemas.
//
//	avro, protobuf, jsonschema   one format each: parsing, canonical text, compatibility, decoding and encoding
//	formats                      selects a format by its Type
//
// Libraries parse, decode and encode. The compatibility rules are implemented here, because no Go library decides them as
// Confluent's registry does. A computation in a library cannot be interrupted, so each parser applies the limits before the library
// sees the text. No parser reads a file or the network: everything that a schema refers to is in its [Source].
package schema
