package relay

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/internal/testkit/buckettest"
	"millrace/node/host"
	"millrace/sim"
	"millrace/wal"
)

// slowBucket delays each PUT, whatever its deadline.
type slowBucket struct {
	buckettest.Memory
	clock host.Clock
	delay time.Duration
	// refusal, if not nil, is the result of each DELETE.
	refusal error
	// failPuts and failGets are how many of the next requests are throttled.
	failPuts, failGets int
}

func (b *slowBucket) Get(name string, position int64, into []byte, deadline host.Instant) (int, error) {
	if b.failGets > 0 {
		b.failGets--
		return 0, &host.ThrottledError{Message: "SlowDown"}
	}
	return b.Memory.Get(name, position, into, deadline)
}

func (b *slowBucket) Delete(name string, deadline host.Instant) error {
	if b.refusal != nil {
		return b.refusal
	}
	return b.Memory.Delete(name, deadline)
}

func (b *slowBucket) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	b.clock.Sleep(b.delay)
	if b.failPuts > 0 {
		b.failPuts--
		return &host.ThrottledError{Message: "SlowDown"}
	}
	return b.Memory.Put(name, data, ifAbsent, deadline)
}

type noWatcher struct{}

func (noWatcher) Uploaded() {}

// pair is a leader and a follower, on one simulated host.
type pair struct {
	h                host.Host
	bucket           *slowBucket
	leader, follower *Relay
}

const (
	testMemory  = 64 << 10
	testPayload = 1000
)

