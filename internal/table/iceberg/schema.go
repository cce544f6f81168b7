package iceberg

// Kind identifies a type without its parameters.
type Kind uint8

// The types of format version 2. Times and timestamps count microseconds.
const (
	Boolean Kind = iota + 1
	Int
	Long
	Float
	Double
	Decimal
	Date
	Time
	Timestamp
	TimestampTZ
	String
	UUID
	Fixed
	Binary
	Struct
	List
	Map
)

// Type is the type of a field.
type Type struct {
	Kind Kind
	// Precision and Scale belong to Decimal, and Length to Fixed.
	Precision, Scale, Length int
	// Fields are those of a Struct. A List has one, "element", and a Map two, "key" and "value".
	Fields []Field
}

// Field is a column, or a part of a nested one. Its ID is unique in the table, and survives renames.
type Field struct {
	ID       int
	Name     string
	Required bool
	Type     Type
	Doc      string
}

// Schema is one version of a table's columns.
type Schema struct {
	ID     int
	Fields []Field
}
