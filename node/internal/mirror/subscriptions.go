package mirror

import (
	"maps"
	"slices"

	"millrace/node/catalog"
	"millrace/node/level"
)

// subscriptionsPrefix, followed by a mirror's name, is the document with the mirrored topics to which each group has
// subscribed here without an offset. A stopped group has no subscription, so `mirror copy-back` would miss those
// topics. It needs level 11.
const subscriptionsPrefix = "mirror-subscriptions/"

// uncommittedSubscriptions returns that document and its version.
func uncommittedSubscriptions(image *catalog.Image, mirror string) (topics map[string][]string, version uint64) {
	topics = map[string][]string{}
	version = image.Document(subscriptionsPrefix+mirror, &topics)
	return topics, version
}

// recordSubscriptions updates the document after a complete round. A group without any offset is left out, since there
// is nothing to copy back. A topic stays until the group has an offset in it, because members stop one by one.
func (s *syncer) recordSubscriptions() error {
	image := s.broker.Store.Catalog()
	if image.Level() < level.Eleven {
		return nil
	}
	committed := map[string]map[string]bool{}
	for _, o := range s.local.Offsets {
		if committed[o.Group] == nil {
			committed[o.Group] = map[string]bool{}
		}
		committed[o.Group][o.Topic] = true
	}
	before, version := uncommittedSubscriptions(image, s.link.Name)
	after := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(committed)) {
		topics := slices.DeleteFunc(slices.Concat(before[id], s.local.Subscribed[id]), func(topic string) bool {
			return committed[id][topic] || s.mirrored(image, topic) == nil
		})
		if len(topics) > 0 {
			slices.Sort(topics)
			after[id] = slices.Compact(topics)
		}
	}
	if maps.EqualFunc(before, after, slices.Equal) {
		return nil
	}
	c := catalog.NewDocument(subscriptionsPrefix+s.link.Name, version, after)
	if len(c.Value) > maxReportBytes {
		s.notef("groups subscribe to too many topics without an offset for `millrace mirror copy-back` to know all")
		return nil
	}
	return s.change(c)
}
