// Package protobuf implements [schema.Schema] for Protocol Buffers.
//
// # Parsing
//
// A schema is the text of a .proto file, or a FileDescriptorProto in base64. A descriptor is printed as text first, so both forms
// take the same path: scan.go applies the limits, protocompile parses and links, and protodesc builds the descriptors that the
// comparer and the decoder use. Imports come from the source's references and from builtin.go only. The root package of
// protocompile is not used: it can open files, and it builds descriptors when the program starts.
//
// Other registries accept more than protoc does, and their topics must open here. These are accepted as well:
//
//   - options that nothing defines; they are kept in the text and left out of the serialized form
//   - an extension inside the value of an option, named without brackets (option_extensions.go)
//   - an import that is not a reference, if every type is defined all the same
//   - map entries written as messages with the option map_entry
//   - repeated imports, empty extend blocks, proto2 fields without a label, and numbers and names in one reserved statement
//
// # Texts
//
// All texts have the layout that Confluent's and Karapace's registries return, without comments. The canonical text keeps type
// names and options as they were written. The identity is a hash of the linked file with full type names and sorted options,
// because a descriptor has neither the original spelling nor the order of options. The normalized text also sorts imports, fields
// and enum values.
//
// No text reorders messages, because a payload names its type by their indexes. These count the messages and groups that the text
// declares, and not its map fields (layout.go). So a descriptor's map entries are printed as messages if a message follows
// one, the serialized form has those of map fields last,
// and two schemas with different indexes have different identities.
//
// # Payloads
//
// wire.go checks a payload without building a message. decode.go writes its JSON straight from the bytes, exactly as
// protojson would, and encode.go the bytes straight from parsed JSON (decision 123). JSON follows Protobuf's JSON
// mapping, with the field names of the schema and with default values written out. For Iceberg tables, row_types.go
// maps messages to column types, and row.go decodes them.
package protobuf
