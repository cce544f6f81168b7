package remote_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/tasks"
	"millrace/internal/testkit/buckettest"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/partition/remote"
	"millrace/sim"
)

var errReset = errors.New("connection reset")

func unlimited() int64 { return 0 }

func newClient(h host.Host, b host.Bucket) *remote.Client {
	return remote.NewClient(h, b, remote.Options{BlockBytes: 2000, UploadRate: unlimited, DownloadRate: unlimited})
}

// fixture is a client and its bucket. The hooks can delay or fail a request, and onPut can change what is stored.
type fixture struct {
	buckettest.Memory
	h                  host.Host
	client             *remote.Client
	onPut              func(name string, data []byte, deadline host.Instant) error
	onGet              func() error
	verifies           bool
	puts, stored, gets int
	began              host.Instant
	failure            error
}

func (f *fixture) PutVerified(name string, data []byte, deadline host.Instant) (bool, error) {
	f.puts++
	data = bytes.Clone(data)
	if f.onPut != nil {
		if err := f.onPut(name, data, deadline); err != nil {
			return false, err
		}
	}
	f.stored++
	return f.verifies, f.Put(name, data, false, deadline)
}

func (f *fixture) Get(name string, position int64, into []byte, deadline host.Instant) (int, error) {
	f.gets++
	if f.onGet != nil {
		if err := f.onGet(); err != nil {
			return 0, err
		}
	}
	return f.Memory.Get(name, position, into, deadline)
}

func (f *fixture) elapsed() time.Duration { return f.h.Clock.Now().Sub(f.began) }

func (f *fixture) want(ok bool, format string, args ...any) {
	if !ok && f.failure == nil {
		f.failure = fmt.Errorf("after %v, %d PUTs and %d GETs: %s", f.elapsed(), f.puts, f.gets, fmt.Sprintf(format, args...))
	}
}

// write begins an extent of some parts.
func (f *fixture) write(parts int, check func() error) *remote.Writer {
	w := f.client.NewWriter("p/", 0, 0)
	w.Check = check
	one, err := batch.Encode(nil, batch.Header{}, []batch.Record{{Value: make([]byte, 1800)}}, nil)
	if err == nil {
		err = w.Write(bytes.Repeat(one, 8*parts))
	}
	f.want(err == nil, "Write: got %v, want no error", err)
	return w
}

// upload stores an extent, and reads all of it. It returns the number of objects: a long index has its own.
func (f *fixture) upload(parts int) int {
	e, err := f.write(parts, nil).Finish(1, 0, nil)
	var x *remote.Index
	if err == nil {
		x, err = f.client.ReadIndex("p/", &e)
	}
	for i := 0; err == nil && i < len(x.Blocks); i++ {
		var b *host.Buffer
		if b, err = f.client.ReadBlock("p/", &e, x.Blocks[i]); err == nil {
			b.Release()
		}
	}
	f.want(err == nil && len(x.Blocks) == 8*parts, "got %d parts, %v, want %d readable ones", e.Parts, err, parts)
	return e.Parts
}

func simulate(scenario func(*fixture)) error {
	for seed := range uint64(10) {
		w := sim.New(seed, sim.Options{Limit: 10 * time.Hour})
		w.AddNode("n").Boot(func(h host.Host) {
			f := &fixture{h: h, began: h.Clock.Now()}
			f.client = newClient(h, f)
			scenario(f)
			f.client.Close()
			f.client.Tasks.Wait()
			if f.failure != nil {
				w.Fail(f.failure)
			}
			w.Stop()
		})
		if err := w.Run(); err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
	}
	return nil
}

func run(t *testing.T, scenario func(*fixture)) {
	t.Helper()
	if err := simulate(scenario); err != nil {
		t.Error(err)
	}
}

func TestThrottledUploadKeepsItsParts(t *testing.T) { run(t, throttledUpload) }

func throttledUpload(f *fixture) {
	f.onGet = func() error {
		if f.elapsed()%(10*time.Second) < 2*time.Second {
			return &host.ThrottledError{Message: "SlowDown"}
		}
		return nil
	}
	f.onPut = func(string, []byte, host.Instant) error {
		f.h.Clock.Sleep(7 * time.Second)
		return f.onGet()
	}
	n := f.upload(40)
	f.want(f.stored == n && f.puts > n, "got %d stored parts, want %d, some after a retry", f.stored, n)
}

func TestCorruptPartIsSentAgain(t *testing.T) { run(t, corruptPart) }

func corruptPart(f *fixture) {
	f.onPut = func(_ string, data []byte, _ host.Instant) error {
		if f.puts == 2 {
			data[100]++
		}
		return nil
	}
	f.upload(4)
	f.want(f.puts == 5, "want 5 PUTs")
}