// withPair runs a test once the routes to nodes 2 and 3 are open.
func withPair(t *testing.T, run func(*pair) error) {
	t.Helper()
	w := sim.New(1, sim.Options{Limit: time.Hour})
	w.AddNode("n").Boot(func(h host.Host) {
		p := &pair{h: h, bucket: &slowBucket{clock: h.Clock}}
		o := Options{
			Bucket: p.bucket, Allowed: func() error { return nil }, PutCost: 120, MemoryBytes: testMemory,
			Ask: func(_ int32, reference []byte, _ host.Instant) error { return p.follower.Verify(reference) },
		}
		p.leader, p.follower = New(h, o), New(h, o)
		for range 2 {
			p.offer(0, 2, 3)
			h.Clock.Sleep(p.leader.o.Linger)
		}
		h.Clock.Sleep(time.Millisecond)
		if err := run(p); err != nil {
			w.Fail(err)
		}
		w.Stop()
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
	w.Close()
}

func content(fill byte) []byte { return bytes.Repeat([]byte{fill}, testPayload) }

func (p *pair) offer(fill byte, nodes ...int32) *Ticket {
	b := content(fill)
	return p.leader.Offer(wal.Payload{Parts: [][]byte{b[:10], b[10:]}}, nodes, noWatcher{})
}

func (p *pair) fetch(reference []byte) (got []byte, err error) {
	done := host.NewFuture[error](p.h.Tasks)
	p.follower.Fetch(reference, func(payload wal.Payload, err error) {
		got = bytes.Join(payload.Parts, nil)
		payload.Release()
		done.Set(err)
	})
	err = done.Get()
	return got, err
}

func TestPayloadsShareObjectsAndSections(t *testing.T) {
	withPair(t, func(p *pair) error {
		p.h.Clock.Sleep(p.leader.o.Linger)
		p.offer(0, 2, 3)
		p.h.Clock.Sleep(2 * p.leader.o.Linger)
		puts, gets := p.leader.stats.Puts.Load(), p.follower.stats.Gets.Load()
		tickets := []*Ticket{p.offer(0, 2), p.offer(1, 3, 2), p.offer(2, 2), p.offer(3, 2, 3), p.offer(4, 2), p.offer(5, 3)}
		p.h.Clock.Sleep(time.Second)
		for i, ticket := range tickets {
			if ticket == nil {
				return fmt.Errorf("payload %d got no ticket, want one", i)
			}
			reference, _ := ticket.Reference()
			if got, err := p.fetch(reference); !bytes.Equal(got, content(byte(i))) {
				return fmt.Errorf("payload %d: got %d other bytes (%v), want its own", i, len(got), err)
			}
		}
		puts, gets = p.leader.stats.Puts.Load()-puts, p.follower.stats.Gets.Load()-gets
		if puts != 1 || gets != 2 {
			return fmt.Errorf("got %d PUTs and %d GETs, want 1, and one for each section but the smallest, which is merged", puts, gets)
		}
		return nil
	})
}

func TestAlteredReferencesAreRefused(t *testing.T) {
	withPair(t, func(p *pair) error {
		ticket := p.offer(7, 2)
		p.h.Clock.Sleep(time.Second)
		reference, outcome := ticket.Reference()
		if outcome != Stored {
			return fmt.Errorf("got the outcome %d, want Stored", outcome)
		}
		for i := range reference {
			altered := bytes.Clone(reference)
			altered[i] ^= 0x40
			for _, b := range [][]byte{altered, reference[:i]} {
				if got, err := p.fetch(b); err == nil && len(got) == testPayload {
					return fmt.Errorf("a reference that differs from byte %d on was accepted, want an error", i)
				}
			}
		}
		return nil
	})
}

func TestHungUploadsFailInTimeAndKeepTheirMemory(t *testing.T) {
	withPair(t, func(p *pair) error {
		p.bucket.delay = time.Minute
		var tickets []*Ticket
		for range 2 * testMemory / testPayload {
			if ticket := p.offer(1, 2); ticket != nil {
				tickets = append(tickets, ticket)
			}
			p.h.Clock.Sleep(time.Millisecond)
		}
		if n := len(tickets); n == 0 || n*testPayload > testMemory {
			return fmt.Errorf("got %d tickets, want some, and at most %d bytes", n, testMemory)
		}
		p.h.Clock.Sleep(p.leader.o.Linger + p.leader.o.Timeout + time.Millisecond)
		for i, ticket := range tickets {
			if _, outcome := ticket.Reference(); outcome != Failed && outcome != Skipped {
				return fmt.Errorf("ticket %d has the outcome %d after the timeout, want one that takes the link", i, outcome)
			}
		}
		if p.leader.stats.UploadMemory.Load() == 0 {
			return errors.New("the memory of uploads in progress is not counted")
		}
		p.h.Clock.Sleep(2 * time.Minute)
		if used := p.leader.stats.UploadMemory.Load(); used != 0 {
			return fmt.Errorf("got %d bytes of uploads after they have ended, want 0", used)
		}
		return nil
	})
}

func TestRefusedDeletionsAreReportedAndRepeated(t *testing.T) {
	withPair(t, func(p *pair) error {
		p.bucket.refusal = host.ErrBucketRefused
		p.h.Clock.Sleep(20 * time.Minute)
		if err := p.leader.DeletionRefusal(); !errors.Is(err, host.ErrBucketRefused) {
			return fmt.Errorf("got %v, want the refusal", err)
		}
		p.bucket.refusal = nil
		p.h.Clock.Sleep(6 * time.Minute)
		left, _ := p.bucket.List(Prefix, "", host.Never)
		if err := p.leader.DeletionRefusal(); err != nil || len(left) > 0 {
			return fmt.Errorf("with permission, got %v and the objects %v, want neither", err, left)
		}
		return nil
	})
}

func TestThrottledRequestsAreRepeated(t *testing.T) {
	withPair(t, func(p *pair) error {
		p.bucket.failPuts, p.bucket.failGets = maxAttempts-1, maxAttempts-1
		ticket := p.offer(7, 2)
		p.h.Clock.Sleep(time.Second)
		reference, outcome := ticket.Reference()
		if got, err := p.fetch(reference); !bytes.Equal(got, content(7)) {
			return fmt.Errorf("got the outcome %d and %d bytes (%v), want the payload", outcome, len(got), err)
		}
		return nil
	})
}

func TestRoutesCloseOnlyAfterFrequentFailures(t *testing.T) {
	withPair(t, func(p *pair) error {
		for second := range 64 {
			want := Stored
			if second%20 == 0 {
				p.bucket.failPuts, want = maxAttempts, Skipped
			}
			if second == 63 { // the third within 30 s
				p.bucket.failPuts, want = maxAttempts, Failed
			}
			ticket := p.offer(1, 2)
			if ticket == nil {
				return fmt.Errorf("second %d: got no ticket, want an open route", second)
			}
			p.h.Clock.Sleep(time.Second)
			if _, got := ticket.Reference(); got != want {
				return fmt.Errorf("second %d: got the outcome %d, want %d", second, got, want)
			}
		}
		return nil
	})
}

func TestSweepDeletesTheNamesOfBothLevels(t *testing.T) {
	withPair(t, func(p *pair) error {
		for _, name := range []string{"0000000000000001-2-0123456789abcdef01234567", "0123456789abcdef01234567-0000000000000001-2"} {
			if err := p.bucket.Put(Prefix+name, nil, false, host.Never); err != nil {
				return err
			}
		}
		p.h.Clock.Sleep(6 * time.Minute)
		if left, _ := p.bucket.List(Prefix, "", host.Never); len(left) > 0 {
			return fmt.Errorf("got the objects %v, want none", left)
		}
		return nil
	})
}
