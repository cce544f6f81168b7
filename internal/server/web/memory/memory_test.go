package memory

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

func open(t *testing.T, b *Budget) *Account {
	return b.Open(t.Context(), func(d Direction) { t.Errorf("got an interruption (sending: %t), want none", d) })
}

func mustGrow(t *testing.T, h *Hold, bytes int) {
	t.Helper()
	if err := h.Grow(bytes); err != nil {
		t.Errorf("growing by %d bytes: got %v, want success", bytes, err)
	}
}

// fill takes the budget, and the place outside it.
func fill(t *testing.T, b *Budget) (inside, outside *Account) {
	inside, outside = open(t, b), open(t, b)
	mustGrow(t, &inside.Hold, b.limit)
	mustGrow(t, &outside.Hold, 2*b.limit)
	return inside, outside
}

func wantUsage(t *testing.T, b *Budget, want int) {
	t.Helper()
	if used, waiting := b.Usage(); used != want || waiting != 0 {
		t.Errorf("got %d bytes in use and %d waiting holds, want %d and 0", used, waiting, want)
	}
}

func TestGrowingHoldsDoNotDeadlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(8 * mib)
		var requests sync.WaitGroup
		for range 100 {
			requests.Go(func() {
				a := open(t, b)
				defer a.Close()
				for range 5 {
					mustGrow(t, &a.Hold, mib)
					if used, _ := b.Usage(); used > 13*mib {
						t.Errorf("got %d bytes in use, want at most the budget and one request", used)
					}
					time.Sleep(time.Millisecond)
				}
			})
		}
		requests.Wait()
		wantUsage(t, b, 0)
	})
}

func TestFullBudgetRefusesOnlyLargeRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(mib)
		inside, outside := fill(t, b)
		a, began := open(t, b), time.Now()
		mustGrow(t, &a.Hold, FreeBytes)
		kept := a.NewHold()
		if err := a.Adopt(mib); err != ErrBusy || kept.Keep(1) || time.Since(began) != 0 {
			t.Errorf("adopting and keeping: got %v after %v, want both to fail at once", err, time.Since(began))
		}
		if err := a.Grow(1); err != ErrBusy || time.Since(began) != waitTimeout {
			t.Errorf("growing: got %v after %v, want ErrBusy after %v", err, time.Since(began), waitTimeout)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := b.Open(ended, nil).Grow(mib); err != ErrBusy || time.Since(began) != waitTimeout {
			t.Errorf("a request that has ended: got %v, want ErrBusy at once", err)
		}
		if err := a.GrowValues(MaxValues + 1); err != ErrTooManyValues {
			t.Errorf("too many values: got %v, want %v", err, ErrTooManyValues)
		}
		inside.Close()
		outside.Close()
		inside.Release()
		wantUsage(t, b, 0)
	})
}

func TestStreamGoesOnWithItsFreeBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(mib)
		fill(t, b)
		a := open(t, b)
		first, second := a.NewHold(), a.NewHold()
		mustGrow(t, &first, FreeBytes)
		time.AfterFunc(time.Second, first.Release)
		mustGrow(t, &second, FreeBytes)
		wantUsage(t, b, 3*mib)
	})
}

func TestSlowClientIsInterruptedOnlyWhileOthersWait(t *testing.T) {
	for _, direction := range []Direction{Receiving, Sending} {
		synctest.Test(t, func(t *testing.T) {
			b := NewBudget(mib)
			interrupted := make(chan Direction, 100)
			slow, small := b.Open(t.Context(), func(d Direction) { interrupted <- d }), open(t, b)
			mustGrow(t, &slow.Hold, mib)
			mustGrow(t, &open(t, b).Hold, mib)
			if err := small.GrowAndReceive(FreeBytes); err != nil {
				t.Fatal(err)
			}
			wait := func() {
				if got := <-interrupted; got != direction || !slow.Interrupted() {
					t.Errorf("got an interruption with sending=%t, want %t", got, direction)
				}
			}
			go func() {
				defer slow.Close()
				if direction == Sending {
					slow.Send(wait)
				} else if slow.GrowAndReceive(0) == nil {
					wait()
				}
			}()
			time.Sleep(time.Hour)
			began := time.Now()
			mustGrow(t, &open(t, b).Hold, mib)
			if got := time.Since(began); got != 2*time.Second {
				t.Errorf("got the memory after %v, want 2s", got)
			}
		})
	}
}

func TestReadAllChargesWhatHasArrived(t *testing.T) {
	b := NewBudget(64 * mib)
	body := strings.Repeat("x", mib)
	for _, length := range []int64{-1, mib, mib / 2} {
		a := open(t, b)
		data, err := a.ReadAll(strings.NewReader(body), length, 2*mib)
		if string(data) != body || err != nil || a.size != Copies*mib {
			t.Errorf("length %d: got %d bytes, %v, and a hold of %d; want the body and its copies",
				length, len(data), err, a.size)
		}
		a.Close()
	}
	r, w := io.Pipe()
	w.CloseWithError(io.ErrUnexpectedEOF)
	if _, err := open(t, b).ReadAll(r, 10*mib, 10*mib); err != io.ErrUnexpectedEOF {
		t.Errorf("a body that is only announced: got %v, want %v", err, io.ErrUnexpectedEOF)
	}
	wantUsage(t, b, 0)
	if data, _ := open(t, b).ReadAll(strings.NewReader(body), -1, 1000); len(data) != 1001 {
		t.Errorf("a body above the limit of 1000: got %d bytes, want 1001", len(data))
	}
}
