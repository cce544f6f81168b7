package cleaning

import "millrace/node/catalog"

// rollFullNamespaces closes the active segments of the partitions that this broker leads in full namespaces. Otherwise
// only a write would, which the budget refuses, so compaction could never free their space. It deletes nothing, and
// awaits no result: the next check repeats a roll that has failed.
func (r *Retention) rollFullNamespaces() {
	image := r.o.Node.PeekCatalog()
	if !image.HasFullNamespace() {
		return
	}
	for _, local := range r.o.Shards.Load().All {
		if !local.Status().Serving {
			continue
		}
		for _, place := range local.Places() {
			id := place.Log.ID()
			if !refusesProducers(image, id.Topic) {
				continue
			}
			view := place.Log.View()
			if _, active := view.SegmentsFrom(view.RolledEnd()); active.Bytes > 0 {
				local.Roll(id)
			}
		}
	}
}

// refusesProducers reports whether a topic is in a full namespace.
func refusesProducers(image *catalog.Image, id catalog.ID) bool {
	t, exists := image.TopicByID(id)
	return exists && image.FullNamespaceOf(t.Name) != nil
}
