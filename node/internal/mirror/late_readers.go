package mirror

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

// lateReader is what the last round has seen of a source's group in the topics that have cut over.
type lateReader struct {
	// there are its offsets at the source, and here is a digest of those in this cluster.
	there    map[source.Offset]bool
	here     uint64
	reported bool
}

// watchReaders looks for groups that read the source of topics which have cut over.
// If it cannot, its last result stays.
func (s *syncer) watchReaders(all []watched) {
	var topics []string
	for _, w := range all {
		if len(w.partitions) > 0 {
			topics = append(topics, w.topic.Name)
		}
	}
	if len(topics) == 0 || s.link.RollingSince == 0 {
		s.Readers, s.readers, s.readTopics = nil, nil, nil
		return
	}
	if err := s.findReaders(topics); err != nil {
		s.notef("it is unknown whether further groups read at the source: %v", err)
	}
	for _, id := range s.Readers {
		s.notef("%s", lateReaderText(s.link.Name, id))
	}
}

func lateReaderText(mirror, id string) string {
	return fmt.Sprintf("group %q has read at the source of mirror %s since the cutover, and gets no new records there",
		id, mirror)
}

// findReaders sets Readers for some sorted topics. A group stays among them until it runs here or the source
// deletes it, because a periodic job has members only for a moment.
func (s *syncer) findReaders(topics []string) error {
	at, err := s.client.Metadata(nil)
	if err != nil {
		return err
	}
	groups, err := s.sourceGroups(at, false)
	if err != nil {
		return err
	}
	local, err := s.askCoordinators(followRequest{Survey: true})
	if err != nil {
		return err
	}
	own, err := s.offsetsHere(topics)
	if err != nil {
		return err
	}
	cutOver := func(topic string) bool {
		_, found := slices.BinarySearch(topics, topic)
		return found
	}
	before, continues := s.readers, slices.Equal(topics, s.readTopics)
	s.Readers, s.readers = nil, map[string]lateReader{}
	for _, g := range groups {
		if strings.HasPrefix(g.ID, adminapi.CopyBackPrefix) {
			continue
		}
		m, _ := s.client.Members(g) // after an error, its offsets decide
		theirs := slices.DeleteFunc(g.Offsets, func(o source.Offset) bool { return !cutOver(o.Topic) })
		was := before[g.ID]
		now, committed := lateReader{there: map[source.Offset]bool{}, here: digestOf(own[g.ID])}, false
		for _, o := range theirs {
			o.Lag = 0 // it changes without the group
			now.there[o] = true
			committed = committed || (continues && !was.there[o])
		}
		unmoved := was.reported && now.here == was.here
		switch {
		case slices.ContainsFunc(m.Subscribed, cutOver), committed:
			now.reported = true
		case slices.Contains(local.Occupied, g.ID):
		case unmoved:
			now.reported = true
		case !continues: // this controller has no earlier reading to compare with
			now.reported = s.readsAhead(theirs, own[g.ID])
		}
		s.readers[g.ID] = now
		if now.reported {
			s.Readers = append(s.Readers, g.ID)
		}
	}
	s.readTopics = topics
	return nil
}

// readsAhead reports whether a group has read further at the source than here, in records from before the cutover.
func (s *syncer) readsAhead(theirs, ours []source.Offset) bool {
	image, here := s.broker.Store.Catalog(), map[position]int64{}
	for _, o := range ours {
		here[position{"", o.Topic, o.Partition}] = o.Offset
	}
	return slices.ContainsFunc(theirs, func(o source.Offset) bool {
		own, stored := here[position{"", o.Topic, o.Partition}]
		t, exists := image.Topic(o.Topic)
		return stored && exists && own < o.Offset && o.Offset <= offsetAt(cutoverOf(image, t.ID).Ends, o.Partition)
	})
}

// offsetsHere returns this cluster's offsets in some sorted topics, by group.
func (s *syncer) offsetsHere(topics []string) (map[string][]source.Offset, error) {
	all := map[string][]source.Offset{}
	t, _ := s.offsetsTopic(false)
	for index := 0; t != nil && index < len(t.Partitions); index++ {
		id := partition.ID{Topic: t.ID, Index: int32(index)}
		a, err := s.queryLog(logQuery{ID: id, Kind: queryOffsets, Topics: topics})
		if err != nil {
			return nil, err
		}
		for _, o := range a.Offsets {
			all[o.Group] = append(all[o.Group], source.Offset{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset})
		}
	}
	return all, nil
}
