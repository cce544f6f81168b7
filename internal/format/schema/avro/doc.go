// Package avro implements [schema.Schema] for Apache Avro.
//
// Registries and serializers compare schemas by the text that Apache Avro's Java library prints, so parsing, the canonical text and
// the compatibility rules follow that library, version 1.12. cmd/dev/avrooracle compares the two. The deliberate differences:
//
//   - The limits of package schema apply.
//   - A byte-order mark, and a comment after the end of the schema, are accepted.
//   - {"type":"Name"} refers to a named type, as in Java before 1.12.2. Its canonical text is "Name", which all read.
//   - A schema is refused if its canonical text would not parse.
//   - A field that matches several of the writer's fields through aliases is an incompatibility; Java throws an exception.
//
// A stored schema and the references of any schema may have invalid names and defaults, because older registries accepted them.
//
// # Payloads
//
// measure.go validates a payload. A few bytes can stand for millions of values, so each is charged to a budget.
//
// decode.go writes JSON straight from a payload, and encode.go a payload from parsed JSON (decision 123):
//
//	                       plain JSON                   Avro's JSON
//	union                  3, or {"long":3} if needed   {"int":3}
//	bytes, fixed           a character for each byte    the same
//	decimal                12.50                        as bytes
//	date                   "2024-02-29"                 a number
//	time                   "13:45:00.25"                a number
//	timestamp              "2024-02-29T13:45:00.25Z"    a number
//	local timestamp        "2024-02-29T13:45:00.25"     a number
//	uuid on fixed          "123e4567-e89b-..."          as bytes
//
// Encoding accepts both forms of a union, a date, a time and a timestamp. A missing field takes its default, or null if its type
// allows that. An unknown field is an error. The entries of a map are sorted, so equal values get equal bytes.
//
// Plain JSON names a union's branch wherever the value alone would be read as another one, or refused because it
// fits two. encode_union.go has that rule, and decode_union.go asks it (decision 158).
//
// row.go decodes payloads for Iceberg tables.
package avro
