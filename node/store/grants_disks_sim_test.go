package store_test

import (
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/internal/storetest"
)

// The procedure "bad disks of two replicas" of sim/trial covers the cases in which no acknowledged record is given up.
func TestDroppedTailOfTwoReplicas(t *testing.T) {
	for name, script := range map[string]func(*storetest.Story, *catalog.Topic){
		"accepted loss": func(s *storetest.Story, t *catalog.Topic) {
			corruptLastWrite(s, t, 2)
			expectOffline(s, t)
		},
		"peer declared lost": func(s *storetest.Story, t *catalog.Topic) {
			corruptLastWrite(s, t, 2)
			s.AwaitFenced(3)
			b, _ := s.Any().Catalog().Broker(3)
			s.Must(catalog.LoseDirectory{Node: 3, Directory: b.Directory})
		},
		"holder": func(s *storetest.Story, t *catalog.Topic) {
			s.Cut(3)
			s.Write(t, "before")
			corruptLastWrite(s, t, 2)
		},
		"both": func(s *storetest.Story, t *catalog.Topic) {
			corruptLastWrite(s, t, 2, 3)
			s.Write(t, "after")
			s.Host.Clock.Sleep(time.Second)
			s.Cut(3)
		},
	} {
		err := storetest.RunStory(1, level.Newest, func(s *storetest.Story) {
			topic := s.Create(1, 2, 3)
			s.Write(topic, "before")
			script(s, topic)
			s.Write(topic, "after")
			s.ExpectValues(2, topic, "before", "after")
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// corruptLastWrite cuts the power of brokers 2 and 3 after a write. It corrupts that on some, and starts them.
func corruptLastWrite(s *storetest.Story, t *catalog.Topic, brokers ...int) {
	const value = "the last write"
	s.Host.Clock.Sleep(10 * time.Second)
	s.Write(t, value)
	s.Cut(2, 3)
	for _, b := range brokers {
		s.Expect("the last write has the record", func() any { return s.Nodes[b-1].FlipLastWrite([]byte(value)) }, true)
	}
	s.Start(brokers...)
}
