package bucketio

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/node/host"
)

// maxEmptyPages limits the consecutive pages without an object.
const maxEmptyPages = 10_000

// Query asks for one page of the objects with a prefix.
type Query struct {
	Prefix string
	// Token is Page.Next of the previous page, or empty.
	Token string
	// Limit, if not 0, asks for shorter pages than the store's default.
	Limit int32
	// Readable omits archived objects, as far as the store marks them.
	Readable bool
}

// Page is a part of a listing, in any order. It may be empty before the end.
type Page struct {
	Objects []host.Object
	// Next is empty on the last page.
	Next string
}

// Pager is an optional interface of a host.Bucket whose store has continuation tokens.
type Pager interface {
	ListPage(q Query, deadline host.Instant) (Page, error)
}

// ReadPage sends one request of a listing.
func ReadPage(store host.Bucket, q Query, deadline host.Instant) (page Page, err error) {
	if pager, ok := store.(Pager); ok {
		page, err = pager.ListPage(q, deadline)
	} else {
		page, err = readOrdered(store, q, deadline)
	}
	if slices.ContainsFunc(page.Objects, func(o host.Object) bool { return !strings.HasPrefix(o.Name, q.Prefix) }) {
		return Page{}, errors.New("the store ignores the prefix of a listing")
	}
	return page, err
}

// readOrdered uses the last name as the token, which skips objects unless the names ascend.
func readOrdered(store host.Bucket, q Query, deadline host.Instant) (Page, error) {
	objects, err := store.List(q.Prefix, q.Token, deadline)
	if err != nil || len(objects) == 0 {
		return Page{}, err
	}
	last := q.Token
	for _, o := range objects {
		if o.Name <= last {
			return Page{}, fmt.Errorf("the store lists %q after %q, which is out of order", o.Name, last)
		}
		last = o.Name
	}
	return Page{Objects: objects, Next: last}, nil
}

// Walk visits all pages of a listing that have objects.
func Walk(q Query, read func(Query) (Page, error), visit func([]host.Object) error) error {
	// earlier is the token of the last page whose number is a power of two. That finds any cycle in constant memory.
	earlier := ""
	for number, empty := 1, 0; empty < maxEmptyPages; number++ {
		page, err := read(q)
		if err != nil {
			return err
		}
		empty++
		if len(page.Objects) > 0 {
			empty = 0
			err = visit(page.Objects)
		}
		if err != nil || page.Next == "" {
			return err
		}
		if page.Next == earlier {
			return fmt.Errorf("list %s: the store repeats a continuation token", q.Prefix)
		}
		if number&(number-1) == 0 {
			earlier = page.Next
		}
		q.Token = page.Next
	}
	return fmt.Errorf("list %s: the listing has not ended after %d empty pages", q.Prefix, maxEmptyPages)
}

// SortByName puts objects in the order of their names' bytes.
func SortByName(objects []host.Object) {
	slices.SortFunc(objects, func(a, b host.Object) int { return strings.Compare(a.Name, b.Name) })
}
