package rescue_test

import (
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/internal/storetest"
)

// Two of four replicas are not rescued if the only one of them that had a record has dropped it.
func TestDroppedTailPreventsRescue(t *testing.T) {
	err := storetest.RunStory(1, level.Newest, func(s *storetest.Story) {
		topic := s.Create(1, 2, 3, 4, 5)
		s.Write(topic, "before")
		s.Cut(4)
		s.Host.Clock.Sleep(10 * time.Second)
		s.Write(topic, "the last write")
		s.Cut(2, 3, 5)
		s.Expect("the write is corrupt", func() any { return s.Nodes[1].FlipLastWrite([]byte("the last write")) }, true)
		s.Start(2, 4)
		s.Host.Clock.Sleep(30 * time.Second)
		s.Expect("the ISR without an intact replica", func() any { return s.InSync(topic) }, "[]")
		s.Start(3)
		s.Write(topic, "after")
		leader, _, _, _ := s.Any().PartitionLeader(storetest.Newest(s.Any(), topic), 0)
		s.ExpectValues(int(leader), topic, "before", "the last write", "after")
	})
	if err != nil {
		t.Error(err)
	}
}
