package storetest

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/partitiontest"
	"millrace/wal"
)

// SmallOptions returns options with small files and frequent checkpoints, so that short tests reach rolls and
// checkpoints.
func SmallOptions() store.Options {
	return store.Options{
		Node:       1,
		WAL:        wal.Options{FileSize: 256 << 10, FirstFileSize: 64 << 10},
		Partitions: partition.Options{SmallestChunk: 4 << 10, LargestChunk: 16 << 10},
		Settings: func(*catalog.Image, *catalog.Topic) shard.Settings {
			s := shard.DefaultSettings()
			s.Roll.SegmentBytes = 8 << 10
			return s
		},
		CheckpointBytes: 32 << 10,
		CheckpointEvery: 500 * time.Millisecond,
		ReserveHigh:     1, ReserveLow: 1,
	}
}

// Deadline returns a deadline that only a stuck operation should reach.
func Deadline(h host.Host) host.Instant { return h.Clock.Now().Add(30 * time.Second) }

// MakeTopic registers the node, creates a topic unless it exists, and waits until its partitions are ready.
func MakeTopic(h host.Host, s *store.Set, name string, partitions int32) (*catalog.Topic, error) {
	register := catalog.RegisterBroker{Node: 1, Directory: s.Identity().Directory, Lanes: 2}
	if r := s.Change(register, Deadline(h)); r.Error != wire.ErrNone {
		return nil, fmt.Errorf("register: %d %s", r.Error, r.Message)
	}
	topic, ok := s.Catalog().Topic(name)
	if !ok {
		c := catalog.CreateTopic{Name: name, Partitions: partitions, Replication: 1}
		copy(c.ID[:], name)
		r := s.Change(c, Deadline(h))
		if r.Error != wire.ErrNone {
			return nil, fmt.Errorf("create: %d %s", r.Error, r.Message)
		}
		topic = r.Topic
	}
	if !s.AwaitTopic(topic, Deadline(h)) {
		return nil, fmt.Errorf("topic %s did not become ready", name)
	}
	return topic, nil
}

// Send appends one batch.
func Send(
	s *store.Set, topic *catalog.Topic, index int32, acks int16, p partitiontest.Producer, values ...string,
) (*shard.Pending, error) {
	b, err := partitiontest.Batch(p, values...)
	if err != nil {
		return nil, err
	}
	at, code := s.Lookup(topic.ID, index)
	if code != wire.ErrNone {
		return nil, fmt.Errorf("lookup: got error %d, want none", code)
	}
	return at.Shard.Append(at.ID, b, nil, acks), nil
}

// Newest returns a topic's version in the node's current image, or t if that lacks it.
func Newest(s *store.Set, t *catalog.Topic) *catalog.Topic {
	if now, ok := s.Catalog().TopicByID(t.ID); ok {
		return now
	}
	return t
}

// SeedCount returns how many seeds a simulated test runs: all in CI's section long-tests or if a flag sets a
// number of seeds, at most quickSeeds otherwise, and few with -short. The race build uses -short, and gains little from
// more seeds, because the simulator runs one task at a time.
//
// short is testing.Short, which only test files may call.
func SeedCount(short bool, all, few uint64) uint64 {
	if short {
		return min(all, few)
	}
	long := os.Getenv("MILLRACE_TEST_LONG") != "" || os.Getenv("SEED") != ""
	flag.Visit(func(f *flag.Flag) { long = long || strings.HasSuffix(f.Name, "seeds") })
	if !long {
		return min(all, max(few, quickSeeds))
	}
	return all
}

const quickSeeds = 10
