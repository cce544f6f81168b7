package shard

import (
	"errors"
	"math"
	"testing"
	"time"

	"millrace/net/wire"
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
					place, _ := r.Held(groupPartition(1))
					return place.Log.Producers().ExpiredAt(testProducers, 0, 1)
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
