package catalog

import (
	"strconv"
	"strings"
)

// NodesOf returns the brokers of members.
func NodesOf(members []Member) []int32 {
	nodes := make([]int32, len(members))
	for i, m := range members {
		nodes[i] = m.Node
	}
	return nodes
}

// ListNodes formats node ids as "1, 2, 3".
func ListNodes(nodes []int32) string {
	var words []string
	for _, n := range nodes {
		words = append(words, strconv.Itoa(int(n)))
	}
	return strings.Join(words, ", ")
}

// IsMajority reports whether some members are more than half of a shard. Unlike Suffice, it ignores a grant.
func (s *Shard) IsMajority(members []Member) bool { return len(members) > len(s.Members)/2 }

// DeclaredLost reports whether a data directory was declared lost, so that its broker may rejoin with a new one.
func (i *Image) DeclaredLost(directory ID) bool {
	_, gone := i.Gone.Get(directory)
	return gone
}
