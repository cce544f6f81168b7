package store

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
)

const lastWrite = "the last write"

// dropLastOfThree lets broker 4 miss a write on brokers 2 and 3, corrupts it on some of those, and starts 2 and 4.
func (s *story) dropLastOfThree(corrupt ...int) *catalog.Topic {
	t := s.create(1, 2, 3, 4)
	s.write(t, "before")
	s.h.Clock.Sleep(time.Second)
	s.cut(4)
	s.h.Clock.Sleep(10 * time.Second)
	s.write(t, lastWrite)
	s.cut(2, 3)
	for _, b := range corrupt {
		s.expect("the write is corrupt", func() any { return s.nodes[b-1].FlipLastWrite([]byte(lastWrite)) }, true)
	}
	s.start(2, 4)
	s.h.Clock.Sleep(20 * time.Second)
	return t
}

// expectTailWait checks that broker 2 waits for broker 3, and that the verdict agrees.
func (s *story) expectTailWait(t *catalog.Topic) {
	s.expect("the ISR", func() any { return s.inSync(t) }, "[]")
	s.expect("the wait", func() any {
		return s.sets[1].TailWaits(s.sets[1].Catalog())[t.Partitions[0].Shard]
	}, TailWait{Dropped: []int32{2}, Awaited: []int32{3}})
	s.expect("the verdicts", func() any {
		var got []string
		for _, j := range s.stranded() {
			got = append(got, fmt.Sprint(j.State, j.WaitsFor()))
		}
		return got
	}, []string{fmt.Sprint(recovery.Waiting, []int32{3})})
}

// expectLed writes once more, and checks the values on the leader.
func (s *story) expectLed(t *catalog.Topic, want ...string) {
	s.write(t, "after")
	s.do(func() error {
		leader, _, _, _ := s.any().PartitionLeader(newest(s.any(), t), 0)
		s.expectValues(int(leader), t, append(want, "after")...)
		return s.err
	})
}

func TestDroppedTailOfThreeReplicas(t *testing.T) {
	for name, script := range map[string]func(*story){
		"the third returns": func(s *story) {
			t := s.dropLastOfThree(2)
			s.expectTailWait(t)
			s.start(3)
			s.expectLed(t, "before", lastWrite)
		},
		"a second crash": func(s *story) {
			t := s.dropLastOfThree(2)
			s.cut(2)
			s.start(2)
			s.h.Clock.Sleep(20 * time.Second)
			s.expectTailWait(t)
		},
		"both copies are corrupt": func(s *story) {
			t := s.dropLastOfThree(2, 3)
			s.start(3)
			s.expectLed(t, "before")
		},
		"accepted loss": func(s *story) {
			t := s.dropLastOfThree(2)
			s.expectOffline(t, 3)
			s.expectLed(t, "before")
		},
		"the third is declared lost": func(s *story) {
			t := s.dropLastOfThree(2)
			b, _ := s.any().Catalog().Broker(3)
			s.must(catalog.LoseDirectory{Node: 3, Directory: b.Directory})
			s.expectLed(t, "before")
		},
		"the other has the entry": func(s *story) {
			t := s.create(1, 2, 3, 4)
			s.write(t, "before")
			s.h.Clock.Sleep(10 * time.Second)
			s.write(t, lastWrite)
			s.h.Clock.Sleep(30 * time.Millisecond)
			s.cut(2, 3, 4)
			s.expect("the write is corrupt", func() any { return s.nodes[1].FlipLastWrite([]byte(lastWrite)) }, true)
			s.start(2, 4)
			s.expectLed(t, "before", lastWrite)
		},
	} {
		if err := runStory(1, level.Twelve, script); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// dropLastMetadata lets two of five voters miss a change, corrupts it on broker 1, and boots those three.
func (s *story) dropLastMetadata() {
	s.await("five voters", func() bool { return s.any().ShardRedundancy(s.any().Catalog(), 0).Members == 5 })
	s.h.Clock.Sleep(time.Second)
	s.cut(4, 5)
	s.h.Clock.Sleep(20 * time.Second)
	s.must(catalog.SetDocument{Key: lastWrite, Value: []byte("{}")})
	s.cut(1, 2, 3)
	s.expect("the write is corrupt", func() any { return s.nodes[0].FlipLastWrite([]byte(lastWrite)) }, true)
	for _, i := range []int{0, 3, 4} {
		s.boot(i, nil)
	}
	s.h.Clock.Sleep(30 * time.Second)
	for _, i := range []int{0, 3, 4} {
		s.expect(fmt.Sprint("broker ", i+1, " waits, and logs why"), func() any {
			const message = "still waiting for the controller quorum, because a voter has dropped its last write"
			return s.sets[i] == nil && s.nodes[i].Said(message) > 0
		}, true)
	}
}

func TestDroppedTailOfMetadata(t *testing.T) {
	for name, script := range map[string]func(*story){
		"an intact voter returns": func(s *story) {
			s.dropLastMetadata()
			s.start(3)
			s.await("broker 1 has the change and no mark", func() bool {
				set := s.sets[0]
				return set != nil && set.Catalog().HasDocument(lastWrite) && !set.PeekPair(0).DroppedTail
			})
		},
		"accepted loss": func(s *story) {
			s.dropLastMetadata()
			s.cut(1, 4, 5)
			for i, want := range []bool{true, false, false} {
				s.expect(fmt.Sprint("the dry run on broker ", i+1, " reports a dropped write"), func() any {
					left, err := s.recoverCatalog(s.h, i, false)
					if err != nil {
						return err
					}
					return left.DroppedWrite
				}, want)
			}
			s.recoverOn(1)
			s.start(4, 5)
			s.expectLed(s.create(2, 1, 4, 5))
		},
	} {
		if err := runStory(1, level.Twelve, script); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// stranded returns the verdicts of the shards without a quorum.
func (s *story) stranded() (found []Judged) {
	s.do(func() error {
		return s.on(s.h, slices.Index(s.sets, s.any()), func(h host.Host, set *Set) error {
			found = set.FindStranded(nil, deadline(h))
			return nil
		})
	})
	return found
}
