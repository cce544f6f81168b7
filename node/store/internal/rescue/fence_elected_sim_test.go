package rescue_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/sim"
)

// TestUncleanElectionOfOnePartition checks that the other partitions of the shard wait, and lose nothing.
func TestUncleanElectionOfOnePartition(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 2, 1) {
		if err := runElectOnePartition(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runElectOnePartition(seed uint64) error { return storetest.RunLost(seed, electOnePartition) }

func electOnePartition(l *storetest.LostWorld, h host.Host) error {
	if err := l.Begin(h, "named", "other"); err != nil {
		return err
	}
	named, shard := l.Topics[0], l.Topics[0].Partitions[0].Shard
	l.Crash(2, sim.Kill) // node 3 misses the next acknowledged records
	if err := l.Load(h, "second", 5); err != nil {
		return err
	}
	l.Crash(0, sim.Power)
	l.Crash(1, sim.Power)
	if err := errors.Join(l.Up(h, 2), l.Lose(h)); err != nil {
		return err
	}
	elect := catalog.FenceShard{
		Shard: shard, Allows: catalog.LoseWhereAllowed, Elected: []catalog.PartitionID{{Topic: named.ID}},
	}
	if r, err := l.Change(h, 4, elect); err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("elect: got %v, %v; want success", r, err)
	}
	if err := l.Produce(h, l.Sets[3], named, 0, "last0"); err != nil {
		return err
	}
	h.Clock.Sleep(3 * time.Second)
	if err := l.Up(h, 0); err != nil {
		return err
	}
	shared := 0
	for _, t := range l.Topics {
		for p := range t.Partitions {
			want := 26
			if t == named && p == 0 {
				want = 22
			} else if t.Partitions[p].Shard == shard {
				shared++
			}
			if err := l.Produce(h, l.Sets[3], t, p, "last1"); err != nil {
				return err
			}
			node, _, _, _ := l.Sets[3].PartitionLeader(storetest.Newest(l.Sets[3], t), p)
			if got, err := storetest.Values(l.Sets[node-1], t, int32(p)); err != nil || len(got) != want {
				return fmt.Errorf("%s-%d: got %d records, %v; want %d", t.Name, p, len(got), err, want)
			}
		}
	}
	if shared == 0 {
		return errors.New("got no other partition in the shard, want some")
	}
	return nil
}
