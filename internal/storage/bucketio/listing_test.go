package bucketio

import (
	"fmt"
	"strings"
	"testing"

	"millrace/node/host"
)

func TestEndlessListingsFail(t *testing.T) {
	for want, page := range map[string]func(n int) Page{
		"repeats":     func(n int) Page { return Page{Objects: make([]host.Object, 1), Next: fmt.Sprint(min(n, 9+n%7))} },
		"empty pages": func(n int) Page { return Page{Next: fmt.Sprint(n)} },
	} {
		pages := 0
		err := Walk(Query{}, func(Query) (Page, error) {
			pages++
			return page(pages), nil
		}, func([]host.Object) error { return nil })
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// fixedListing is a store without tokens that always returns the same names.
type fixedListing struct {
	host.Bucket
	names string
}

func (f fixedListing) List(string, string, host.Instant) (page []host.Object, _ error) {
	for name := range strings.FieldsSeq(f.names) {
		page = append(page, host.Object{Name: name})
	}
	return page, nil
}

func TestStoreWithoutTokensMustKeepOrder(t *testing.T) {
	for names, want := range map[string]string{"a2 a3": "<nil>", "a3 a2": "order", "a1 a2": "order", "a2 b": "prefix"} {
		_, err := ReadPage(fixedListing{names: names}, Query{Prefix: "a", Token: "a1"}, 0)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", names, err, want)
		}
	}
}
