package repair_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/sim"
)

// TestScrubBetweenRestarts checks that a node is scrubbed even if it restarts more often than ScrubEvery.
func TestScrubBetweenRestarts(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates hours")
	}
	f := &fillWorld{TopicCluster: storetest.NewTopicCluster(1, 4*time.Hour)}
	f.Options = func(_ int, o *store.Options) {
		o.ScrubEvery = time.Hour
		o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings {
			s := shard.DefaultSettings()
			s.Retention.RetentionMs = -1 // the test records have timestamps in 1970
			return s
		}
	}
	err := f.Drive(func(h host.Host) error {
		if err := errors.Join(f.Up(h, 0, 1, 2), f.CreateTopic(h), f.load(h, 100)); err != nil {
			return err
		}
		for life := range 3 {
			h.Clock.Sleep(50 * time.Minute)
			if err := f.On(h, 0, func(_ host.Host, s *store.Set) error {
				if s.Metrics().Scrubbed.Load() == 0 {
					return fmt.Errorf("run %d: got 0 scrubbed bytes, want some", life)
				}
				return nil
			}); err != nil {
				return err
			}
			f.Crash(0, sim.Kill)
			if err := f.Up(h, 0); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestScrubContinuesAfterARestart(t *testing.T) {
	if err := continueScrub(1); err != nil {
		t.Error(err)
	}
}

// continueScrub kills a node every 200 s, during a scrub that takes about 300 s.
func continueScrub(seed uint64) error {
	c := storetest.NewCluster(seed, 1, time.Hour)
	c.Options = func(_ int, o *store.Options) {
		o.Peers, o.ScrubEvery, o.ScrubRate = nil, 12*time.Minute, 1000
		o.RetentionEvery = time.Hour // the test records have timestamps in 1970
	}
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0); err != nil {
			return err
		}
		err := c.On(h, 0, func(h host.Host, s *store.Set) (err error) {
			create := catalog.CreateTopic{Name: "kept", ID: catalog.ID{1}, Partitions: 30, Replication: 1}
			topic := s.Change(create, storetest.Deadline(h)).Topic
			for p := range topic.Partitions {
				err = errors.Join(err, c.Produce(h, s, topic, p, strings.Repeat("x", 10_000)))
			}
			return errors.Join(err, s.Checkpoint())
		})
		var known []bool
		for life := 0; life < 4 && err == nil; life++ {
			h.Clock.Sleep(200 * time.Second)
			known = append(known, c.Sets[0].Scrubber.Age() >= 0)
			c.Crash(0, sim.Kill)
			err = c.Up(h, 0)
		}
		if err == nil && (known[0] || !known[3]) {
			return fmt.Errorf("got a complete scrub in the runs %v, want none in the first and one in the last", known)
		}
		return err
	})
}
