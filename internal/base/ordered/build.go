package ordered

import "slices"

// Build returns the map of values by their keys. It is the same tree that a Set of each value in order gives, but copies
// no paths.
func Build[K Key[K], V any](values []V, key func(V) K) Map[K, V] {
	nodes := make([]*node[K, V], len(values))
	for i, v := range values {
		k := key(v)
		nodes[i] = &node[K, V]{key: k, value: v, priority: k.Hash(), count: i} // count is the position until recount
	}
	slices.SortFunc(nodes, func(a, b *node[K, V]) int {
		if c := a.key.Compare(b.key); c != 0 {
			return c
		}
		return b.count - a.count // the last value of a key wins
	})
	var spine []*node[K, V] // from the root to the greatest key so far
	for _, n := range slices.CompactFunc(nodes, func(a, b *node[K, V]) bool { return a.key == b.key }) {
		for len(spine) > 0 && above(n, spine[len(spine)-1]) {
			n.left, spine = spine[len(spine)-1], spine[:len(spine)-1]
		}
		if len(spine) > 0 {
			spine[len(spine)-1].right = n
		}
		spine = append(spine, n)
	}
	if len(spine) == 0 {
		return Map[K, V]{}
	}
	recount(spine[0])
	return Map[K, V]{spine[0]}
}

// recount sets the sizes in a tree that is not shared yet.
func recount[K Key[K], V any](n *node[K, V]) int {
	if n == nil {
		return 0
	}
	n.count = 1 + recount(n.left) + recount(n.right)
	return n.count
}
