package objectstore

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"millrace/internal/backend/objectstore/gcsmock"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

// These select a real server for TestContract. Each URL is that of an empty prefix.
var (
	contractURL   = flag.String("bucket", "", "the `URL` of an ordinary bucket")
	versionedURL  = flag.String("bucket.versioned", "", "the `URL` of a bucket with versioning")
	limitedURL    = flag.String("bucket.limited", "", "the `URL` of a bucket with a quota of 1 MiB")
	contractKeys  = flag.String("bucket.keys", "", "the server's `ID:SECRET`, instead of the keys of TestMain")
	unnamedQuota  = flag.Bool("bucket.unnamed-quota", false, "the server reports its quota as an internal error")
	unconditional = flag.Bool("bucket.unconditional", false, "the server has no conditional writes")
)

func TestContract(t *testing.T) {
	t.Run("directory", func(t *testing.T) { testContract(t, open(t, DirectoryURL(t.TempDir()+"/new"))) })
	t.Run("S3", func(t *testing.T) { testContract(t, serve(t, newMemoryS3().ServeHTTP)) })
	t.Run("S3 Express", func(t *testing.T) { testContract(t, serveRoute(t, expressBucket, newMemoryS3().ServeHTTP, "")) })
	t.Run("GCS", func(t *testing.T) {
		s := startGCS(t, gcsmock.Federation)
		s.Configure(func(s *gcsmock.Settings) { s.PageSize, s.WriteInterval = 3, 0 })
		testContract(t, openGCSAt(t, s.URL, "read-back=auto"))
	})
	t.Run("Azure", func(t *testing.T) { testContract(t, serveAzure(t, newMemoryAzure().ServeHTTP, "read-back=auto")) })
	t.Run("S3 with a quota", func(t *testing.T) {
		s := newMemoryS3()
		s.maxObjects = 4
		contract{serve(t, s.ServeHTTP)}.quota(t)
	})
	if id, secret, given := strings.Cut(*contractKeys, ":"); given {
		t.Setenv("AWS_ACCESS_KEY_ID", id)
		t.Setenv("AWS_SECRET_ACCESS_KEY", secret)
	}
	if *versionedURL != "" {
		t.Run("server with versions", contract{open(t, *versionedURL)}.versions)
	}
	if *limitedURL != "" {
		t.Run("server with a quota", contract{open(t, *limitedURL)}.quota)
	}
	if *contractURL != "" {
		t.Run("server", func(t *testing.T) { testContract(t, open(t, *contractURL)) })
	}
}

// testContract checks what host.Bucket promises, on an empty bucket. It closes the bucket.
func testContract(t *testing.T, b host.Bucket) {
	c := contract{b}
	t.Run("missing objects", c.missingObjects)
	t.Run("ranges", c.ranges)
	t.Run("conditions", c.conditions)
	t.Run("names", c.names)
	t.Run("listings", c.listings)
	t.Run("paging", c.paging)
	t.Run("optional uploads", c.optionalUploads)
	b.Close()
	for i, err := range eachRequest(b) {
		if err == nil || errors.Is(err, host.ErrNotExist) {
			t.Errorf("request %d after Close: got %v, want a failure", i, err)
		}
	}
}

type contract struct{ host.Bucket }

func (c contract) wantObject(t *testing.T, name, want string) {
	t.Helper()
	into := make([]byte, len(want)+1)
	if n, err := c.Get(name, 0, into, deadline); err != nil || string(into[:n]) != want {
		t.Errorf("Get %q: got %q, %v, want %q", name, into[:n], err, want)
	}
}

func (c contract) wantListing(t *testing.T, prefix, after string, want []host.Object) {
	t.Helper()
	var got []host.Object
	for last := after; len(got) <= len(want); last = got[len(got)-1].Name {
		page, err := c.List(prefix, last, deadline)
		must(t, err)
		if len(page) == 0 {
			break
		}
		got = append(got, page...)
	}
	if !slices.Equal(got, want) {
		t.Errorf("List %q after %q: got %v, want %v", prefix, after, got, want)
	}
}

