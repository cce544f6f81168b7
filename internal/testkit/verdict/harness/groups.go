package harness

import (
	"context"
	"fmt"
	"sync"
	"time"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
)

// heartbeatTime exceeds the default heartbeat interval of classic groups.
const heartbeatTime = 3500 * time.Millisecond

// forceRebalance makes a member of a classic group give up its partitions, and fails its first attempt to rejoin.
func (r *run) forceRebalance(ctx context.Context, f *verdict.Fault) error {
	f.Text = "the group was told to rebalance, and JoinGroup failed with NOT_COORDINATOR"
	_, joins, err := r.injector.Track(faultrule.Rule{API: "JoinGroup", Error: "NOT_COORDINATOR", Times: 1})
	if err != nil {
		return err
	}
	if err := r.aim(ctx, f, request{api: classicHeartbeat}, faultrule.Rule{Error: "REBALANCE_IN_PROGRESS", Times: 1}, nil); err != nil || f.Missed {
		return err
	}
	r.await(ctx, aimTimeout, func() bool { return joins() > 0 })
	return nil
}

// expireSessions removes the program's members from their groups while it works.
func (r *run) expireSessions(ctx context.Context, f *verdict.Fault) {
	f.Text = "the program lost its partitions, as after a session timeout"
	r.feeder.burst(smallBurst)
	if f.Missed = !r.evictSilent(ctx, r.seen.now()+verdict.Time(time.Hour)); !f.Missed {
		r.awaitMembers(ctx, r.seen.now(), 1)
	}
}

// evictSilent removes the members that have sent nothing since a time, and reports whether there was one.
func (r *run) evictSilent(ctx context.Context, since verdict.Time) (evicted bool) {
	for id, m := range r.seen.sessions().members {
		if m.at < since && r.evict(ctx, id, m) {
			evicted = true
		}
	}
	return evicted
}

func (r *run) membersSince(since verdict.Time) (n int) {
	for _, m := range r.seen.sessions().members {
		if m.joined && m.at > since {
			n++
		}
	}
	return n
}

// awaitMembers waits until some members have been heard from. The checks of progress deal with a program that does not rejoin.
func (r *run) awaitMembers(ctx context.Context, since verdict.Time, n int) {
	r.await(ctx, r.Patience/2, func() bool { return r.seen.status().heartbeat == "" || r.membersSince(since) >= n })
}

// pauseOne suspends an instance that has uncommitted work, lets the others take its partitions over, and resumes it.
func (r *run) pauseOne(ctx context.Context, f *verdict.Fault, s step) error {
	n := s.repeat % r.Instances
	f.Text = fmt.Sprintf("instance %d was paused until the others had taken over its work", n+1)
	if err := r.holdAllInstances(ctx, f); err != nil || f.Missed {
		return err
	}
	p := r.instances[n].execution
	if f.Missed = p == nil; f.Missed {
		return nil
	}
	p.pause()
	r.pause(ctx, surgeTime) // its last requests are still on their way
	pausedAt := r.seen.now()
	r.injector.Clear()
	r.await(ctx, heartbeatTime, func() bool { return r.membersSince(pausedAt) >= r.Instances-1 })
	r.evictSilent(ctx, pausedAt)
	rebalances := r.seen.status().rebalances
	if r.feeder != nil && r.seen.cycle().commit().api != "" {
		f.Missed = !r.awaitCommits(ctx)
	} else {
		f.Missed = !r.await(ctx, r.Patience, func() bool { return r.seen.status().rebalances > rebalances })
		r.pause(ctx, idleTime)
	}
	p.resume()
	r.awaitMembers(ctx, r.seen.now(), r.Instances)
	return nil
}

// holdAllInstances stops each instance between reading and committing. The brokers cannot tell which process a request is from,
// so the one to be paused is known to have work only if all have.
func (r *run) holdAllInstances(ctx context.Context, f *verdict.Fault) error {
	c := r.seen.cycle()
	if !c.has(txnOffsetCommit) {
		if r.Expect.To != "" && c.writeInterval(r.Expect) <= frequentInterval {
			if err := r.aim(ctx, f, request{produce, r.Expect.To}, withhold, nil); err != nil {
				return err
			}
		}
		r.feeder.burst(largeBurst)
		r.pause(ctx, surgeTime/3)
		return nil
	}
	// Offsets that have reached a transaction would make the successor wait for it. The retry follows the pause.
	var mu sync.Mutex
	held := map[string]bool{}
	rule := faultrule.Rule{API: txnOffsetCommit, Error: retriableErrors(txnOffsetCommit)[0], Delay: untilRemoved}
	_, _, err := r.injector.TrackIf(rule, func(m wire.Message) bool {
		mu.Lock()
		defer mu.Unlock()
		put(held, m.(*wire.TxnOffsetCommitRequest).TransactionalId, true)
		return true
	})
	if err != nil {
		return err
	}
	r.feeder.burst(largeBurst / 2)
	f.Missed = !r.await(ctx, aimTimeout+c.commitInterval(), func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(held) >= r.Instances
	})
	return nil
}
