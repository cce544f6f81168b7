// Package jsonschema implements JSON Schema, drafts 4 to 2020-12, for the Schema Registry. The library is
// github.com/santhosh-tekuri/jsonschema.
//
// # Parsing
//
// text.go reads the JSON and writes its canonical text (compact, in the given order) and its normalized text (sorted keys). The latter
// is also the identity, so the order of keys does not make a new schema. prepare.go rewrites what generators produce and the library
// would refuse. load.go and compile_cost.go apply the limits. The former resolves each $ref to the schema itself, an
// import or a metaschema that is built into the library. Imports are read when they are first referred to.
//
// # Validation
//
// The library compiles a schema and checks it against its metaschema. Records are validated by our own code, on their
// parsed JSON (decision 123): rules.go prepares the subschemas, and validate*.go apply them. A few lines of $ref and
// allOf can make that exponential, so each validation has a meter. The keyword "format" is an annotation in all drafts.
//
// For Iceberg tables, row_types.go derives column types, and row.go decodes records without validating them.
//
// # Compatibility
//
// model.go converts the compiled schema to nodes that are the same for all drafts, and the files compare*.go decide whether a reader
// accepts all that a writer may write. The rules and the names of their kinds are Confluent's, with more kinds for if, contains and
// propertyNames. A comparison has a budget too, and beyond it the result is SCHEMA_TOO_COMPLEX.
//
// The verdict "compatible" implies that the reader validates the writer's records, except in these cases:
//
//   - A new required property has a default.
//   - The alternatives of the reader's oneOf overlap, or different patternProperties match the same name.
//   - The writer has no "type". It is assumed to write the types that its keywords are for.
//   - propertyNames is added to an open object, or a property is removed below unevaluatedProperties and a combinator.
//   - A $dynamicRef or $recursiveRef leaves its static target, or a schema refers to itself without descending into the value.
//   - The whole schema is true or false. It is compared as an open object, as in Karapace.
package jsonschema
