package retrying_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/tasks"
	"millrace/internal/storage/bucketio"
	"millrace/internal/storage/retrying"
	"millrace/internal/testkit/buckettest"
	"millrace/node/host"
	"millrace/sim"
)

var errReset = errors.New("connection reset")

// fixture is a Bucket and its store.
type fixture struct {
	buckettest.Memory
	t      *testing.T
	h      host.Host
	bucket *retrying.Bucket
	// refusals are the errors of the next requests, which take no effect. A nil lets one pass.
	refusals []error
	// lostResponses is the number of further PUTs that take effect, and then fail.
	lostResponses int
	// corruptAt, if not zero, is a position that every download gets wrong.
	corruptAt int64
}

func (f *fixture) refusal() (err error) {
	if len(f.refusals) > 0 {
		err, f.refusals = f.refusals[0], f.refusals[1:]
	}
	return err
}

func (f *fixture) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	if err := f.refusal(); err != nil {
		return err
	}
	err := f.Memory.Put(name, data, ifAbsent, deadline)
	if f.lostResponses > 0 {
		f.lostResponses--
		return errReset
	}
	return err
}

func (f *fixture) Get(name string, position int64, into []byte, deadline host.Instant) (int, error) {
	if err := f.refusal(); err != nil {
		return 0, err
	}
	n, err := f.Memory.Get(name, position, into, deadline)
	if at := f.corruptAt - position; f.corruptAt > 0 && at >= 0 && at < int64(n) {
		into[at]++
	}
	return n, err
}

func (f *fixture) List(prefix, after string, deadline host.Instant) ([]host.Object, error) {
	if err := f.refusal(); err != nil {
		return nil, err
	}
	return f.Memory.List(prefix, after, deadline)
}

func (f *fixture) Delete(name string, deadline host.Instant) error {
	if err := f.refusal(); err != nil {
		return err
	}
	return f.Memory.Delete(name, deadline)
}

// wantCounts takes the succeeded requests, failed requests and bytes of each kind that has any.
func (f *fixture) wantCounts(want string) {
	var got []string
	for _, s := range f.bucket.Stats {
		if s.Succeeded.Load()+s.Failed.Load() > 0 {
			got = append(got, fmt.Sprint(s.Kind, " ", s.Succeeded.Load(), s.Failed.Load(), s.Bytes.Load()))
		}
	}
	if strings.Join(got, ", ") != want {
		f.t.Errorf("got the counts %q, want %q", got, want)
	}
}

func (f *fixture) wantError(what string, got, want error) {
	if !errors.Is(got, want) {
		f.t.Errorf("%s: got error %v, want %v", what, got, want)
	}
}

func simulate(t *testing.T, scenario func(*fixture)) {
	w := sim.New(1, sim.Options{Limit: time.Hour})
	w.AddNode("n").Boot(func(h host.Host) {
		f := &fixture{t: t, h: h}
		f.bucket = retrying.New(h, f, retrying.Options{})
		scenario(f)
		f.bucket.Close()
		w.Stop()
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}

func TestEveryRequestWaitsForRetryAfter(t *testing.T) {
	simulate(t, func(f *fixture) {
		const pause = 20 * time.Second
		for i, request := range []func() error{
			func() error { return f.bucket.Put("a", []byte("1"), true) },
			func() error { return f.bucket.Upload("b", []byte("22")) },
			func() error { return errorOf(f.bucket.Get("a", 0, make([]byte, 100))) },
			func() error { return errorOf(f.bucket.ReadPage(bucketio.Query{})) },
			func() error { return f.bucket.Delete("a") },
		} {
			f.refusals = []error{&host.ThrottledError{Message: "503 Slow Down", RetryAfter: pause}}
			began := f.h.Clock.Now()
			err := request()
			if took := f.h.Clock.Now().Sub(began); err != nil || took < pause {
				t.Errorf("request %d: got %v after %v, want success after %v", i, err, took, pause)
			}
		}
		f.wantCounts("put 2 2 3, get 2 1 3, list 1 1 0, delete 1 1 0")
	})
}

func errorOf[T any](_ T, err error) error { return err }

func TestRetriesEnd(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.refusals = []error{errReset, errReset, errReset, host.ErrBucketRefused}
		f.wantError("three failures", f.bucket.Upload("a", []byte("1")), errReset)
		f.wantError("a refusal", f.bucket.Delete("a"), host.ErrBucketRefused)
		f.wantError("a missing object", errorOf(f.bucket.Get("a", 0, nil)), host.ErrNotExist)
		f.wantCounts("put 0 3 0, get 1 0 0, delete 0 1 0")

		f.refusals = []error{&host.ThrottledError{RetryAfter: time.Minute}}
		f.h.Tasks.Go("close", func() {
			f.h.Clock.Sleep(time.Second)
			f.bucket.Close()
		})
		f.wantError("Close during the pause", f.bucket.Delete("a"), tasks.ErrStopped)
	})
}

func TestConditionalPut(t *testing.T) {
	for name, c := range map[string]struct {
		existing      string
		lostResponses int
		refusals      []error
		want          error
	}{
		"its own attempt":              {lostResponses: 1},
		"two of its own attempts":      {lostResponses: 2},
		"its own attempt, unreadable":  {lostResponses: 1, refusals: []error{nil, nil, errReset, errReset, errReset}, want: errReset},
		"the same bytes from before":   {existing: "mine", want: host.ErrExist},
		"other bytes":                  {existing: "them", lostResponses: 1, want: host.ErrExist},
		"bytes that begin as the same": {existing: "mine too", lostResponses: 1, want: host.ErrExist},
	} {
		simulate(t, func(f *fixture) {
			if c.existing != "" {
				f.wantError(name, f.bucket.Put("a", []byte(c.existing), false), nil)
			}
			f.lostResponses, f.refusals = c.lostResponses, c.refusals
			f.wantError(name, f.bucket.Put("a", []byte("mine"), true), c.want)
		})
	}
}

func TestUploadComparesEveryByte(t *testing.T) {
	simulate(t, func(f *fixture) {
		data := make([]byte, 8<<20+100)
		f.wantError("an intact upload", f.bucket.Upload("a", data), nil)
		f.wantCounts(fmt.Sprintf("put 1 0 %d, get 2 0 %[1]d", len(data)))
		for _, f.corruptAt = range []int64{1, int64(len(data)) - 1} {
			f.wantError(fmt.Sprint("a wrong byte at ", f.corruptAt), f.bucket.Upload("a", data), retrying.ErrCorrupt)
		}
	})
}
