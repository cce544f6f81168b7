package mirror

import (
	"maps"
	"slices"

	"millrace/node/catalog"
)

// subscriptionsPrefix, followed by a mirror's name, is the document with the topics to which each group has
// subscribed here: mirrored ones in which it has no offset, and those that have failed over. A stopped group has no
// subscription, so `mirror copy-back` would miss those topics.
const subscriptionsPrefix = "mirror-subscriptions/"

// uncommittedSubscriptions returns that document and its version.
func uncommittedSubscriptions(image *catalog.Image, mirror string) (topics map[string][]string, version uint64) {
	topics = map[string][]string{}
	version = image.Document(subscriptionsPrefix+mirror, &topics)
	return topics, version
}

// has reports whether a topic exists, and is mirrored or has failed over.
func (l *Link) has(image *catalog.Image, topic string) bool {
	t, exists := image.Topic(topic)
	return exists && (l.copies(image, t.ID) || slices.Contains(l.FailedOver, topic))
}

// recordSubscriptions updates the document after a complete round. A group without an offset in a mirrored topic is
// left out, since it cannot return alone. A topic stays when the subscription ends, because members stop one by one.
func (s *syncer) recordSubscriptions() error {
	image := s.broker.Store.Catalog()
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
			return committed[id][topic] || !s.link.has(image, topic)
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
