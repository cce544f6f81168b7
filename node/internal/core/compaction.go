package core

import (
	"cmp"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/store"
)

// StuckCompactions summarizes the local partitions whose compaction cannot finish, or returns nil. It names a topic, which DESCRIBE
// on the cluster allows.
func (b *Broker) StuckCompactions() *adminapi.StuckCompactions {
	stuck := b.Store.Cleaner.Stuck()
	if len(stuck) == 0 {
		return nil
	}
	oldest := slices.MinFunc(stuck, func(a, b store.StuckCompaction) int { return cmp.Compare(a.Since, b.Since) })
	r := &adminapi.StuckCompactions{Partitions: len(stuck), Example: oldest.ID.String(), Since: oldest.Since}
	if t, ok := b.Store.Catalog().StoredTopic(oldest.ID.Topic); ok {
		r.Example = fmt.Sprintf("%s-%d", t.Name, oldest.ID.Index)
	}
	if oldest.Err != nil {
		r.Error = oldest.Err.Error()
	} else {
		r.NeededBytes = oldest.Needed
	}
	return r
}
