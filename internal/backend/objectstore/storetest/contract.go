package storetest

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

// Contract tests a bucket.
type Contract struct {
	host.Bucket
	// Real marks a server that is no mock, and Unconditional one without conditional writes.
	Real, Unconditional bool
	// NoClasses marks a store without storage classes, such as a directory.
	NoClasses bool
	// UnnamedQuota marks a server that reports its quota as an internal error.
	UnnamedQuota bool
}

// Check checks what host.Bucket promises, on an empty bucket. It closes the bucket.
func (c Contract) Check(t *testing.T) {
	t.Run("missing objects", c.missingObjects)
	t.Run("ranges", c.ranges)
	t.Run("conditions", c.conditions)
	t.Run("names", c.names)
	t.Run("listings", c.listings)
	t.Run("paging", c.paging)
	t.Run("optional uploads", c.optionalUploads)
	c.Close()
	for i, err := range EachRequest(c.Bucket) {
		if err == nil || errors.Is(err, host.ErrNotExist) {
			t.Errorf("request %d after Close: got %v, want a failure", i, err)
		}
	}
}

func (c Contract) wantObject(t *testing.T, name, want string) {
	t.Helper()
	into := make([]byte, len(want)+1)
	if n, err := c.Get(name, 0, into, Deadline); err != nil || string(into[:n]) != want {
		t.Errorf("Get %q: got %q, %v, want %q", name, into[:n], err, want)
	}
}

// WantListing fails the test unless the pages of a listing have these objects.
func (c Contract) WantListing(t *testing.T, prefix, after string, want []host.Object) {
	t.Helper()
	var got []host.Object
	for last := after; len(got) <= len(want); last = got[len(got)-1].Name {
		page, err := c.List(prefix, last, Deadline)
		Must(t, err)
		if len(page) == 0 {
			break
		}
		got = append(got, page...)
	}
	if !slices.Equal(got, want) {
		t.Errorf("List %q after %q: got %v, want %v", prefix, after, got, want)
	}
}

func (c Contract) missingObjects(t *testing.T) {
	c.WantListing(t, "", "", nil)
	Must(t, c.Put("deleted", Digits, false, Deadline))
	for _, name := range []string{"deleted", "deleted", "never/written"} {
		Must(t, c.Delete(name, Deadline))
		for _, size := range []int{0, 1} {
			if _, err := c.Get(name, 0, make([]byte, size), Deadline); !errors.Is(err, host.ErrNotExist) {
				t.Errorf("Get %d bytes of %s: got %v, want ErrNotExist", size, name, err)
			}
		}
	}
	c.WantListing(t, "", "", nil)
}

func (c Contract) ranges(t *testing.T) {
	for _, size := range []int{0, 1, 10, 1<<20 + 1} {
		name, data := fmt.Sprint("ranges/", size), make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		Must(t, c.Put(name, data, false, Deadline))
		for _, position := range []int{0, size / 2, max(size-1, 0), size, size + 5} {
			for _, length := range []int{0, 1, size, size + 1} {
				into, want := make([]byte, length), data[min(position, size):min(position+length, size)]
				if n, err := c.Get(name, int64(position), into, Deadline); err != nil || !bytes.Equal(into[:n], want) {
					t.Errorf("Get %d bytes at %d of %d: got %d bytes, %v, want %d of the object's", length, position, size, n, err, len(want))
				}
			}
		}
	}
}

func (c Contract) conditions(t *testing.T) {
	const name = "claims/1"
	if c.Unconditional { // the write must still succeed, or no claim could be made
		Must(t, c.Put(name, Digits, true, Deadline))
		c.wantObject(t, name, string(Digits))
		return
	}
	results := make([]error, 4)
	var writers sync.WaitGroup
	for i := range results {
		writers.Go(func() { results[i] = c.Put(name, fmt.Append(nil, "writer ", i), true, Deadline) })
	}
	writers.Wait()
	winner := slices.Index(results, nil)
	if winner < 0 || slices.Contains(results[winner+1:], nil) {
		t.Fatalf("concurrent conditional Puts: got %v, want one success", results)
	}
	// MinIO closes the connection of a refused Put without announcing that, so the next request on it fails. Callers
	// repeat such a request. Each of the writers can have left one of these connections.
	put := func(data []byte, ifAbsent bool) (err error) {
		for range len(results) + 1 {
			err = c.Put(name, data, ifAbsent, Deadline)
			if err == nil || errors.Is(err, host.ErrExist) || !c.Real {
				break
			}
		}
		return err
	}
	if err := put(Digits, true); !errors.Is(err, host.ErrExist) {
		t.Errorf("a later conditional Put: got %v, want ErrExist", err)
	}
	c.wantObject(t, name, fmt.Sprint("writer ", winner))
	Must(t, put([]byte("short"), false))
	c.wantObject(t, name, "short")
	Must(t, c.Delete(name, Deadline))
	Must(t, put([]byte("again"), true))
	c.wantObject(t, name, "again")
}

func (c Contract) names(t *testing.T) {
	for i, part := range []string{"a b", "a+b", "a%2Fb", "day=2026-01-01", "a&b;c", "a#b", "größe", strings.Repeat("n", 249)} {
		dir := fmt.Sprintf("names/%d/%s/", i, part)
		Must(t, c.Put(dir+part, []byte(part), false, Deadline))
		c.wantObject(t, dir+part, part)
		c.WantListing(t, dir, "", []host.Object{{Name: dir + part, Size: int64(len(part))}})
		Must(t, c.Delete(dir+part, Deadline))
	}
	c.WantListing(t, "names/", "", nil)
}

