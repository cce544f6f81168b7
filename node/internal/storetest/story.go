package storetest

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
	"millrace/partition"
	"millrace/sim"
)

// Story is a script on five brokers, which stops at its first error. Brokers are named by their ids.
type Story struct {
	*LostWorld
	Host host.Host
	Err  error
}

// RunStory starts five brokers that know the given level, runs a script, and returns its first error.
func RunStory(seed uint64, at level.Level, script func(*Story)) error {
	return RunLost(seed, func(l *LostWorld, h host.Host) error {
		options := l.Options
		l.Options = func(i int, o *store.Options) {
			options(i, o)
			o.Knows = at
		}
		s := &Story{LostWorld: l, Host: h}
		s.Start(1, 2, 3, 4, 5)
		script(s)
		return s.Err
	})
}

// Do runs a step, unless an earlier one has failed.
func (s *Story) Do(step func() error) {
	if s.Err == nil {
		s.Err = step()
	}
}

// Start boots brokers and waits until they are registered.
func (s *Story) Start(brokers ...int) {
	for i := range brokers {
		brokers[i]--
	}
	s.Do(func() error { return s.UpWithin(s.Host, FollowLimit, brokers...) })
}

// Cut cuts the power of brokers.
func (s *Story) Cut(brokers ...int) {
	for _, b := range brokers {
		s.Crash(b-1, sim.Power)
	}
}

// Await waits up to two minutes for a condition.
func (s *Story) Await(what string, holds func() bool) {
	s.Do(func() error { return Until(s.Host, 2*time.Minute, what, holds) })
}

// Must repeats a command until the catalog accepts it.
func (s *Story) Must(c catalog.Command) (r catalog.Result) {
	s.Await(fmt.Sprintf("%+v succeeds", c), func() bool {
		r, _ = s.Change(s.Host, slices.Index(s.Sets, s.Any()), c)
		return r.Error == wire.ErrNone && r.Index > 0
	})
	return r
}

// Create creates a topic with one partition on the given brokers.
func (s *Story) Create(id byte, replicas ...int32) *catalog.Topic {
	c := catalog.CreateTopic{ID: catalog.ID{id}, Name: fmt.Sprint("t", id), Assignments: [][]int32{replicas}}
	if t := s.Must(c).Topic; t != nil {
		return t
	}
	return &catalog.Topic{ID: c.ID, Name: c.Name}
}

// Write appends a value to a topic's first partition.
func (s *Story) Write(t *catalog.Topic, value string) {
	s.Do(func() error { return s.Produce(s.Host, s.Any(), t, 0, value) })
}

// Move reassigns a topic's first partition, and waits until all reassignments have ended.
func (s *Story) Move(t *catalog.Topic, to ...int32) {
	moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: to}}
	s.Must(catalog.MovePartitions{Token: catalog.ID{byte(to[0])}, Moves: moves})
	s.Await("the move ends", func() bool { return s.Any().Catalog().Moves.Len() == 0 })
}

// RecoverOn recovers the catalog from a broker that is down, and starts that broker.
func (s *Story) RecoverOn(broker int) {
	s.Do(func() error {
		_, err := s.RecoverCatalog(s.Host, broker-1, true)
		return err
	})
	s.Start(broker)
}

// AwaitFenced waits until the catalog has fenced the brokers.
func (s *Story) AwaitFenced(brokers ...int32) {
	for _, node := range brokers {
		s.Await(fmt.Sprint("broker ", node, " is fenced"), func() bool {
			b, _ := s.Any().Catalog().Broker(node)
			return b.Fenced
		})
	}
}

// AcceptLosses resumes all partitions without a quorum, declares the given brokers lost, and returns the preview.
func (s *Story) AcceptLosses(lost ...int32) (found []store.Judged) {
	s.AwaitFenced(lost...)
	s.Do(func() error {
		return s.On(s.Host, slices.Index(s.Sets, s.Any()), func(h host.Host, set *store.Set) error {
			found = set.FindStranded(lost, Deadline(h))
			return nil
		})
	})
	if s.Err != nil {
		return nil
	}
	for _, node := range lost {
		b, _ := s.Any().Catalog().Broker(node)
		s.Must(catalog.LoseDirectory{Node: node, Directory: b.Directory})
	}
	for _, at := range found {
		s.Must(catalog.FenceShard{Shard: at.Shard, Allows: catalog.LoseAnywhere})
	}
	return found
}

