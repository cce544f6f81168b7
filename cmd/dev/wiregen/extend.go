package main

import "fmt"

// extensions are tagged fields of Millrace's own. Whoever does not know a tag skips it; the broker answers one only to who
// has asked with one. The tag is far above those that Kafka gives, which count from 0. A second field of the same message
// gets the next tag, so the order of its fields here never changes.
var extensions = []struct {
	message, structure string // no structure: the message itself
	field              schemaField
}{
	{"DescribeGroupsRequest", "", schemaField{Name: "MillraceTell", Type: "bool", Default: []byte("false")}},
	{"DescribeGroupsResponse", "DescribedGroup", schemaField{Name: "MillraceTold", Type: "bytes"}},
	{"DeleteTopicsRequest", "", schemaField{Name: "MillraceDeleted", Type: "bytes"}},
	{"DeleteTopicsResponse", "", schemaField{Name: "MillraceDeleted", Type: "bytes"}},
	{"DescribeLogDirsRequest", "", schemaField{Name: "MillraceExplain", Type: "bytes"}},
	{"DescribeLogDirsResponse", "", schemaField{Name: "MillraceExplained", Type: "bytes"}},
	{"AlterPartitionReassignmentsRequest", "", schemaField{Name: "MillraceReason", Type: "string"}},
	{"AlterPartitionReassignmentsRequest", "", schemaField{Name: "MillraceBalance", Type: "int8", Default: []byte("0")}},
	{"AlterPartitionReassignmentsResponse", "", schemaField{Name: "MillraceBalance", Type: "bytes"}},
	{"DescribeClusterRequest", "", schemaField{Name: "MillraceIncludeHealth", Type: "bool", Default: []byte("false")}},
	{"DescribeClusterResponse", "", schemaField{Name: "MillraceHealth", Type: "bytes"}},
	{"DescribeClusterRequest", "", schemaField{Name: "MillraceIncludeDetails", Type: "bool", Default: []byte("false")}},
	{"DescribeClusterResponse", "", schemaField{Name: "MillraceDetails", Type: "bytes"}},
	{"ListPartitionReassignmentsRequest", "", schemaField{Name: "MillraceTell", Type: "bool", Default: []byte("false")}},
	{"ListPartitionReassignmentsResponse", "", schemaField{Name: "MillraceTold", Type: "bytes"}},
	{"ElectLeadersRequest", "", schemaField{Name: "MillraceRecover", Type: "bytes"}},
	{"ElectLeadersResponse", "", schemaField{Name: "MillraceTold", Type: "bytes"}},
	{"UnregisterBrokerRequest", "", schemaField{Name: "MillraceGone", Type: "int8", Default: []byte("0")}},
	{"TransactionLogValue", "", schemaField{Name: "MillraceLastEpoch", Type: "int16", Default: []byte("-1")}},
	{"OffsetCommitValue", "", schemaField{Name: "MillraceOrigin", Type: "bytes"}},
	// The expected offset plus one, so that the zero value of the structure is an unconditional produce.
	{"ProduceRequest", "PartitionProduceData", schemaField{Name: "MillraceExpect", Type: "int64", Default: []byte("0")}},
	// Package httpmember describes the fields of share requests, and has their tags.
	{"ShareFetchRequest", "", schemaField{Name: "MillraceLockMs", Type: "int64"}},
	{"ShareFetchRequest", "", schemaField{Name: "MillraceHolder", Type: "string"}},
	{"ShareFetchResponse", "PartitionData", schemaField{Name: "MillraceReady", Type: "int64"}},
	{"ShareFetchResponse", "PartitionData", schemaField{Name: "MillraceSkipped", Type: "int64"}},
	{"ShareAcknowledgeRequest", "", schemaField{Name: "MillraceLockMs", Type: "int64"}},
	{"ShareAcknowledgeRequest", "", schemaField{Name: "MillraceDelay", Type: "int64"}},
	{"ShareAcknowledgeResponse", "PartitionData", schemaField{Name: "MillraceLockMs", Type: "int64"}},
	{"ShareAcknowledgeResponse", "PartitionData", schemaField{Name: "MillraceState", Type: "int64"}},
}

const extensionTag = 19794 // "MR"

// extend adds them to the schemas, in the versions that have tagged fields.
func extend(schemas map[string]schema) error {
	used := map[string]int{}
	for _, e := range extensions {
		s, ok := schemas[e.message]
		if !ok {
			return fmt.Errorf("no schema of %s", e.message)
		}
		tag := extensionTag + used[e.message]
		used[e.message]++
		e.field.Tag, e.field.Tagged, e.field.Versions = &tag, s.Flexible, s.Flexible
		if e.structure == "" {
			s.Fields = append(s.Fields, e.field)
			schemas[e.message] = s
			continue
		}
		if !extendStructure(s.Fields, e.structure, e.field) {
			return fmt.Errorf("%s has no %s", e.message, e.structure)
		}
	}
	return nil
}

// extendStructure adds a field to the elements of the arrays of a structure, at any depth. It reports whether there is one.
func extendStructure(fields []schemaField, structure string, field schemaField) (found bool) {
	for i := range fields {
		if fields[i].Type == "[]"+structure {
			fields[i].Fields = append(fields[i].Fields, field)
			found = true
		} else if extendStructure(fields[i].Fields, structure, field) {
			found = true
		}
	}
	return found
}
