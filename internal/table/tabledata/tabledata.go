package tabledata

import "millrace/internal/table/iceberg"

// The columns that every table has.
const (
	PartitionColumn = "kafka_partition"
	OffsetColumn    = "kafka_offset"
	TimestampColumn = "kafka_timestamp"
	KeyColumn       = "kafka_key"
	HeadersColumn   = "kafka_headers"
	ValueColumn     = "kafka_value"
	ErrorColumn     = "kafka_error"
)

// The columns that a table gains with its first decoded value or key. One gets a suffix if an older column has its name.
const (
	SchemaIDColumn    = "kafka_schema_id"
	TypeNameColumn    = "kafka_type_name"
	GuessedColumn     = "kafka_schema_guessed"
	KeySchemaIDColumn = "kafka_key_schema_id"
	DecodedKeyColumn  = "kafka_key_decoded"
)

// Value is the value of a field, whose type says which member holds it. The zero Value is null.
type Value struct {
	Valid bool
	// Int holds Boolean (0 or 1), Int, Long, Date, Time and timestamps. For Float and Double it holds math.Float64bits.
	Int int64
	// Bytes holds String, UUID, Fixed and Binary, and the unscaled value of a Decimal in big-endian two's complement.
	Bytes []byte
	// Items holds a Struct's fields in schema order, a List's elements, or a Map's keys and values in turn.
	Items []Value
}

// Row has a value for each top-level field of a schema, in order.
type Row []Value

// Files writes and reads data files in memory. It does no I/O, and the same rows give the same bytes.
type Files interface {
	NewWriter(schema iceberg.Schema) (Writer, error)
	// NewReader projects a file onto schema by field id: missing fields are null, and promoted ones are widened.
	NewReader(file []byte, schema iceberg.Schema) (Reader, error)
}

// Writer builds one data file. It needs no cleanup if it is abandoned.
type Writer interface {
	// Write does not retain the row.
	Write(Row) error
	// Memory estimates the bytes that the writer holds, with its column buffers.
	Memory() int64
	// Finish returns the file, and its Rows, Bytes and Columns.
	Finish() ([]byte, iceberg.DataFile, error)
}

// Reader reads the rows of a data file in order.
type Reader interface {
	// Next returns a row that is valid until the next call, or io.EOF.
	Next() (Row, error)
}
