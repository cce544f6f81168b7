package store

import (
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/wal"
)

// formerTopics has the names of the topics that this node has seen disappear with a recovery, since its start.
type formerTopics = ordered.Map[catalog.ID, string]

// maxFormerTopics limits the memory for them. Forgetting one can only keep a copy that could have been deleted.
const maxFormerTopics = 100_000

func (s *Set) formerTopic(id catalog.ID) string {
	name, _ := s.metadata.former.Peek().Get(id)
	return name
}

// noteFormerTopics records the topics that the next image no longer stores. It must precede the image's publication.
func (m *metadata) noteFormerTopics(before, after *catalog.Image) {
	if !after.WasRecovered() || before.Generation == after.Generation {
		return
	}
	former := *m.former.Peek()
	if former.Len() >= maxFormerTopics {
		former = formerTopics{}
	}
	note := func(t *catalog.Topic) {
		if _, stored := after.StoredTopic(t.ID); !stored {
			former = former.Set(t.ID, t.Name)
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

// loggedTopics returns a function that reports whether the recovered catalog has a topic, or a command after its
// checkpoint creates it. The commands are replayed only if that is needed.
func (m *metadata) loggedTopics(own wal.RecoveredShard) func(catalog.ID) bool {
	var created map[catalog.ID]bool
	return func(id catalog.ID) bool {
		if _, stored := m.image.StoredTopic(id); stored {
			return true
		}
		if created == nil {
			created = m.createdTopics(own)
		}
		return created[id]
	}
}

// createdTopics returns the topics that the commands after the catalog's checkpoint create. It ends at a command that
// it cannot read, which the start of the shard reports.
func (m *metadata) createdTopics(own wal.RecoveredShard) map[catalog.ID]bool {
	created := map[catalog.ID]bool{}
	log, err := shard.ReadSurvivor(own)
	if err != nil {
		return created
	}
	image := m.image
	for _, logged := range log.Commands {
		c, err := catalog.DecodeCommand(logged.Data, m.knows)
		if err != nil {
			break
		}
		next, _ := catalog.Apply(image, logged.Index, c)
		ordered.Diff(image.Topics, next.Topics, func(_ ordered.String, _, t **catalog.Topic) {
			if t != nil {
				created[(*t).ID] = true
			}
		})
		image = next
	}
	return created
}
