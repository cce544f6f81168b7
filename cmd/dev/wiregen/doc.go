// Command wiregen generates the message codec in net/wire from the message schemas that Apache Kafka ships in
// its jars.
//
// A schema is a JSON file (with // comments) that lists a message's fields, with the versions in which each
// is present, nullable or tagged. The schemas are read by `go generate` and are not stored in this
// repository. Only names, numbers and types are copied from them, no text. The generated files are:
//
//   - api_NN_name.gen.go: the request and response of one API;
//   - records.gen.go: the keys and values of coordinator records, and the embedded messages that consumer
//     group members exchange;
//   - table.gen.go: API keys, names, version ranges and constructors.
//
// The source files, in reading order: schema.go (the raw JSON), extend.go (the fields that Millrace adds),
// model.go (messages with Go names and resolved version ranges), structs.go, decode.go, encode.go and
// table.go (code generation), and main.go.
//
// Usage:
//
//	MILLRACE_KAFKA_JARS=dir go run ./cmd/dev/wiregen -out net/wire
//
// where dir holds kafka-clients-*.jar and the coordinators' jars.
package main
