package iceberg

// The partition transforms that Millrace writes.
const (
	Day      = "day"
	Hour     = "hour"
	Identity = "identity"
)

// FirstPartitionFieldID is the id of a table's first partition field.
const FirstPartitionFieldID = 1000

// PartitionSpec is one version of a table's partitioning.
type PartitionSpec struct {
	ID     int              `json:"spec-id"`
	Fields []PartitionField `json:"fields"`
}

// PartitionField derives a partition value from the column SourceID.
type PartitionField struct {
	SourceID  int    `json:"source-id"`
	FieldID   int    `json:"field-id"`
	Name      string `json:"name"`
	Transform string `json:"transform"`
}

// TimeSpec partitions a new table by the Day or Hour of a column, or by its Identity.
func TimeSpec(source Field, transform string) PartitionSpec {
	name := source.Name
	if transform != Identity {
		name += "_" + transform
	}
	return PartitionSpec{Fields: []PartitionField{{source.ID, FirstPartitionFieldID, name, transform}}}
}

// IsIdentityOf reports whether the spec's only field is the value of a column.
func (s PartitionSpec) IsIdentityOf(column Field) bool {
	return len(s.Fields) == 1 && s.Fields[0].Transform == Identity && s.Fields[0].SourceID == column.ID
}

// Transform returns Day or Hour if that is the spec's only field, or else "".
func (s PartitionSpec) Transform() string {
	if len(s.Fields) == 1 && (s.Fields[0].Transform == Day || s.Fields[0].Transform == Hour) {
		return s.Fields[0].Transform
	}
	return ""
}

// PartitionOf applies Day or Hour to a timestamp in microseconds.
func PartitionOf(transform string, micros int64) int32 {
	unit := int64(3600e6)
	if transform == Day {
		unit *= 24
	}
	n := micros / unit
	if micros%unit < 0 {
		n--
	}
	return int32(n)
}
