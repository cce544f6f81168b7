// Package tabledata turns records into the rows of an Iceberg table (decision 39). It is pure, so it can be simulated.
//
// A table is created with [BaseSchema]. A registered schema is a [Source], which describes its values and decodes them. A [Converter]
// places them in the columns of a [Layout]. If the layout has to change first, it returns a [Need], and the table's committer calls
// [Layout.Evolve].
//
// # Which column holds a field
//
// The first record of a schema has the table adopt its type (adopt.go). Each field claims a column by its Protobuf number, name or
// alias (claim.go, claim_reused.go), if that can hold its values and keep its meaning, and otherwise gets a new one
// (assign.go). The table property [FieldsProperty] records the result (history.go). So an adopted type keeps its
// columns whatever is adopted later, and converting a record again gives the same row. A column is named after its
// field in the newest schema. A field that may be in the column of another is recorded as such, and pauses the table
// (ambiguous.go, ambiguous_unseen.go).
//
// A table without that property follows the legacy rules of feature level 7, which record only names and numbers, in
// [ColumnsProperty]. There are no metadata columns, and a field that does not fit its column fails the whole value.
//
// # Upsert tables
//
// [Converter.Upsert] unwraps change events (envelope.go). With a [Layout.Envelope], it also reads the schemas in Kafka Connect's JSON
// (embedded.go), maps logical types (logical.go), finds Debezium's placeholders (placeholder.go), and tells the formats of keys
// apart (keyformat.go). provenance.go, missing.go and defaults.go supply the warnings about snapshots and columns.
//
// # When a row keeps the value's bytes
//
//	value                                             typed columns  kafka_value  kafka_error
//	null                                              null           null         null
//	decoded                                           set            null         null
//	decoded inexactly, in part, or by a guessed id    set            set          null
//	with a field that its column cannot hold          the others     set          set
//	of a raw table, or of a topic without schemas     null           set          null
//	not decodable, or beyond a limit                  null           set          set
//	of a guessed, private schema without columns      null           set          set
//
// A registry that is unavailable yields no row. A row always has the key's bytes.
package tabledata
