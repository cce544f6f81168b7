package simtest_test

import (
	"fmt"
	"slices"
)

// obeysLeaderRacks restarts the brokers in racks, and prefers one after the other for leaders.
func obeysLeaderRacks(x *configWorld) {
	x.racks = true
	x.blackout()
	for _, id := range []int32{3, 1} {
		x.set(fmt.Sprint("elsewhere, r", id))
		x.await(fmt.Sprintf("broker %d leads all partitions", id), func() bool {
			return x.c.Refresh("t") == nil && !slices.ContainsFunc([]int32{0, 1}, func(index int32) bool { return x.c.Leader("t", index) != x.listens[id-1] })
		})
	}
}
