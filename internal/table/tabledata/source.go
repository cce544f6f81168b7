package tabledata

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/table/iceberg"
)

// Limits on the columns that schemas add to a table. Nested fields, list elements, map keys and map values count as columns.
const (
	MaxColumns = 1000
	MaxNesting = 24
)

// maxSourceColumns limits a schema. It exceeds MaxColumns, so that a schema which outgrows its table still fills the columns.
const maxSourceColumns = 4 * MaxColumns

// MaxPrecision is the most digits that an Iceberg decimal can have.
const MaxPrecision = 38

// Source is a parsed schema. The schemas of internal/format/schema implement it. It is safe for concurrent use.
type Source interface {
	// RowMessage returns the Protobuf message of a payload, or "" in other formats, and the data for its Decoder.
	RowMessage(payload []byte, mixedIndexes bool) (message string, data []byte, err error)
	// RowDecoder fails if the schema exceeds a TypeBudget. The message "" is the first one.
	RowDecoder(message string) (Decoder, error)
}

// ConnectSource is a Source whose schemas can name Kafka Connect's logical types.
type ConnectSource interface {
	// ConnectDecoder is RowDecoder, except that such types keep their literal values, and have SourceType.Logical set.
	ConnectDecoder() (Decoder, error)
}

// Decoder reads the values of one type.
type Decoder struct {
	Type SourceType
	// Decode returns a value of Type, which may share the memory of data. Its Items come from the arena, and the caller changes
	// them. The caller also checks UTF-8, the range of decimals, and duplicate map keys. It is not safe for concurrent use.
	//
	// An error means that the data is malformed. A field that its column cannot hold is null instead: see Arena.Reject.
	Decode func(data []byte, a *Arena) (Value, error)
}

// SourceType is a type of a registered schema, in Iceberg's terms. The zero SourceType has only the value null.
type SourceType struct {
	Kind                     iceberg.Kind
	Precision, Scale, Length int
	// Message is the Protobuf message to which the numbers of a Struct's fields belong.
	Message string
	// Fields are as in iceberg.Type. Their names are unique.
	Fields []SourceField
	// Union marks a Struct with a field for each branch, of which a value has one.
	Union bool
	// Name is the full name of a record or message, or the title of a JSON Schema.
	Name string
	// Label is the name that the type would have as a branch of a union, and Aliases are its former ones.
	Label   string
	Aliases []string
	// Meaning separates types of one Kind that must not share a column, such as a number and a time of day.
	Meaning string
	// Logical is the type's name and parameters in Kafka Connect.
	Logical LogicalType
	// Encoding separates types of one Kind in which the same value has other bytes.
	Encoding string
}

// JSONText is the type of a string that holds JSON.
func JSONText() SourceType { return SourceType{Kind: iceberg.String, Meaning: "json"} }

// outline is the Iceberg type without its fields.
func (t SourceType) outline() iceberg.Type {
	return iceberg.Type{Kind: t.Kind, Precision: t.Precision, Scale: t.Scale, Length: t.Length}
}

func (t SourceType) answersTo(label string) bool {
	return label != "" && (t.Label == label || slices.Contains(t.Aliases, label))
}

// SourceField is a field of a registered schema.
type SourceField struct {
	Name    string
	Aliases []string
	// Number is a Protobuf field number, or 0.
	Number int
	Type   SourceType
	// Optional or Required is set in a schema of Kafka Connect. Default is then the text of a scalar default, without quotes, or "".
	Optional, Required bool
	Default            string
	// HasDefault tells an empty Default from none. A default of null does not count.
	HasDefault bool
}

// ListOf returns the type of a list.
func ListOf(element SourceType) SourceType {
	return SourceType{Kind: iceberg.List, Fields: []SourceField{{Name: "element", Type: element}}}
}

// MapOf returns the type of a map.
func MapOf(key, value SourceType) SourceType {
	return SourceType{Kind: iceberg.Map, Fields: []SourceField{{Name: "key", Type: key}, {Name: "value", Type: value}}}
}

// TypeBudget applies the limits while a SourceType is built: a short schema that reuses its types can expand exponentially.
type TypeBudget struct{ columns int }

// Add counts a type. The value itself has depth 0.
func (b *TypeBudget) Add(depth int) error {
	if depth > MaxNesting {
		return fmt.Errorf("it is nested more than %d levels deep, the limit of a table", MaxNesting)
	}
	if depth > 0 {
		b.columns++
	}
	if b.columns > maxSourceColumns {
		return fmt.Errorf("it has more than %d columns, and a table is limited to %d", maxSourceColumns, MaxColumns)
	}
	return nil
}

// Registered is a schema of the registry.
type Registered struct {
	ID int32
	// Source is nil if the schema cannot be parsed, and Invalid is then the reason.
	Source  Source
	Invalid error
	// Guessed means that no subject ties the schema to the topic, so bytes may only happen to begin with its id.
	Guessed bool
	// Subject is one that has the schema, the topic's own if possible. Private means that a consumer of the topic needs
	// a further permission to read the schema.
	Subject string
	Private bool
	// MixedIndexes is the result of schemas.Image.MixedIndexes.
	MixedIndexes bool
	// Versions returns the ids of the versions of the schema's subject, oldest first. It is nil if there is no registry.
	Versions func() []int32
	// Version returns the Source of one of those ids, or nil if it cannot be parsed. It is nil if Versions is.
	Version func(id int32) Source
	// AliasedElsewhere returns the ids of the schemas with aliases that the subject lacks, which Version takes too.
	// DeletedAliases reports whether a permanently deleted version between this one and another may have had aliases.
	// Both are nil unless the schema is Avro.
	AliasedElsewhere func() []int32
	DeletedAliases   func(other int32) bool
}

// ErrNotRegistered means that an up-to-date registry does not have a schema.
var ErrNotRegistered = errors.New("it is not registered")

// fieldError locates an error in a value or a type.
type fieldError struct {
	path  string
	cause error
}

func (e *fieldError) Error() string { return "field " + e.path + ": " + e.cause.Error() }
func (e *fieldError) Unwrap() error { return e.cause }

// InField prefixes an error's path with the name of the enclosing field.
func InField(name string, err error) error {
	if inner, ok := err.(*fieldError); ok {
		return &fieldError{name + "." + inner.path, inner.cause}
	}
	return &fieldError{name, err}
}
