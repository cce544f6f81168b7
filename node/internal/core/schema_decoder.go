package core

// SchemaDecoder parses a registered schema. The libraries that do so are not simulated code, so the embedding program supplies
// it. It is called concurrently, and for a large schema with each batch, so it should cache its results.
type SchemaDecoder func(SchemaSource) (ParsedSchema, error)

// SchemaSource is a registered schema with its resolved references.
type SchemaSource struct {
	// Type is AVRO, PROTOBUF or JSON.
	Type string
	Text string
	// Imports are the direct and indirect references, each after those that it depends on.
	Imports []SchemaImport
}

// SchemaImport is a resolved reference.
type SchemaImport struct {
	Name, Text string
	// Fallback is as in schemas.Imported.
	Fallback bool
}

// ParsedSchema decodes payloads: keys or values without their schema id. It is safe for concurrent use.
// With the method ValidateWithin of schema.Schema, its work is charged to the budget of a batch.
type ParsedSchema interface {
	// RecordName returns the name under which RecordNameStrategy registers the payload's type, or "" if there is none.
	RecordName(payload []byte) string
	// Validate checks that the payload decodes completely.
	Validate(payload []byte) error
}
