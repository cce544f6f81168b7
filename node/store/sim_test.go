package store_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// crashWorkload produces to a single node that crashes repeatedly. Its fields are the client's state, and survive the
// crashes. Partition 0 gets consecutive numbers from an idempotent producer with retries; partition 1 gets an
// occasional number.
type crashWorkload struct {
	world *sim.World
	node  *sim.Node
	// batches holds the first value of each batch sent. sent counts the values sent, and acked those known to be in the
	// log.
	batches     []int
	sent, acked int
	// deleted is the highest log start that DeleteRecords has confirmed, and asked the highest requested.
	deleted, asked int64
	// rareSent and rareAcked count the sent and acknowledged values of partition 1.
	rareSent, rareAcked int
	lives               int
}

const simLives = 4

func TestRepeatedCrashes(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 30, 2) {
		if err := runLife(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// runLife runs one seed.
func runLife(seed uint64) error {
	l := &crashWorkload{world: sim.New(seed, sim.Options{Limit: 10 * time.Minute})}
	l.node = l.world.AddNode("n")
	l.boot()
	err := l.world.Run()
	l.world.Close()
	if err == nil && l.acked == 0 {
		err = errors.New("nothing was acknowledged")
	}
	return err
}

func (l *crashWorkload) boot() {
	l.lives++
	last := l.lives > simLives
	if !last {
		d := l.world.Draws("crash" + strconv.Itoa(l.lives))
		after := time.Duration(d.Uint64()%3000) * time.Millisecond
		how := sim.Power
		if d.Uint64()%3 == 0 {
			how = sim.Kill
		}
		point := sim.CrashPoint{Point: sim.Point(d.Uint64() % 6), Count: 1 + d.Uint64()%4, How: how}
		l.world.After(after, func() { l.node.Arm(point) })
		l.world.After(after+200*time.Millisecond, func() {
			l.node.Crash(how) // in case the armed crash point was not reached
			l.boot()
		})
	}
	l.node.Boot(func(h host.Host) {
		if err := l.run(h, last); err != nil {
			l.world.Fail(fmt.Errorf("life %d: %w", l.lives, err))
		}
		if last {
			l.world.Stop()
		}
	})
}

func (l *crashWorkload) run(h host.Host, last bool) error {
	s, err := store.Open(h, storetest.SmallOptions())
	if err != nil {
		return err
	}
	topic, err := storetest.MakeTopic(h, s, "events", 2)
	if err != nil {
		return err
	}
	if err := l.check(s, topic); err != nil {
		return err
	}
	end := h.Clock.Now().Add(3 * time.Second)
	if err := l.retryLast(h, s, topic); err != nil {
		return err
	}
	l.sent = l.acked
	var inflight []pendingBatch
	for h.Clock.Now() < end {
		if len(inflight) < 5 {
			sent, err := l.sendOne(h, s, topic)
			if err != nil {
				return err
			}
			inflight = append(inflight, sent...)
			continue
		}
		if err := l.settle(h, inflight[0]); err != nil {
			return err
		}
		inflight = inflight[1:]
		if err := l.rarely(h, s, topic); err != nil {
			return err
		}
		h.Clock.Sleep(time.Duration(h.Random.Uint64("test-pause")%20) * time.Millisecond)
	}
	for _, f := range inflight {
		if err := l.settle(h, f); err != nil {
			return err
		}
	}
	if err := l.check(s, topic); err != nil {
		return err
	}
	if last {
		return s.Close()
	}
	return nil
}

// pendingBatch is a batch that awaits its response.
type pendingBatch struct {
	pending      *shard.Pending
	first, count int
}

// sendBatch sends the values from first on.
func (l *crashWorkload) sendBatch(
	h host.Host, s *store.Set, topic *catalog.Topic, first, count int,
) (pendingBatch, error) {
	var batch []string
	for i := range count {
		batch = append(batch, strconv.Itoa(first+i)+" "+strings.Repeat("x", int(h.Random.Uint64("test-bytes")%900)))
	}
	acks := []int16{-1, 1}[h.Random.Uint64("test-acks")%2]
	p, err := storetest.Send(s, topic, 0, acks, partitiontest.Producer{ID: 7, First: int32(first)}, batch...)
	return pendingBatch{p, first, count}, err
}

// sendOne sends the next values, and sometimes sends them again at once. A retry may be answered before the original.
func (l *crashWorkload) sendOne(h host.Host, s *store.Set, topic *catalog.Topic) ([]pendingBatch, error) {
	f, err := l.sendBatch(h, s, topic, l.sent, 1+int(h.Random.Uint64("test-size")%3))
	if err != nil {
		return nil, err
	}
	l.batches = append(l.batches, f.first)
	l.sent += f.count
	if h.Random.Uint64("test-retry")%4 > 0 {
		return []pendingBatch{f}, nil
	}
	again, err := l.sendBatch(h, s, topic, f.first, f.count)
	if err != nil {
		return nil, err
	}
	if h.Random.Uint64("test-retry-first")%2 == 0 {
		return []pendingBatch{f}, l.settle(h, again)
	}
	return []pendingBatch{again, f}, nil
}

// retryLast resends the last five batches in the log, like a client that lost their responses in the crash.
func (l *crashWorkload) retryLast(h host.Host, s *store.Set, topic *catalog.Topic) error {
	for len(l.batches) > 0 && l.batches[len(l.batches)-1] >= l.acked {
		l.batches = l.batches[:len(l.batches)-1]
	}
	last := l.batches[max(0, len(l.batches)-5):]
	for i, first := range last {
		end := l.acked
		if i+1 < len(last) {
			end = last[i+1]
		}
		f, err := l.sendBatch(h, s, topic, first, end-first)
		if err != nil {
			return err
		}
		if err := l.settle(h, f); err != nil {
			return err
		}
	}
	return nil
}

func (l *crashWorkload) settle(h host.Host, f pendingBatch) error {
	r, ok := f.pending.GetUntil(storetest.Deadline(h))
	if !ok || r.Error != wire.ErrNone || r.BaseOffset != int64(f.first) {
		return fmt.Errorf("want offset %d, got %+v (completed: %v)", f.first, r, ok)
	}
	l.acked = max(l.acked, f.first+f.count)
	return nil
}

// rarely occasionally writes to partition 1 or deletes records of partition 0.
func (l *crashWorkload) rarely(h host.Host, s *store.Set, topic *catalog.Topic) error {
	if h.Random.Uint64("test-rare")%60 == 0 {
		l.rareSent = max(l.rareSent, l.rareAcked+1)
		p, err := storetest.Send(s, topic, 1, -1, partitiontest.Producer{}, strconv.Itoa(l.rareAcked))
		if err != nil {
			return err
		}
		if r, ok := p.GetUntil(storetest.Deadline(h)); !ok || r.Error != wire.ErrNone ||
			r.BaseOffset != int64(l.rareAcked) {
			return fmt.Errorf("partition 1: want offset %d, got %+v (completed: %v)", l.rareAcked, r, ok)
		}
		l.rareAcked++
	}
	return l.deleteSome(h, s, topic)
}

func (l *crashWorkload) deleteSome(h host.Host, s *store.Set, topic *catalog.Topic) error {
	if h.Random.Uint64("test-delete")%50 != 0 || l.acked == 0 {
		return nil
	}
	to := int64(h.Random.Uint64("test-delete-to") % uint64(l.acked))
	l.asked = max(l.asked, to)
	at, code := s.Lookup(topic.ID, 0)
	if code != wire.ErrNone {
		return fmt.Errorf("lookup: got error %d, want none", code)
	}
	r, ok := at.Shard.DeleteRecords(at.ID, to).GetUntil(storetest.Deadline(h))
	if !ok || r.Error != wire.ErrNone {
		return fmt.Errorf("delete records: %+v (%v)", r, ok)
	}
	l.deleted = max(l.deleted, r.LogStart)
	return nil
}

// check verifies that acknowledged values are present once and in order, and that deleted ones stay deleted.
func (l *crashWorkload) check(s *store.Set, topic *catalog.Topic) error {
	at, code := s.Lookup(topic.ID, 0)
	if code != wire.ErrNone {
		return fmt.Errorf("lookup: got error %d, want none", code)
	}
	start := at.Log.View().LogStart
	if start < l.deleted || start > l.asked {
		return fmt.Errorf("got log start %d, want %d to %d", start, l.deleted, l.asked)
	}
	got, err := storetest.Values(s, topic, 0)
	if err != nil {
		return err
	}
	for i, v := range got {
		n, _, _ := strings.Cut(v, " ")
		if n != strconv.Itoa(int(start)+i) {
			return fmt.Errorf("offset %d holds the value %s", int(start)+i, n)
		}
	}
	end := int(start) + len(got)
	if end < l.acked || end > l.sent {
		return fmt.Errorf("the log ends at %d; %d values were sent, %d acknowledged", end, l.sent, l.acked)
	}
	l.acked = end // unacknowledged values that survived must stay from now on
	rare, err := storetest.Values(s, topic, 1)
	if err != nil {
		return err
	}
	if len(rare) < l.rareAcked || len(rare) > l.rareSent {
		return fmt.Errorf("partition 1 holds %d values; %d were sent, %d acknowledged", len(rare), l.rareSent, l.rareAcked)
	}
	l.rareAcked = len(rare)
	return nil
}