func TestRepeatedUploadHasNewNames(t *testing.T) { run(t, repeatedUpload) }

func repeatedUpload(f *fixture) {
	f.upload(1)
	f.upload(2)
	page, err := remote.Sorted(f.client, "p/")
	f.want(len(page) == 3, "got %v, %v, want 3 objects", page, err)
}

func TestFailedReadBackDoesNotUploadAgain(t *testing.T) {
	run(t, func(f *fixture) {
		f.onGet = func() error {
			if f.elapsed() < 4*time.Minute {
				return errReset
			}
			return nil
		}
		n := f.upload(12)
		f.want(f.puts == n, "want %d PUTs", n)
	})
}

func TestTimeoutAdaptsToHiddenProgress(t *testing.T) {
	run(t, func(f *fixture) {
		f.onPut = func(_ string, _ []byte, deadline host.Instant) error {
			timeout := deadline.Sub(f.h.Clock.Now())
			f.h.Clock.Sleep(min(timeout, time.Minute))
			if timeout < time.Minute {
				return errReset
			}
			return nil
		}
		n := f.upload(80)
		f.want(f.puts <= n+3*8, "want retries of the first 8 parts only")
	})
}

func TestRetriesEnd(t *testing.T) {
	deposed := errors.New("not the leader")
	for _, c := range []struct {
		response, want error
		after          time.Duration
	}{
		{errReset, errReset, 5 * time.Minute},
		{host.ErrBucketRefused, host.ErrBucketRefused, 0},
		{errReset, deposed, time.Minute},
		{errReset, tasks.ErrStopped, time.Minute},
	} {
		run(t, func(f *fixture) {
			f.onPut = func(string, []byte, host.Instant) error {
				if c.want == tasks.ErrStopped && f.elapsed() > c.after {
					f.client.Close()
				}
				return c.response
			}
			_, err := f.write(20, func() error {
				if c.want == deposed && f.elapsed() > c.after {
					return deposed
				}
				return nil
			}).Finish(1, 0, nil)
			late := f.elapsed() - c.after
			f.want(errors.Is(err, c.want) && late >= 0 && late < 15*time.Second, "got %v, want %v after %v", err, c.want, c.after)
		})
	}
}

func TestAbandonDoesNotWait(t *testing.T) {
	for _, latency := range []time.Duration{0, time.Hour} {
		run(t, func(f *fixture) {
			f.onPut = func(string, []byte, host.Instant) error {
				f.h.Clock.Sleep(latency)
				return &host.ThrottledError{RetryAfter: time.Minute}
			}
			w := f.write(8, nil)
			f.h.Clock.Sleep(30 * time.Second)
			w.Abandon()
			f.want(f.elapsed() < 33*time.Second, "want Abandon to return within 3 s")
			f.h.Clock.Sleep(2 * time.Hour)
			f.want(f.puts == 7, "want 7 PUTs: no retry before Retry-After, or after Abandon")
			f.onPut = nil
			f.upload(20)
		})
	}
}

func TestVerifiedPartIsNotReadBack(t *testing.T) {
	run(t, func(f *fixture) {
		f.verifies = true
		err := f.client.PutPart("x", []byte("data"), nil)
		f.want(err == nil && f.stored == 1 && f.gets == 0, "got %v, want one PUT and no GET", err)
	})
}

func TestPutAndReadKeepTheirRates(t *testing.T) {
	run(t, func(f *fixture) {
		rate, data := func() int64 { return 10 }, make([]byte, 100)
		f.client = remote.NewClient(f.h, f, remote.Options{UploadRate: rate, DownloadRate: rate})
		err := errors.Join(f.client.PutPart("x", data, nil), f.client.PutPart("y", data, nil))
		f.want(err == nil && f.elapsed() >= 10*time.Second, "put: got %v, want success after 10 s", err)
		err = f.client.Read("x", 40, data, func(b []byte) bool { return len(b) == 60 && f.gets == 4 })
		f.want(err == nil, "Read: got %v, want success at the second attempt", err)
		err = f.client.Read("x", 0, data, func([]byte) bool { return false })
		f.want(errors.Is(err, remote.ErrCorrupt) && f.elapsed() >= 20*time.Second, "got %v, want ErrCorrupt after 20 s", err)
	})
}

func TestArchivedObjectIsUnreadableButExists(t *testing.T) {
	run(t, func(f *fixture) {
		f.onGet = func() error { return host.ErrArchived }
		err := f.client.GetJSON("old", 10, new(string))
		f.want(remote.Unreadable(err) && !errors.Is(err, host.ErrNotExist) && strings.Contains(err.Error(), "old") && f.gets == 1,
			"got %v, want an unreadable object with its name after one GET", err)
	})
}
