package trial

import "testing"

func TestCensusKnowsBoundsAndFindsLeaks(t *testing.T) {
	const bounded = "batchorder.expired.newer"
	bounds := map[string]int{bounded: 1003}
	for _, c := range []struct {
		field string
		sizes [censusCycles]int
		leaks bool
	}{
		{bounded, [...]int{283, 523, 763, 1003}, false}, // 80 producers of three replicas in each cycle
		{bounded, [...]int{283, 523, 763, 1004}, true},
		{"core.other", [...]int{100, 400, 700, 1000}, true},
		{"core.other", [...]int{100, 400, 400, 1000}, false},
	} {
		var counts []map[string]int
		for _, size := range c.sizes {
			counts = append(counts, map[string]int{c.field: size})
		}
		got := findLeaks(counts, bounds)
		if leaks := len(got) > 0; leaks != c.leaks {
			t.Errorf("%s with the sizes %v: got the leaks %v, want a leak: %v", c.field, c.sizes, got, c.leaks)
		}
	}
}
