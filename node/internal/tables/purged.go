package tables

import (
	"fmt"
	"strings"

	"millrace/internal/table/iceberg"
	"millrace/node/catalog"
	"millrace/node/internal/tables/commit"
)

// completeDocuments have the id of a deleted topic whose table in the built-in catalog has got all its records. A purge
// can leave no evidence of what it removed, since the bucket or the leaders may be down. So a table without such a
// document has an open-ended gap.
const completeDocuments = "tables/complete/"

// maxOpenGaps limits the partitions in a warning.
const maxOpenGaps = 10

// recordCompletion notes that the table has all records of its deleted topic.
func (r *round) recordCompletion() error {
	var recorded string
	image, key := r.broker.Store.Catalog(), completeDocuments+r.name
	version := image.Document(key, &recorded)
	if r.backend.Catalog != nil || recorded == r.topicID.String() {
		return nil
	}
	return r.broker.Change(catalog.NewDocument(key, version, r.topicID.String()))
}

// forgetCompletion removes that note once the topic is undeleted, and can get more records.
func (r *round) forgetCompletion() error {
	var recorded string
	key := completeDocuments + r.name
	version := r.broker.Store.Catalog().Document(key, &recorded)
	if r.deletion != nil || recorded != r.topicID.String() {
		return nil
	}
	return r.deleteDocument(key, version)
}

// purgeWarnings reports the open-ended gap of a table whose topic was purged before the table had confirmed its end.
func (s *Service) purgeWarnings(topic string, m *iceberg.Metadata) []string {
	image := s.broker.Store.Catalog()
	position, known := commit.LastPosition(m)
	id, err := catalog.ParseID(position.TopicID)
	if !known || err != nil || s.backend.Catalog != nil {
		return nil
	}
	var complete string
	image.Document(completeDocuments+topic, &complete)
	if _, stored := image.StoredTopic(id); stored || complete == position.TopicID {
		return nil
	}
	var gaps []string
	for i, o := range position.Offsets[:min(len(position.Offsets), maxOpenGaps)] {
		gaps = append(gaps, fmt.Sprintf("partition %d from offset %d", i, o.Next))
	}
	if len(position.Offsets) > maxOpenGaps {
		gaps = append(gaps, "and others: see its property "+commit.OffsetsKey)
	}
	warning := "open-ended gap: the topic was purged, and nothing shows that the table has its last records"
	if len(gaps) > 0 {
		warning += "; it may lack " + strings.Join(gaps, ", ")
	}
	return []string{warning}
}
