package schema

import "millrace/internal/format/document"

// Type is a schema format, named as in the schemaType field of the registry's API.
type Type string

// The supported formats.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

// Source is the input of a parser.
type Source struct {
	// Text may have a byte-order mark, CRLF line ends and comments. A Protobuf schema may be a FileDescriptorProto in base64.
	Text string
	// Imports are the direct and indirect references, each after those that it depends on.
	Imports []Import
	// Stored marks a schema that a registry has already accepted. Checks that apply only to new schemas, such as that of Avro
	// defaults, are skipped.
	Stored bool
	// Offered marks a text that comes from a client. The limits on the cost of parsing a new schema apply to it,
	// even if Stored skips the other checks.
	Offered bool
}

// Bytes returns the size of all texts.
func (s Source) Bytes() int {
	n := len(s.Text)
	for _, i := range s.Imports {
		n += len(i.Text)
	}
	return n
}

// Import is a resolved reference.
type Import struct {
	// Name is an Avro type name, a Protobuf file name, or the target of a JSON Schema $ref.
	Name string
	Text string
	// Fallback marks the imports that package formats tries if a stored schema does not parse with the others.
	Fallback bool
}

// Schema is a parsed schema. It is immutable and safe for concurrent use.
//
// A payload is the part of a record's key or value after the magic byte and the schema id. For Protobuf it begins with the
// message indexes.
type Schema interface {
	Type() Type
	// Canonical is the text that the registry stores. Parsing it again gives the same text.
	Canonical() string
	// Normalized is the text that the registry stores for normalize=true.
	Normalized() string
	// Identity is equal for two sources that the registry treats as the same schema, given the same references.
	Identity() string
	// Format returns the text for the API's format parameter, such as "serialized" or "resolved". For a format that the type does
	// not have, ok is false.
	Format(name string) (text string, ok bool)
	// RecordName is the name under which RecordNameStrategy registers the payload's type: the full name of the Avro record or the
	// Protobuf message, or the JSON Schema's title. A nil payload selects the first message. It is "" if there is none.
	RecordName(payload []byte) string

	// HasField reports whether the top-level record, object or one of the top-level messages has a field.
	HasField(name string) bool
	// CanRead lists the reasons why this schema cannot read data written with another one. It is empty if the change from writer to
	// this schema is backward compatible.
	CanRead(writer Schema) []Incompatibility

	// Validate checks that the payload decodes completely. Like Decode and Encode, it takes bounded time and memory on any input.
	Validate(payload []byte) error
	// ValidateWithin is Validate on a budget that several payloads share.
	ValidateWithin(payload []byte, spend Spend) error
	// Decode converts a payload to JSON. For a JSON Schema, the payload need only be well-formed.
	Decode(payload []byte, o Options) (json []byte, err error)
	// Encode converts JSON to a payload. An error names the field.
	Encode(json []byte, o Options) (payload []byte, err error)
	// AppendValue is Encode for JSON that is already parsed, such as a part of a line. It appends the payload to b.
	AppendValue(b []byte, v document.Value, o Options) ([]byte, error)
}

// Spend charges a validation to a budget, and returns false to end it with ErrInterrupted. A step applies one part of
// the schema to one value. work estimates in nanoseconds what steps do not measure, such as patterns. It may be nil.
type Spend = func(steps, work int) bool

// Options adjust the conversion between payloads and JSON.
type Options struct {
	// AvroJSON selects Avro's own JSON encoding, in which a union is {"int":3}, as in the REST proxy. The default is plain JSON.
	// Encode then also accepts plain JSON, unless a value means something else in each.
	AvroJSON bool
	// Message is the full name of the Protobuf message to encode. The default is the first one.
	Message string
	// JSONNames decodes Protobuf fields under their JSON names, such as orderId for order_id.
	JSONNames bool
	// FirstBranch encodes plain JSON as the first branch of an Avro union that accepts it. That is the meaning of a
	// page of /t that a release before 0.9.0 has written.
	FirstBranch bool
	// NotesMaps lets a filter select the branch "map" of an Avro union even where the plain JSON does not name it.
	NotesMaps bool
	// Remarks, if not nil, receives those of an encoded value. The caller must then judge them.
	Remarks *Remarks
	// MixedIndexes refuses to decode a Protobuf payload that is another message if its writer counted map entries differently.
	MixedIndexes bool
	// Into, if not nil, receives a decoded value with its types. The JSON is then valid until the document is reset.
	Into *document.Document
}

// Document returns the empty document into which a payload is to be decoded.
func (o Options) Document(payload []byte) *document.Document {
	if o.Into == nil {
		return &document.Document{Text: make([]byte, 0, 3*len(payload)+64)}
	}
	o.Into.Reset()
	return o.Into
}

// AcceptsArray reports whether a record of a schema may be a JSON array.
func AcceptsArray(s Schema, o Options) bool {
	a, ok := s.(interface{ AcceptsArray(Options) bool })
	return ok && a.AcceptsArray(o)
}

// HasOverlappingUnion reports whether an Avro schema has a union in which a string or an object can mean two branches.
func HasOverlappingUnion(s Schema) bool {
	a, ok := s.(interface{ HasOverlappingUnion() bool })
	return ok && a.HasOverlappingUnion()
}

// CountsMapEntries reports whether a Protobuf schema declares a map entry as a message before another message. Its normalized
// text has map fields instead, and so other message indexes.
func CountsMapEntries(s Schema) bool {
	p, ok := s.(interface{ CountsMapEntries() bool })
	return ok && p.CountsMapEntries()
}

// SkipsMapEntries reports whether a Protobuf schema has a map field before a message, whose index then differs from protoc's.
func SkipsMapEntries(s Schema) bool {
	p, ok := s.(interface{ SkipsMapEntries() bool })
	return ok && p.SkipsMapEntries()
}

// ConfluentStoresAs reports whether Confluent's normalization makes stored of a Protobuf schema. Unlike Normalized it reorders an
// enum's default and aliases, and respells the extensions inside options.
func ConfluentStoresAs(s, stored Schema) bool {
	p, ok := s.(interface{ ConfluentStoresAs(Schema) bool })
	return ok && p.ConfluentStoresAs(stored)
}

// CanReadLeniently is CanRead under the compatibility policy LENIENT, which only JSON Schema distinguishes.
func CanReadLeniently(reader, writer Schema) []Incompatibility {
	if r, ok := reader.(interface {
		CanReadLeniently(Schema) []Incompatibility
	}); ok {
		return r.CanReadLeniently(writer)
	}
	return reader.CanRead(writer)
}

// Reinterpreted lists the places where reader gives the values of writer another meaning, such as a decimal with another
// scale. The compatibility rules allow that.
func Reinterpreted(reader, writer Schema) []Incompatibility {
	if r, ok := reader.(interface {
		Reinterprets(Schema) []Incompatibility
	}); ok {
		return r.Reinterprets(writer)
	}
	return nil
}

// Incompatibility is one reason why a schema cannot read another's data.
type Incompatibility struct {
	// Kind is the rule's name, such as READER_FIELD_MISSING_DEFAULT_VALUE.
	Kind string `json:"kind"`
	// Path locates the cause in the schema.
	Path string `json:"path"`
	// Message is a sentence that names the cause and, where there is one, the remedy.
	Message string `json:"message"`
	// Summary is the short wording of the format's reference implementation, which clients of other registries match, such as
	// "reader type: int not compatible with writer type: long". It is empty if there is none.
	Summary string `json:"summary,omitempty"`
}
