package avromanifest

import (
	"fmt"
	"strings"
)

// The names and field ids in this file are fixed by the Iceberg specification.

const (
	avroBoolean = `"boolean"`
	avroInt     = `"int"`
	avroLong    = `"long"`
	avroString  = `"string"`
	avroBytes   = `"bytes"`
)

func manifestListSchema() string {
	summary := avroRecord("r508",
		avroRequired(509, "contains_null", avroBoolean),
		avroOptional(518, "contains_nan", avroBoolean),
		avroOptional(510, "lower_bound", avroBytes),
		avroOptional(511, "upper_bound", avroBytes))
	return avroRecord("manifest_file",
		avroRequired(500, "manifest_path", avroString),
		avroRequired(501, "manifest_length", avroLong),
		avroRequired(502, "partition_spec_id", avroInt),
		avroRequired(517, "content", avroInt),
		avroRequired(515, "sequence_number", avroLong),
		avroRequired(516, "min_sequence_number", avroLong),
		avroRequired(503, "added_snapshot_id", avroLong),
		avroRequired(504, "added_files_count", avroInt),
		avroRequired(505, "existing_files_count", avroInt),
		avroRequired(506, "deleted_files_count", avroInt),
		avroRequired(512, "added_rows_count", avroLong),
		avroRequired(513, "existing_rows_count", avroLong),
		avroRequired(514, "deleted_rows_count", avroLong),
		avroOptional(507, "partitions", `{"type":"array","element-id":508,"items":`+summary+`}`),
		avroOptional(519, "key_metadata", avroBytes))
}

func manifestSchema(partition string) string {
	file := avroRecord("r2",
		avroRequired(134, "content", avroInt),
		avroRequired(100, "file_path", avroString),
		avroRequired(101, "file_format", avroString),
		avroRequired(102, "partition", partition),
		avroRequired(103, "record_count", avroLong),
		avroRequired(104, "file_size_in_bytes", avroLong),
		avroOptional(108, "column_sizes", avroMap(117, 118, avroLong)),
		avroOptional(109, "value_counts", avroMap(119, 120, avroLong)),
		avroOptional(110, "null_value_counts", avroMap(121, 122, avroLong)),
		avroOptional(137, "nan_value_counts", avroMap(138, 139, avroLong)),
		avroOptional(125, "lower_bounds", avroMap(126, 127, avroBytes)),
		avroOptional(128, "upper_bounds", avroMap(129, 130, avroBytes)))
	return avroRecord("manifest_entry",
		avroRequired(0, "status", avroInt),
		avroOptional(1, "snapshot_id", avroLong),
		avroOptional(3, "sequence_number", avroLong),
		avroOptional(4, "file_sequence_number", avroLong),
		avroRequired(2, "data_file", file))
}

func avroRecord(name string, fields ...string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

func avroRequired(id int, name, typ string) string {
	return fmt.Sprintf(`{"name":%q,"type":%s,"field-id":%d}`, name, typ, id)
}

func avroOptional(id int, name, typ string) string {
	return fmt.Sprintf(`{"name":%q,"type":["null",%s],"default":null,"field-id":%d}`, name, typ, id)
}

// avroMap is a map with integer keys, which Iceberg stores as an array of pairs.
func avroMap(keyID, valueID int, valueType string) string {
	pair := avroRecord(fmt.Sprintf("k%d_v%d", keyID, valueID), avroRequired(keyID, "key", avroInt), avroRequired(valueID, "value", valueType))
	return `{"type":"array","logicalType":"map","items":` + pair + `}`
}

// avroName makes a name valid in Avro. Readers find the field by its id.
func avroName(name string) string {
	return strings.Map(func(r rune) rune {
		if ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z') {
			return r
		}
		return '_'
	}, name)
}
