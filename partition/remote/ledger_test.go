package remote

import (
	"reflect"
	"slices"
	"testing"

	"millrace/internal/base/sections"
)

func TestLedger(t *testing.T) {
	extent := func(start, end int64, nonce uint64) Extent {
		return Extent{Start: start, Nonce: nonce, End: end}
	}
	first, second, late, merged := extent(0, 10, 1), extent(10, 20, 2), extent(20, 30, 3), extent(0, 20, 4)
	var g *Ledger
	var list *List
	check := func(step string, listed []Extent, retired ...Retired) {
		t.Helper()
		if !slices.Equal(list.All(), listed) || !slices.Equal(g.Retired, retired) {
			t.Fatalf("%s: got listed %v and retired %v, want %v and %v", step, list.All(), g.Retired, listed, retired)
		}
		f := sections.Fields{Left: g.Encode(nil)}
		if got := DecodeLedger(&f); !f.Whole() || !reflect.DeepEqual(got, g) {
			t.Fatalf("%s: decoded %+v, want %+v", step, got, g)
		}
	}

	g, list = g.Add(list, first, 0)
	if g != nil {
		t.Fatalf("got the ledger %+v below feature level 7, want none", g)
	}
	g, list = g.WithPending(&second.Upload).Add(list, second, 0)
	check("two uploads", []Extent{first, second})

	g, list = g.WithPending(&late.Upload).WithPending(&merged.Upload).Add(list, late, 0)
	check("an abandoned upload is never listed", []Extent{first, second}, Retired{late.Upload, false})

	g, list = g.Add(list, merged, 0)
	g = g.DropThrough(late.Upload).DropThrough(late.Upload)
	check("a merge, and a repeated drop", []Extent{merged}, Retired{first.Upload, true}, Retired{second.Upload, true})

	g, list = g.DropThrough(second.Upload).Retire(list, list.Trim(20)), list.Trim(20)
	check("retention", nil, Retired{merged.Upload, true})
}
