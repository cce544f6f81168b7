package store

import (
	"millrace/node/catalog"
	"millrace/node/level"
	"millrace/node/ordered"
)

// formerTopic is what this node has seen, since its start, of a topic that its recovered catalog does not store.
type formerTopic struct {
	// name is set if the topic disappeared with the recovery.
	name string
	// purged is set if it was purged below level 10, where the catalog keeps no record of that.
	purged bool
}

type formerTopics = ordered.Map[catalog.ID, formerTopic]

// maxFormerTopics limits the memory for them. Forgetting one can only keep a copy that could have been deleted.
const maxFormerTopics = 100_000

func (m *metadata) formerTopic(id catalog.ID) formerTopic {
	t, _ := m.former.Peek().Get(id)
	return t
}

// noteFormerTopics records the topics that the next image no longer stores. It must precede the image's publication.
func (m *metadata) noteFormerTopics(before, after *catalog.Image) {
	sameGeneration := before.Generation == after.Generation
	if !after.WasRecovered() || (sameGeneration && before.Level() >= level.Ten) {
		return
	}
	former := *m.former.Peek()
	if former.Len() >= maxFormerTopics {
		former = formerTopics{}
	}
	note := func(t *catalog.Topic) {
		if _, stored := after.StoredTopic(t.ID); !stored {
			former = former.Set(t.ID, formerTopic{name: t.Name, purged: sameGeneration})
		}
	}
	ordered.Diff(before.Topics, after.Topics, func(_ ordered.String, previous, _ **catalog.Topic) {
		if previous != nil {
			note(*previous)
		}
	})
	ordered.Diff(before.Deleted, after.Deleted, func(_ catalog.ID, previous, _ **catalog.DeletedTopic) {
		if previous != nil {
			note((*previous).Topic)
		}
	})
	m.former.Store(&former)
}