// ExpectCopy waits until a broker reports a copy with the given missing offsets, and checks that it has a value.
func (s *Story) ExpectCopy(broker int, missing partition.OffsetRange, value string) {
	var c *aside.Copy
	s.Await(fmt.Sprint("broker ", broker, " reports a copy"), func() bool {
		for _, c = range s.CopiesOf(broker) {
			return c.Orphaned
		}
		return false
	})
	s.Do(func() error {
		return s.On(s.Host, broker-1, func(h host.Host, _ *store.Set) error {
			var stored []byte
			for _, segment := range c.Files() {
				f, err := c.Open(h.Disk, segment)
				if err != nil {
					return err
				}
				b := make([]byte, segment.Bytes)
				_, _ = f.ReadAt(b, 0) // a short file lacks the value
				stored = append(stored, b...)
				_ = f.Close()
			}
			found := bytes.Contains(stored, []byte(value))
			if !found || !slices.Equal(c.Missing, []partition.OffsetRange{missing}) {
				return fmt.Errorf("broker %d: got offsets %v, and %q found: %t; want %v with it",
					broker, c.Missing, value, found, missing)
			}
			return nil
		})
	})
}

// CopiesOf returns the replicas that a broker has set aside.
func (s *Story) CopiesOf(broker int) []*aside.Copy { return s.Sets[broker-1].Keeper.Copies() }

// ExpectUndecidedUntilListed checks that a broker reports its old replica without a gap: as undecided, then as a copy.
func (s *Story) ExpectUndecidedUntilListed(broker int) {
	s.Do(func() error {
		return s.On(s.Host, broker-1, func(h host.Host, set *store.Set) error {
			for end := h.Clock.Now().Add(time.Minute); h.Clock.Now() < end; h.Clock.Sleep(20 * time.Millisecond) {
				undecided, err := set.UndecidedReplicas(set.Catalog())
				switch {
				case err != nil:
					return err
				case len(undecided) > 0:
				case len(set.Keeper.AsideCopies()) > 0:
					return nil
				default:
					return fmt.Errorf("broker %d: got neither an undecided replica nor a copy, want one", broker)
				}
			}
			return fmt.Errorf("broker %d: got an undecided replica for a minute, want a copy", broker)
		})
	})
}

// InSync returns the in-sync replicas of a topic's first partition.
func (s *Story) InSync(t *catalog.Topic) []int32 {
	_, _, isr, _ := s.Any().PartitionLeader(Newest(s.Any(), t), 0)
	return isr
}

// Expect fails the story unless got returns a value that prints like want.
func (s *Story) Expect(what string, got func() any, want any) {
	s.Do(func() error {
		if got := got(); fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("%s: got %v, want %v", what, got, want)
		}
		return nil
	})
}

// WriteWithin writes a value, which must be acknowledged in time.
func (s *Story) WriteWithin(limit time.Duration, t *catalog.Topic, value string) {
	began := s.Host.Clock.Now()
	s.Write(t, value)
	s.Expect("the write's time beyond its limit", func() any {
		return max(s.Host.Clock.Now().Sub(began)-limit, 0)
	}, "0s")
}

// ExpectValues checks the values of a topic's first partition on a broker.
func (s *Story) ExpectValues(broker int, t *catalog.Topic, want ...string) {
	s.Expect("the values", func() any {
		got, err := Values(s.Sets[broker-1], t, 0)
		if err != nil {
			return err
		}
		return slices.Compact(got) // a write may be retried
	}, want)
}

// CreateBeside creates topics until one is in the shard of t.
func (s *Story) CreateBeside(t *catalog.Topic) *catalog.Topic {
	for id := t.ID[0] + 1; s.Err == nil; id++ {
		other := s.Create(id, t.Partitions[0].Replicas...)
		if s.Err == nil && other.Partitions[0].Shard == t.Partitions[0].Shard {
			return other
		}
	}
	return t
}
