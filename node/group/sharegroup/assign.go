package sharegroup

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node/group/kind"
)

// assignorName is Kafka's name for its only assignor of share groups.
const assignorName = "simple"

type partitionID struct {
	topic wire.UUID
	index int32
}

// pool is the partitions of all topics that have the same subscribers.
type pool struct {
	members    []int // indexes
	partitions []partitionID
}

// assign returns the target of each member. Within a pool, every partition goes to ⌈members / partitions⌉ members, the members'
// counts differ by at most one, and members keep what they can of their previous targets.
// An ordered group overlaps instead.
func assign(
	members []member, previous map[string]assignment, topics []kind.Topic, assignable func(kind.Topic) []int32,
	ordered bool,
) []assignment {
	had := make([]map[partitionID]bool, len(members))
	for i, m := range members {
		had[i] = map[partitionID]bool{}
		for _, t := range previous[m.id] {
			for _, p := range t.Partitions {
				had[i][partitionID{t.TopicId, p}] = true
			}
		}
	}
	got := make([][]partitionID, len(members))
	for _, p := range pools(members, topics, assignable) {
		var shares [][]int
		if ordered {
			shares = p.overlap()
		} else {
			// Surplus partitions go to the members that have the fewest from earlier pools.
			slices.SortStableFunc(p.members, func(a, b int) int { return cmp.Compare(len(got[a]), len(got[b])) })
			shares = p.spread(had)
		}
		for i, share := range shares {
			for _, at := range share {
				got[p.members[i]] = append(got[p.members[i]], p.partitions[at])
			}
		}
	}
	out := make([]assignment, len(members))
	for i, list := range got {
		slices.SortFunc(list, func(a, b partitionID) int {
			return cmp.Or(bytes.Compare(a.topic[:], b.topic[:]), cmp.Compare(a.index, b.index))
		})
		for _, p := range list {
			if n := len(out[i]); n == 0 || out[i][n-1].TopicId != p.topic {
				out[i] = append(out[i], topicPartitions{TopicId: p.topic})
			}
			last := &out[i][len(out[i])-1]
			last.Partitions = append(last.Partitions, p.index)
		}
	}
	return out
}

// pools groups the assignable partitions by their subscribers.
func pools(members []member, topics []kind.Topic, assignable func(kind.Topic) []int32) []*pool {
	var all []*pool
	bySubscribers := map[string]*pool{}
	for _, t := range topics {
		var subscribers []int
		for i, m := range members {
			if _, ok := slices.BinarySearch(m.topics, t.Name); ok {
				subscribers = append(subscribers, i)
			}
		}
		key := fmt.Sprint(subscribers)
		for _, index := range assignable(t) {
			if bySubscribers[key] == nil {
				bySubscribers[key] = &pool{members: subscribers}
				all = append(all, bySubscribers[key])
			}
			bySubscribers[key].partitions = append(bySubscribers[key].partitions, partitionID{t.ID, index})
		}
	}
	return all
}

// In an ordered group, each member has at least overlapPartitions partitions, and each partition at least
// overlapMembers members, as far as there are so many. Giving everything to everyone would make each fetch of a large
// group visit every partition.
const (
	overlapPartitions = 32
	overlapMembers    = 4
)

// overlap is spread for an ordered group, in which a slow job must not hold up a partition beside idle members.
// The members get runs of partitions that begin at even distances.
func (p *pool) overlap() [][]int {
	members, partitions := len(p.members), len(p.partitions)
	each := min(max(overlapPartitions, (overlapMembers*partitions+members-1)/members), partitions)
	shares := make([][]int, members)
	for i := range shares {
		for j := range each {
			shares[i] = append(shares[i], (i*partitions/members+j)%partitions)
		}
	}
	return shares
}

// spread returns for each member of the pool the indexes of its partitions.
func (p *pool) spread(had []map[partitionID]bool) [][]int {
	sharing := (len(p.members) + len(p.partitions) - 1) / len(p.partitions)
	total := sharing * len(p.partitions)
	quota, surplus := total/len(p.members), total%len(p.members)
	shares, holders := make([][]int, len(p.members)), make([]int, len(p.partitions))
	// give fills a member's share up to a limit. Partitions below first have all their holders.
	first := 0
	give := func(i, limit int, only map[partitionID]bool) {
		for first < len(holders) && holders[first] == sharing {
			first++
		}
		for at := first; at < len(holders) && len(shares[i]) < limit; at++ {
			if holders[at] < sharing && (only == nil || only[p.partitions[at]]) && (sharing == 1 || !slices.Contains(shares[i], at)) {
				shares[i] = append(shares[i], at)
				holders[at]++
			}
		}
	}
	for _, keeping := range []bool{true, false} {
		for _, limit := range []int{quota, quota + 1} {
			for i, m := range p.members {
				var only map[partitionID]bool
				if keeping {
					only = had[m]
				}
				if before := len(shares[i]); limit == quota || (surplus > 0 && before == quota) {
					give(i, limit, only)
					if before == quota && len(shares[i]) > quota {
						surplus--
					}
				}
			}
		}
	}
	return shares
}
