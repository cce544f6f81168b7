package store

import (
	"testing"
)

func TestFairShare(t *testing.T) {
	for _, c := range []struct {
		sizes       []int64
		limit, want int64
	}{
		{[]int64{0, 0, 500}, 100, 100},
		{[]int64{500, 10, 400}, 100, 45},
		{[]int64{50, 50, 50, 50}, 100, 25},
		{[]int64{10, 20}, 100, 100},
	} {
		if got := fairShare(c.sizes, c.limit); got != c.want {
			t.Errorf("the share of %v in %d is %d, want %d", c.sizes, c.limit, got, c.want)
		}
	}
}
