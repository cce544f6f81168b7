package transfer

import (
	"errors"
	"slices"
	"strings"

	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

// maxSortedObjects limits the result of SortedListing, and so its memory.
const maxSortedObjects = 50_000

// ErrIncompleteListing is for a response that lacks a part which every listing has. It must not count as an empty one.
var ErrIncompleteListing = errors.New("the response is not a complete listing")

// NewPage converts a response, whose names begin with root, the prefix of the bucket's URL.
func NewPage(root string, objects []host.Object, truncated bool, next string) (page bucketio.Page, _ error) {
	if truncated && next == "" {
		return page, errors.New("the store truncates a listing without a continuation token")
	}
	if truncated {
		page.Next = next
	}
	for _, o := range objects {
		name, inside := strings.CutPrefix(o.Name, root)
		if !inside {
			return bucketio.Page{}, errors.New("the store ignores the prefix of a listing")
		}
		if name != "" { // a console's marker of the folder
			page.Objects = append(page.Objects, host.Object{Name: name, Size: o.Size})
		}
	}
	return page, nil
}

// SortedListing is host.Bucket.List for a store that lists in any order. It reads all pages, and keeps the first names.
// The broker itself uses the pages.
func (r Requests) SortedListing(store bucketio.Pager, prefix, after string, deadline host.Instant,
) (first []host.Object, _ error) {
	trim := func() {
		bucketio.SortByName(first)
		first = slices.CompactFunc(first, func(a, b host.Object) bool { return a.Name == b.Name })
		first = first[:min(len(first), maxSortedObjects)]
	}
	timeout := deadline.Sub(r.Clock.Now())
	read := func(q bucketio.Query) (bucketio.Page, error) { return store.ListPage(q, r.Clock.Now().Add(timeout)) }
	err := bucketio.Walk(bucketio.Query{Prefix: prefix}, read, func(page []host.Object) error {
		first = append(first, slices.DeleteFunc(page, func(o host.Object) bool { return o.Name <= after })...)
		if len(first) >= 2*maxSortedObjects {
			trim()
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	trim()
	return first, nil
}
