package store_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/internal/storetest"
	"millrace/node/store"
)

const lastWrite = "the last write"

// dropLastOfThree lets broker 4 miss a write on brokers 2 and 3, corrupts it on some of those, and starts 2 and 4.
func dropLastOfThree(s *storetest.Story, corrupt ...int) *catalog.Topic {
	t := s.Create(1, 2, 3, 4)
	s.Write(t, "before")
	s.Host.Clock.Sleep(time.Second)
	s.Cut(4)
	s.Host.Clock.Sleep(10 * time.Second)
	s.Write(t, lastWrite)
	s.Cut(2, 3)
	for _, b := range corrupt {
		s.Expect("the write is corrupt", func() any { return s.Nodes[b-1].FlipLastWrite([]byte(lastWrite)) }, true)
	}
	s.Start(2, 4)
	s.Host.Clock.Sleep(20 * time.Second)
	return t
}

// expectTailWait checks that broker 2 waits for broker 3, and that the verdict agrees.
func expectTailWait(s *storetest.Story, t *catalog.Topic) {
	s.Expect("the ISR", func() any { return s.InSync(t) }, "[]")
	s.Expect("the wait", func() any {
		return s.Sets[1].TailWaits(s.Sets[1].Catalog())[t.Partitions[0].Shard]
	}, store.TailWait{Dropped: []int32{2}, Awaited: []int32{3}})
	s.Expect("the verdicts", func() any {
		var got []string
		for _, j := range stranded(s) {
			got = append(got, fmt.Sprint(j.State, j.WaitsFor()))
		}
		return got
	}, []string{fmt.Sprint(recovery.Waiting, []int32{3})})
}

// expectLed writes once more, and checks the values on the leader.
func expectLed(s *storetest.Story, t *catalog.Topic, want ...string) {
	s.Write(t, "after")
	s.Do(func() error {
		leader, _, _, _ := s.Any().PartitionLeader(storetest.Newest(s.Any(), t), 0)
		s.ExpectValues(int(leader), t, append(want, "after")...)
		return s.Err
	})
}

func TestDroppedTailOfThreeReplicas(t *testing.T) {
	for name, script := range map[string]func(*storetest.Story){
		"the third returns": func(s *storetest.Story) {
			t := dropLastOfThree(s, 2)
			expectTailWait(s, t)
			s.Start(3)
			expectLed(s, t, "before", lastWrite)
		},
		"a second crash": func(s *storetest.Story) {
			t := dropLastOfThree(s, 2)
			s.Cut(2)
			s.Start(2)
			s.Host.Clock.Sleep(20 * time.Second)
			expectTailWait(s, t)
		},
		"both copies are corrupt": func(s *storetest.Story) {
			t := dropLastOfThree(s, 2, 3)
			s.Start(3)
			expectLed(s, t, "before")
		},
		"accepted loss": func(s *storetest.Story) {
			t := dropLastOfThree(s, 2)
			expectOffline(s, t, 3)
			expectLed(s, t, "before")
		},
		"the third is declared lost": func(s *storetest.Story) {
			t := dropLastOfThree(s, 2)
			b, _ := s.Any().Catalog().Broker(3)
			s.Must(catalog.LoseDirectory{Node: 3, Directory: b.Directory})
			expectLed(s, t, "before")
		},
		"the other has the entry": func(s *storetest.Story) {
			t := s.Create(1, 2, 3, 4)
			s.Write(t, "before")
			s.Host.Clock.Sleep(10 * time.Second)
			s.Write(t, lastWrite)
			s.Host.Clock.Sleep(30 * time.Millisecond)
			s.Cut(2, 3, 4)
			s.Expect("the write is corrupt", func() any { return s.Nodes[1].FlipLastWrite([]byte(lastWrite)) }, true)
			s.Start(2, 4)
			expectLed(s, t, "before", lastWrite)
		},
	} {
		if err := storetest.RunStory(1, level.Oldest, script); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// dropLastMetadata lets two of five voters miss a change, corrupts it on broker 1, and boots those three.
func dropLastMetadata(s *storetest.Story) {
	s.Await("five voters", func() bool { return s.Any().ShardRedundancy(s.Any().Catalog(), 0).Members == 5 })
	s.Host.Clock.Sleep(time.Second)
	s.Cut(4, 5)
	s.Host.Clock.Sleep(20 * time.Second)
	s.Must(catalog.SetDocument{Key: lastWrite, Value: []byte("{}")})
	s.Cut(1, 2, 3)
	s.Expect("the write is corrupt", func() any { return s.Nodes[0].FlipLastWrite([]byte(lastWrite)) }, true)
	for _, i := range []int{0, 3, 4} {
		s.Boot(i, nil)
	}
	s.Host.Clock.Sleep(30 * time.Second)
	for _, i := range []int{0, 3, 4} {
		s.Expect(fmt.Sprint("broker ", i+1, " waits, and logs why"), func() any {
			const message = "still waiting for the controller quorum, because a voter has dropped its last write"
			return s.Sets[i] == nil && s.Nodes[i].Said(message) > 0
		}, true)
	}
}

func TestDroppedTailOfMetadata(t *testing.T) {
	for name, script := range map[string]func(*storetest.Story){
		"an intact voter returns": func(s *storetest.Story) {
			dropLastMetadata(s)
			s.Start(3)
			s.Await("broker 1 has the change and no mark", func() bool {
				set := s.Sets[0]
				return set != nil && set.Catalog().HasDocument(lastWrite) && !set.PeekPair(0).DroppedTail
			})
		},
		"accepted loss": func(s *storetest.Story) {
			dropLastMetadata(s)
			s.Cut(1, 4, 5)
			for i, want := range []bool{true, false, false} {
				s.Expect(fmt.Sprint("the dry run on broker ", i+1, " reports a dropped write"), func() any {
					left, err := s.RecoverCatalog(s.Host, i, false)
					if err != nil {
						return err
					}
					return left.DroppedWrite
				}, want)
			}
			s.RecoverOn(1)
			s.Start(4, 5)
			expectLed(s, s.Create(2, 1, 4, 5))
		},
	} {
		if err := storetest.RunStory(1, level.Oldest, script); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// stranded returns the verdicts of the shards without a quorum.
func stranded(s *storetest.Story) (found []store.Judged) {
	s.Do(func() error {
		return s.On(s.Host, slices.Index(s.Sets, s.Any()), func(h host.Host, set *store.Set) error {
			found = set.FindStranded(nil, storetest.Deadline(h))
			return nil
		})
	})
	return found
}