func (c contract) missingObjects(t *testing.T) {
	c.wantListing(t, "", "", nil)
	must(t, c.Put("deleted", digits, false, deadline))
	for _, name := range []string{"deleted", "deleted", "never/written"} {
		must(t, c.Delete(name, deadline))
		for _, size := range []int{0, 1} {
			if _, err := c.Get(name, 0, make([]byte, size), deadline); !errors.Is(err, host.ErrNotExist) {
				t.Errorf("Get %d bytes of %s: got %v, want ErrNotExist", size, name, err)
			}
		}
	}
	c.wantListing(t, "", "", nil)
}

func (c contract) ranges(t *testing.T) {
	for _, size := range []int{0, 1, 10, 1<<20 + 1} {
		name, data := fmt.Sprint("ranges/", size), make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		must(t, c.Put(name, data, false, deadline))
		for _, position := range []int{0, size / 2, max(size-1, 0), size, size + 5} {
			for _, length := range []int{0, 1, size, size + 1} {
				into, want := make([]byte, length), data[min(position, size):min(position+length, size)]
				if n, err := c.Get(name, int64(position), into, deadline); err != nil || !bytes.Equal(into[:n], want) {
					t.Errorf("Get %d bytes at %d of %d: got %d bytes, %v, want %d of the object's", length, position, size, n, err, len(want))
				}
			}
		}
	}
}

func (c contract) conditions(t *testing.T) {
	const name = "claims/1"
	if *unconditional { // the write must still succeed, or no claim could be made
		must(t, c.Put(name, digits, true, deadline))
		c.wantObject(t, name, string(digits))
		return
	}
	results := make([]error, 4)
	var writers sync.WaitGroup
	for i := range results {
		writers.Go(func() { results[i] = c.Put(name, fmt.Append(nil, "writer ", i), true, deadline) })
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
			err = c.Put(name, data, ifAbsent, deadline)
			if err == nil || errors.Is(err, host.ErrExist) || *contractURL == "" {
				break
			}
		}
		return err
	}
	if err := put(digits, true); !errors.Is(err, host.ErrExist) {
		t.Errorf("a later conditional Put: got %v, want ErrExist", err)
	}
	c.wantObject(t, name, fmt.Sprint("writer ", winner))
	must(t, put([]byte("short"), false))
	c.wantObject(t, name, "short")
	must(t, c.Delete(name, deadline))
	must(t, put([]byte("again"), true))
	c.wantObject(t, name, "again")
}

func (c contract) names(t *testing.T) {
	for i, part := range []string{"a b", "a+b", "a%2Fb", "day=2026-01-01", "a&b;c", "a#b", "größe", strings.Repeat("n", 249)} {
		dir := fmt.Sprintf("names/%d/%s/", i, part)
		must(t, c.Put(dir+part, []byte(part), false, deadline))
		c.wantObject(t, dir+part, part)
		c.wantListing(t, dir, "", []host.Object{{Name: dir + part, Size: int64(len(part))}})
		must(t, c.Delete(dir+part, deadline))
	}
	c.wantListing(t, "names/", "", nil)
}

func (c contract) listings(t *testing.T) {
	// They are in the order of their bytes, in which "/" comes after "-" and ".", and before the digits.
	names := []string{"l/1-a", "l/1.b", "l/1/x", "l/1/y/z", "l/10/x", "l/2", "l/Z", "l/_", "l/a", "l2/x"}
	for _, name := range slices.Backward(names) {
		must(t, c.Put(name, []byte(name), false, deadline))
	}
	for _, prefix := range []string{"l", "l/", "l/1", "l/1/", "l/2", "l/none/"} {
		for _, after := range []string{"", "a", "l/1.b", "l/1/x", "l/11", "l/a", "z"} {
			var want []host.Object
			for _, name := range names {
				if strings.HasPrefix(name, prefix) && name > after {
					want = append(want, host.Object{Name: name, Size: int64(len(name))})
				}
			}
			c.wantListing(t, prefix, after, want)
		}
	}
}

