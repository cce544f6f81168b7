package cleaning

import "millrace/node/catalog"

// Held is what one hold keeps of a local replica that retention or compaction would otherwise remove.
type Held struct {
	Topic     *catalog.Topic
	Partition int32
	// Group is the share group of a queue. It is empty for the topic's table.
	Group string
	Bytes int64
}

// Held measures the holds on the local replicas, also where this broker only follows. It leaves out those that keep
// nothing, and deleted topics. Any task may call it.
func (r *Retention) Held(image *catalog.Image) (all []Held) {
	wall, cache := r.o.Node.AgreedWall().UnixMilli(), &settingsCache{}
	for _, local := range r.o.Shards.Load().All {
		for id, place := range local.Places() {
			t, exists := image.TopicByID(id.Topic)
			if !exists {
				continue
			}
			settings := cache.of(r.o, image, id.Topic)
			for _, h := range r.o.compactionHolds(image, local, id, &settings) {
				if bytes := place.Log.View().HeldBytes(h, settings.Retention, settings.Compaction, wall); bytes > 0 {
					all = append(all, Held{Topic: t, Partition: id.Index, Group: h.Group, Bytes: bytes})
				}
			}
		}
	}
	return all
}
