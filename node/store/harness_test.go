package store

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/host/machine"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
	"millrace/wal"
)

// smallOptions returns options with small files and frequent checkpoints, so that short tests reach rolls and
// checkpoints.
func smallOptions() Options {
	return Options{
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

// newMachine returns the real host, with dir as its data directory.
func newMachine(t testing.TB, dir string) host.Host {
	t.Helper()
	h, _, err := machine.New(machine.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// deadline returns a deadline that only a stuck operation should reach.
func deadline(h host.Host) host.Instant { return h.Clock.Now().Add(30 * time.Second) }

// makeTopic registers the node, creates a topic unless it exists, and waits until its partitions are ready.
func makeTopic(h host.Host, s *Set, name string, partitions int32) (*catalog.Topic, error) {
	register := catalog.RegisterBroker{Node: 1, Directory: s.Identity().Directory, Lanes: 2}
	if r := s.Change(register, deadline(h)); r.Error != wire.ErrNone {
		return nil, fmt.Errorf("register: %d %s", r.Error, r.Message)
	}
	topic, ok := s.Catalog().Topic(name)
	if !ok {
		c := catalog.CreateTopic{Name: name, Partitions: partitions, Replication: 1}
		copy(c.ID[:], name)
		r := s.Change(c, deadline(h))
		if r.Error != wire.ErrNone {
			return nil, fmt.Errorf("create: %d %s", r.Error, r.Message)
		}
		topic = r.Topic
	}
	if !s.AwaitTopic(topic, deadline(h)) {
		return nil, fmt.Errorf("topic %s did not become ready", name)
	}
	return topic, nil
}

// send appends one batch.
func send(
	s *Set, topic *catalog.Topic, index int32, acks int16, p partitiontest.Producer, values ...string,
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

// values reads all records of a partition, with their offsets checked.
func values(s *Set, topic *catalog.Topic, index int32) ([]string, error) {
	at, code := s.Lookup(topic.ID, index)
	if code != wire.ErrNone {
		return nil, fmt.Errorf("lookup: got error %d, want none", code)
	}
	view := at.Log.View()
	var out []string
	for next := view.LogStart; next < view.End; {
		r, err := at.Log.Read(next, 64<<10, true)
		if err != nil {
			return out, err
		}
		b, err := partitiontest.Bytes(r)
		r.Release()
		if err != nil {
			return out, err
		}
		for len(b) > 0 {
			h, err := batch.Parse(b)
			if err != nil {
				return out, err
			}
			if err := batch.CheckCRC(b[:h.Size()]); err != nil {
				return out, err
			}
			records, err := batch.Read(b[:h.Size()], nil, 1<<20)
			if err != nil {
				return out, err
			}
			var record batch.Record
			for records.Next(&record) {
				if record.Offset >= view.LogStart {
					out = append(out, string(record.Value))
				}
			}
			if h.BaseOffset > next {
				return out, fmt.Errorf("offset %d is followed by %d", next, h.BaseOffset)
			}
			next = h.LastOffset() + 1
			b = b[h.Size():]
		}
	}
	return out, nil
}

// newest returns a topic's version in the node's current image, or t if that lacks it.
func newest(s *Set, t *catalog.Topic) *catalog.Topic {
	if now, ok := s.Catalog().TopicByID(t.ID); ok {
		return now
	}
	return t
}

// shardOf returns the local replica of the shard that owns a partition.
func (s *Set) shardOf(id partition.ID) (*shard.Shard, bool) {
	_, p, ok := s.Catalog().Partition(catalog.PartitionID{Topic: id.Topic, Index: id.Index})
	if !ok {
		return nil, false
	}
	return s.shards.Load().Get(ordered.Int(p.Shard))
}

// seedCount returns how many seeds a simulated test runs: all in CI's section long-tests or if a flag sets a
// number of seeds, at most quickSeeds otherwise, and few with -short. The race build uses -short, and gains little from
// more seeds, because the simulator runs one task at a time.
func seedCount(all, few uint64) uint64 {
	if testing.Short() {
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
