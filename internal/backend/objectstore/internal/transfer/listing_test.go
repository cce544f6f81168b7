package transfer

import (
	"fmt"
	"testing"
	"time"

	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

func TestUnorderedListingKeepsTheFirstNames(t *testing.T) {
	left := 3 * maxSortedObjects
	store := pagerFunc(func() (bucketio.Page, error) {
		var objects []host.Object
		for range 1000 {
			left--
			objects = append(objects, host.Object{Name: fmt.Sprintf("root/%06d", left)})
		}
		return NewPage("root/", objects, left > 0, fmt.Sprint(left))
	})
	got, err := Requests{Clock: stoppedClock{}}.SortedListing(store, "", "000009", host.Instant(time.Minute))
	if err != nil || len(got) != maxSortedObjects {
		t.Fatalf("got %d objects, %v, want %d", len(got), err, maxSortedObjects)
	}
	for i, o := range got {
		if want := fmt.Sprintf("%06d", i+10); o.Name != want {
			t.Fatalf("object %d: got %s, want %s", i, o.Name, want)
		}
	}
}

type pagerFunc func() (bucketio.Page, error)

func (f pagerFunc) ListPage(bucketio.Query, host.Instant) (bucketio.Page, error) { return f() }

type stoppedClock struct{ host.Clock }

func (stoppedClock) Now() host.Instant { return 0 }