func (c contract) optionalUploads(t *testing.T) {
	if b, ok := c.Bucket.(host.VerifyingBucket); ok {
		_, err := b.PutVerified("verified", digits, deadline)
		must(t, err)
		c.wantObject(t, "verified", string(digits))
	}
	if b, ok := c.Bucket.(host.TemporaryBucket); ok {
		must(t, b.PutTemporary("temporary", digits, deadline))
		c.wantObject(t, "temporary", string(digits))
	} else if _, isDirectory := c.Bucket.(*directory); !isDirectory {
		t.Errorf("got a %T without PutTemporary, want it of every store with storage classes", c.Bucket)
	}
}

// walk returns, sorted, the names of a listing in pages of a length, and calls visit for each.
func (c contract) walk(t *testing.T, prefix string, limit int32, visit func(name string)) (names []string) {
	read := func(q bucketio.Query) (bucketio.Page, error) { return bucketio.ReadPage(c.Bucket, q, deadline) }
	must(t, bucketio.Walk(bucketio.Query{Prefix: prefix, Limit: limit}, read, func(page []host.Object) error {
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
func (c contract) paging(t *testing.T) {
	var all []string
	for _, topic := range []string{"p/a/", "p/a-old/", "p/b/"} {
		for _, name := range []string{"0/7.0", "0/7.1", "0/7.10", "0/8.0", "1/7.0", "10/7.0", "topic"} {
			all = append(all, topic+name)
			must(t, c.Put(topic+name, digits, false, deadline))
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
	got := c.walk(t, "p/", 2, func(name string) { must(t, c.Delete(name, deadline)) })
	if !slices.Equal(got, all) {
		t.Errorf("while deleting: got %v, want %v", got, all)
	}
	c.wantListing(t, "p/", "", nil)
}

// versions checks that old versions and delete markers are invisible, and that the driver notices them.
func (c contract) versions(t *testing.T) {
	c.missingObjects(t)
	for i := range 20 {
		must(t, c.Put("v/live", fmt.Append(nil, i), false, deadline))
		must(t, c.Put(fmt.Sprint("v/deleted-", i), digits, false, deadline))
		must(t, c.Delete(fmt.Sprint("v/deleted-", i), deadline))
	}
	c.wantObject(t, "v/live", "19")
	c.wantListing(t, "v/", "", []host.Object{{Name: "v/live", Size: 2}})
	if !c.Bucket.(host.VersionedBucket).KeepsVersions() {
		t.Error("KeepsVersions: got false, want true")
	}
	c.paging(t)
}

// quota checks that a full bucket is recognized, and can be emptied. Servers measure their buckets only at intervals.
func (c contract) quota(t *testing.T) {
	const attempts, pause = 300, time.Second
	data := make([]byte, 300<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	must(t, c.Put("q/first", digits, false, deadline))
	var err error
	for i := 0; err == nil && i < attempts; i++ {
		if i > 4 {
			time.Sleep(pause)
		}
		err = c.Put(fmt.Sprint("q/", i), data, true, deadline)
	}
	if err == nil || errors.Is(err, bucketio.ErrFull) == *unnamedQuota {
		t.Errorf("beyond the quota: got %v, want an error that is ErrFull: %t", err, !*unnamedQuota)
	}
	c.wantObject(t, "q/first", string(digits))
	c.walk(t, "q/", 0, func(name string) { must(t, c.Delete(name, deadline)) })
	for i := 0; c.Put("q/last", data, false, deadline) != nil; i++ {
		if i == attempts {
			t.Fatal("got no room after the deletions, want some")
		}
		time.Sleep(pause)
	}
}
