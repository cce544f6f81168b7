package ordered

import (
	"maps"
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

func TestBuildGivesTheTreeOfSet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.SliceOfN(rapid.IntRange(0, 1000), 0, 200).Draw(t, "values")
		key := func(v int) Int { return Int(v % 100) }
		var want Map[Int, int]
		for _, v := range values {
			want = want.Set(key(v), v)
		}
		if got := Build(values, key); !reflect.DeepEqual(got, want) {
			t.Fatalf("got a tree of %v, want that of %v", maps.Collect(got.All), maps.Collect(want.All))
		}
	})
}
