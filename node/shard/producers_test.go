package shard

import (
	"errors"
	"math"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/host/machine"
	"millrace/partition"
)

// TestSnapshotCarriesExpiredProducers lets a replica miss some producers and their eviction.
func TestSnapshotCarriesExpiredProducers(t *testing.T) {
	inGroup(t, smallLog, func(s *scripted) error {
		away := s.follower(nil)
		if err := s.leaveBehind(away); err != nil {
			return err
		}
		evict := func(shard *Shard) *Pending { return shard.EvictProducers(math.MaxInt64 - 1) }
		err := s.want("the eviction", s.ask(s.leader(), time.Second, evict), wire.ErrNone)
		s.h.Clock.Sleep(time.Second)
		s.heal()
		return errors.Join(err, s.await("the snapshot", 30*time.Second, func() error {
			var remembered bool
			away.withShard("look", func(shard *Shard) {
				found, _ := ask(shard, func(r *replica) bool {
					return r.partitions.byID[groupPartition(1)].log.Producers().ExpiredAt(testProducers, 0, 1)
				})
				remembered = found.Get()
			})
			s.h.Clock.Sleep(100 * time.Millisecond)
			if !remembered {
				return errors.New("got no expired producer, want the leader's")
			}
			return nil
		}))
	})
}

func TestLeaderBoundsExpiredProducers(t *testing.T) {
	const walBytes = 16 << 20
	h, _, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		at    level.Level
		kind  uint8
		bytes int64
		want  uint16
	}{
		{level.Twelve, kindExpire, 0, 0},
		{level.Twelve, kindEvict, 0, 0},
		{level.Thirteen, kindLogStart, 0, 0},
		{level.Thirteen, kindExpire, walBytes / 16, 4096},
		{level.Thirteen, kindEvictFuture, 0, 4096},
		{level.Thirteen, kindEvict, walBytes/16 + 1, 64},
	} {
		a := admitter{host: h, o: &Options{State: NewStateBudget(h.Tasks, walBytes, nil)}}
		a.o.Level = host.NewSnapshot(h.Tasks, &c.at)
		a.o.State.charge(&hostedPartition{}, chargeFor(partition.StateSize{Expired: c.bytes}, 0))
		var got record
		got.get((&record{kind: c.kind, keepExpired: a.keepExpired(c.kind)}).put(nil))
		if got.keepExpired != c.want {
			t.Errorf("%+v: got a record that keeps %d, want %d", c, got.keepExpired, c.want)
		}
	}
}
