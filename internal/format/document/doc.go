// Package document holds a decoded key or value: its JSON text, and an index of the values in that text.
//
// The decoders of Avro and Protobuf write both in one pass, and [Document.Parse] indexes data that is already JSON. The
// index has the types that JSON lacks, such as a timestamp or an integer in quotes, so a filter neither parses the text
// again nor guesses. It is one flat slice, which is reused from record to record.
package document
