package catalog

import (
	"strings"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
)

// retentionReview, followed by a topic's ID, is a document that exists from a recovery of the metadata until an
// operator has reviewed the topic's configs. No command reads or removes it implicitly, not even a purge, so a release
// that does not know it computes the same images.
const retentionReview = "retention/review/"

// RequireReview marks the users' topics of a recovered image, so that their configs delete no records. A lost change
// may have raised their retention. Below level 6 there are no documents, and nothing is marked.
func RequireReview(i *Image) {
	if i.Level() < level.Six {
		return
	}
	for t := range i.StoredTopics {
		if !IsInternal(t.Name) {
			i.putDocument(retentionReview+t.ID.String(), t.Name)
		}
	}
}

// AwaitsReview reports whether a topic's configs must delete no records, because they are from recovered metadata.
func (i *Image) AwaitsReview(topic ID) bool {
	return i.Documents.Len() > 0 && i.HasDocument(retentionReview+topic.String())
}

// Unreviewed iterates over the IDs of the topics that await a review, including those deleted or purged since.
func (i *Image) Unreviewed(yield func(ID) bool) {
	i.Documents.From(retentionReview, func(key ordered.String, _ *Document) bool {
		id, isReview := ReviewedTopic(string(key))
		return isReview && yield(id)
	})
}

// UnreviewedNames returns the names of the visible topics that await a review, in the order of their IDs.
func (i *Image) UnreviewedNames() (names []string) {
	for id := range i.Unreviewed {
		if t, visible := i.TopicByID(id); visible {
			names = append(names, t.Name)
		}
	}
	return names
}

// EndReview returns the command that lets a topic's configs delete records again.
func (i *Image) EndReview(topic ID) SetDocument {
	key := retentionReview + topic.String()
	return SetDocument{Key: key, Version: i.Document(key, new(string))}
}

// ReviewedTopic returns the topic whose review a document's key stands for, or false for any other document.
func ReviewedTopic(key string) (ID, bool) {
	text, isReview := strings.CutPrefix(key, retentionReview)
	if !isReview {
		return ID{}, false
	}
	id, err := ParseID(text)
	return id, err == nil
}
