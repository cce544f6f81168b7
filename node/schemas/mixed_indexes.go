package schemas

import "strings"

// MixedIndexes reports whether records with the id of a Protobuf schema may count map entries otherwise than its text does.
func (m *Image) MixedIndexes(s *Schema) bool {
	if s.Type != "PROTOBUF" || !strings.Contains(s.Text, "map") {
		return false
	}
	// Feature level 6, which wrote no timestamps, gave the text with map fields to all clients, however they count.
	hasMapField := strings.Contains(s.Text, "map<") || strings.Contains(s.Text, "map <")
	for v := range m.Uses(s) {
		if v.mixedIndexes || (hasMapField && v.Timestamp == 0) {
			return true
		}
	}
	return false
}

// MarkMixedIndexes returns the record after which MixedIndexes holds for a version's id, if one is needed.
func (m *Image) MarkMixedIndexes(subject string, number int32) []Record {
	v := m.version(subject, number)
	if v == nil || v.mixedIndexes {
		return nil
	}
	marked := *v
	marked.mixedIndexes = true
	return []Record{m.putVersion(&marked)}
}
