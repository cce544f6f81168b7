package security

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
)

func TestFilterIndexFindsWhatEachFilterMatches(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	entry := func() access.Entry {
		return access.Entry{
			Resource: access.Topic + access.Resource(r.IntN(2)), Pattern: access.Literal + access.Pattern(r.IntN(2)),
			Name: pick("a", "ab", "*", ""), Principal: pick("User:a", "User:*"), Host: pick("*", "10.0.0.1"),
			Operation: access.Read,
		}
	}
	optional := func(text string) *string {
		if r.IntN(3) == 0 {
			return nil
		}
		return &text
	}
	var index filterIndex
	filters := make([]access.Filter, 300)
	for i := range filters {
		e := entry()
		filters[i] = access.Filter{
			Resource: access.AnyResource + access.Resource(r.IntN(3)),
			Pattern:  access.AnyPattern + access.Pattern(r.IntN(4)),
			Name:     optional(e.Name), Principal: optional(e.Principal), Host: optional(e.Host),
			Operation: access.AnyOperation,
		}
		index.add(filters[i], i)
	}
	for range 300 {
		e := entry()
		var want []int
		for i := range filters {
			if filters[i].Matches(&e) {
				want = append(want, i)
			}
		}
		if got := slices.Sorted(slices.Values(index.matching(nil, &e))); !slices.Equal(got, want) {
			t.Fatalf("%v: got the filters %v, want %v", e, got, want)
		}
	}
}

// BenchmarkDeleteACLs matches a filter for each ACL of one topic, and applies the removal. The time for each must not
// grow with their number.
func BenchmarkDeleteACLs(b *testing.B) {
	for _, n := range []int{2_500, 10_000, 40_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			image := &catalog.Image{ClusterID: "test"}
			var filters []wire.DeleteAclsRequestFilter
			for i := range n {
				a := &catalog.ACL{ID: catalog.ID{1, byte(i), byte(i >> 8)}, Entry: access.Entry{
					Resource: access.Topic, Pattern: access.Literal, Name: "orders",
					Principal: fmt.Sprint("User:", i), Host: access.Anywhere, Operation: access.Read, Allow: true,
				}}
				image.ACLs, image.Entries = image.ACLs.Set(a.ID, a), image.Entries.With(a.Entry)
				filters = append(filters, wire.DeleteAclsRequestFilter{
					ResourceTypeFilter: int8(a.Resource), PatternTypeFilter: int8(a.Pattern),
					ResourceNameFilter: &a.Name,
					PrincipalFilter:    &a.Principal, HostFilter: &a.Host, Operation: int8(a.Operation),
					PermissionType: allows,
				})
			}
			for b.Loop() {
				ids := matchACLs(image, filters, make([]wire.DeleteAclsResponseFilterResult, n))
				if after, result := catalog.Apply(image, 1, catalog.SetACLs{Remove: ids}); after.ACLs.Len() > 0 {
					b.Fatalf("got %d ACLs and %+v, want none", after.ACLs.Len(), result)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/ACL")
		})
	}
}
