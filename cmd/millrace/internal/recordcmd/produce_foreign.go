package recordcmd

import "millrace/internal/format/document"

const exportRemedy = "export the records with `millrace consume --json`, which reads Kafka too, " +
	`or if they are all text, convert each to {"key":…,"value":…}`

// The tools whose exports are refused, each with the cause.
const (
	kcatExport    = "kcat, which does not tell binary values from text, or in all versions tombstones from empty values"
	kafkaUIExport = "kafka-ui, which does not tell binary values from text, nor tombstones from missing values"
	rpkExport     = "rpk or a REST proxy, whose strings may be text, base64 or damaged binary values, " +
		"and in which tombstones can look like empty values"
	otherExport = "another tool, which does not mark binary values and tombstones as this format does"
)

// exportingTool returns the tool whose export a line seems to be, or "". valid means that the line has only known
// fields. Some exports do, but none has them in the order of `consume --json`, where the data follows the offset.
func exportingTool(object document.Value, valid bool) string {
	if object.Kind() != document.Object {
		return ""
	}
	var hasTopic, hasOffset, hasPartition, dataFollows, timeIsText bool
	for name, end := object.First(), object.Next(); name != end; name = name.Next().Next() {
		switch string(name.Raw()) {
		case `"topic"`:
			hasTopic = true
		case `"partition"`, `"partitionID"`:
			hasPartition = true
		case `"offset"`:
			hasOffset = true
		case `"key"`, `"value"`, `"valueBase64"`, `"valueDecoded"`:
			if valid && hasOffset {
				return ""
			}
			dataFollows = hasOffset
		case `"timestamp"`:
			timeIsText = name.Next().Kind() == document.String
		case `"tstype"`, `"payload"`:
			if hasOffset {
				return kcatExport
			}
		case `"Offset"`:
			if name != object.First() && string(object.First().Raw()) == `"Value"` {
				return kafkaUIExport
			}
		case `"timestampType"`, `"content"`:
			if hasOffset {
				return kafkaUIExport
			}
		}
	}
	switch {
	case !hasOffset || !hasPartition || dataFollows:
		return ""
	case hasTopic && !timeIsText:
		return rpkExport
	case !valid:
		return otherExport
	}
	return ""
}