func (c Contract) listings(t *testing.T) {
	// They are in the order of their bytes, in which "/" comes after "-" and ".", and before the digits.
	names := []string{"l/1-a", "l/1.b", "l/1/x", "l/1/y/z", "l/10/x", "l/2", "l/Z", "l/_", "l/a", "l2/x"}
	for _, name := range slices.Backward(names) {
		Must(t, c.Put(name, []byte(name), false, Deadline))
	}
	for _, prefix := range []string{"l", "l/", "l/1", "l/1/", "l/2", "l/none/"} {
		for _, after := range []string{"", "a", "l/1.b", "l/1/x", "l/11", "l/a", "z"} {
			var want []host.Object
			for _, name := range names {
				if strings.HasPrefix(name, prefix) && name > after {
					want = append(want, host.Object{Name: name, Size: int64(len(name))})
				}
			}
			c.WantListing(t, prefix, after, want)
		}
	}
}

func (c Contract) optionalUploads(t *testing.T) {
	if b, ok := c.Bucket.(host.VerifyingBucket); ok {
		_, err := b.PutVerified("verified", Digits, Deadline)
		Must(t, err)
		c.wantObject(t, "verified", string(Digits))
	}
	if b, ok := c.Bucket.(host.TemporaryBucket); ok {
		Must(t, b.PutTemporary("temporary", Digits, Deadline))
		c.wantObject(t, "temporary", string(Digits))
	} else if !c.NoClasses {
		t.Errorf("got a %T without PutTemporary, want it of every store with storage classes", c.Bucket)
	}
}

// walk returns, sorted, the names of a listing in pages of a length, and calls visit for each.
func (c Contract) walk(t *testing.T, prefix string, limit int32, visit func(name string)) (names []string) {
	read := func(q bucketio.Query) (bucketio.Page, error) { return bucketio.ReadPage(c.Bucket, q, Deadline) }
	Must(t, bucketio.Walk(bucketio.Query{Prefix: prefix, Limit: limit}, read, func(page []host.Object) error {
		for _, o := range page {
			names = append(names, o.Name)
			visit(o.Name)
		}
		return nil
	}))
	slices.Sort(names)
	return names
}

// paging uses the broker's kinds of prefixes: directories, and the beginnings of names in the last directory.
func (c Contract) paging(t *testing.T) {
	var all []string
	for _, topic := range []string{"p/a/", "p/a-old/", "p/b/"} {
		for _, name := range []string{"0/7.0", "0/7.1", "0/7.10", "0/8.0", "1/7.0", "10/7.0", "topic"} {
			all = append(all, topic+name)
			Must(t, c.Put(topic+name, Digits, false, Deadline))
		}
	}
	slices.Sort(all)
	for _, prefix := range []string{"p/", "p/a/", "p/a/0/", "p/a/0/7."} {
		want := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !strings.HasPrefix(name, prefix) })
		for _, limit := range []int32{1, 2, 7, 0} {
			if got := c.walk(t, prefix, limit, func(string) {}); !slices.Equal(got, want) {
				t.Errorf("%s in pages of %d: got %v, want %v", prefix, limit, got, want)
			}
		}
	}
	got := c.walk(t, "p/", 2, func(name string) { Must(t, c.Delete(name, Deadline)) })
	if !slices.Equal(got, all) {
		t.Errorf("while deleting: got %v, want %v", got, all)
	}
	c.WantListing(t, "p/", "", nil)
}

// Versions checks that old versions and delete markers are invisible, and that the driver notices them.
func (c Contract) Versions(t *testing.T) {
	c.missingObjects(t)
	for i := range 20 {
		Must(t, c.Put("v/live", fmt.Append(nil, i), false, Deadline))
		Must(t, c.Put(fmt.Sprint("v/deleted-", i), Digits, false, Deadline))
		Must(t, c.Delete(fmt.Sprint("v/deleted-", i), Deadline))
	}
	c.wantObject(t, "v/live", "19")
	c.WantListing(t, "v/", "", []host.Object{{Name: "v/live", Size: 2}})
	if !c.Bucket.(host.VersionedBucket).KeepsVersions() {
		t.Error("KeepsVersions: got false, want true")
	}
	c.paging(t)
}

// Quota checks that a full bucket is recognized, and can be emptied. Servers measure their buckets only at intervals.
func (c Contract) Quota(t *testing.T) {
	const attempts, interval = 300, time.Second
	data := make([]byte, 300<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	Must(t, c.Put("q/first", Digits, false, Deadline))
	var err error
	for i := 0; err == nil && i < attempts; i++ {
		if i > 4 {
			time.Sleep(interval)
		}
		err = c.Put(fmt.Sprint("q/", i), data, true, Deadline)
	}
	if err == nil || errors.Is(err, bucketio.ErrFull) == c.UnnamedQuota {
		t.Errorf("beyond the quota: got %v, want an error that is ErrFull: %t", err, !c.UnnamedQuota)
	}
	c.wantObject(t, "q/first", string(Digits))
	c.walk(t, "q/", 0, func(name string) { Must(t, c.Delete(name, Deadline)) })
	for i := 0; c.Put("q/last", data, false, Deadline) != nil; i++ {
		if i == attempts {
			t.Fatal("got no room after the deletions, want some")
		}
		time.Sleep(interval)
	}
}
