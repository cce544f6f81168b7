// Package tabledata turns records into the rows of an Iceberg table. It only computes, so simulated code can use it.
//
// A table is created with [BaseSchema]. A registered schema is a [Source], which describes its values and decodes them. A [Converter]
// places them in the columns of a [Layout]. If the layout has to change first, it returns a [Need], and the table's committer calls
// [Layout.Evolve].
//
// # Which column holds a field
//
// The table property [ColumnsProperty] gives each column its keys: field names and aliases, and Protobuf field numbers with their
// message. Keys are never removed, and an existing column only gains keys that none of its siblings has. So a schema that once fitted
// the table keeps its columns, and converting a record again gives the same row. A column is named after its field in the schema
// with the highest id, whichever record came first.
//
// # When a row keeps the value's bytes
//
//	value                                                   typed columns  kafka_value  kafka_error
//	null                                                    null           null         null
//	decoded                                                 set            null         null
//	decoded, with fields that its schema does not declare   set            set          null
//	of a raw table, or of a topic without schemas           null           set          null
//	not decodable, beyond a limit, or of conflicting type   null           set          set
//
// A registry that is unavailable yields no row.
package tabledata
