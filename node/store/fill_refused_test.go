package store

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/partition"
)

// TestRefusedFillIsNoProgress checks that a repair fails if the log rejects a fetched file that overlaps local records.
// Counted as progress, it would be fetched and checkpointed ten times a second, without a log line.
func TestRefusedFillIsNoProgress(t *testing.T) {
	if err := inFillWorld(1, (*fillWorld).pullAgain); err != nil {
		t.Fatal(err)
	}
}

// inFillWorld produces to three nodes, waits until their replicas are equal, and runs do on node 1.
func inFillWorld(seed uint64, do func(f *fillWorld, h host.Host, s *Set) error) error {
	c := newClusterWorld(seed, 3, 10*time.Minute)
	f := &fillWorld{clusterWorld: c, d: c.world.Draws("filling")}
	return c.drive(func(h host.Host) error {
		if err := errors.Join(f.up(h, 0, 1, 2), f.makeTopic(h)); err != nil {
			return err
		}
		if err := errors.Join(f.load(h, 10), f.agree(h)); err != nil {
			return err
		}
		return f.on(h, 0, func(h host.Host, s *Set) error { return do(f, h, s) })
	})
}

// jobAt returns a repair job for a partition on node 1, and the partition's log.
func (f *fillWorld) jobAt(s *Set, p int) (*fillJob, *partition.Log, error) {
	id := partition.ID{Topic: f.topic.ID, Index: int32(p)}
	shard, ok := s.shardOf(id)
	log := f.log(0, p)
	if !ok || log == nil {
		return nil, nil, fmt.Errorf("partition %d is not here", p)
	}
	j := s.filler.newJob(fillRequest{shard, id})
	j.pool = poolCopy
	return j, log, nil
}

// pullAgain fetches records that node 1 already has, and expects errRefused.
func (f *fillWorld) pullAgain(_ host.Host, s *Set) error {
	pulled := 0
	for p := range f.acked {
		j, log, err := f.jobAt(s, p)
		if err != nil {
			return err
		}
		v := log.View()
		if v.LogStart == v.End {
			continue
		}
		pulled++
		at, err := s.filler.pullFrom(j, log, partition.OffsetRange{Start: v.LogStart, End: v.End},
			fillSource{node: 2, shard: j.shard.ID()})
		if at != v.LogStart || !errors.Is(err, errRefused) {
			return fmt.Errorf("partition %d: got offset %d, %w; want no progress and errRefused", p, at, err)
		}
	}
	if pulled == 0 {
		return errors.New("got no records to fetch, want some")
	}
	return nil
}
