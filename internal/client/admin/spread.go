package admin

import (
	"cmp"
	"fmt"
	"slices"
)

// planBroker is a broker that may get replicas.
type planBroker struct {
	id   int32
	rack string
	down bool
}

// spreader assigns replicas to brokers.
type spreader struct {
	// eligible are the brokers that may hold replicas.
	eligible []planBroker
	// replicas and leads are the counts per broker.
	replicas, leads map[int32]int
}

// spread computes an assignment that balances replicas and leaders over brokers, across racks where possible, and keeps
// replicas in place where it can. An empty to means all brokers. A broker that is down gets no new replicas.
func spread(now map[TopicPartition][]int32, brokers []planBroker, to []int32, copies int) (map[TopicPartition][]int32, error) {
	s := spreader{replicas: map[int32]int{}, leads: map[int32]int{}}
	for _, b := range brokers {
		if len(to) == 0 || slices.Contains(to, b.id) {
			s.eligible = append(s.eligible, b)
		}
	}
	then, places := map[TopicPartition][]int32{}, sortedTopicPartitions(now)
	for _, p := range places {
		want := cmp.Or(copies, len(now[p]))
		kept := slices.DeleteFunc(slices.Clone(now[p]), func(b int32) bool { return s.broker(b) == nil })
		then[p] = kept[:min(want, len(kept))]
		for _, b := range then[p] {
			s.replicas[b]++
		}
	}
	for _, p := range places {
		for want := cmp.Or(copies, len(now[p])); len(then[p]) < want; {
			b, ok := s.best(then[p])
			if !ok {
				return nil, &Error{Kind: Rejected, Message: fmt.Sprintf("too few brokers for %s to have %d replicas", p, want),
					Hint: "add brokers to --to, or lower --replication-factor"}
			}
			then[p] = append(then[p], b)
			s.replicas[b]++
		}
	}
	for range 10 { // each round only moves replicas to less loaded brokers
		if !s.level(places, then) {
			break
		}
	}
	for _, p := range places {
		s.leads[then[p][0]]++
	}
	for _, p := range places {
		s.balanceLeader(then[p])
	}
	return then, nil
}

func (s *spreader) broker(id int32) *planBroker {
	i := slices.IndexFunc(s.eligible, func(b planBroker) bool { return b.id == id })
	if i < 0 {
		return nil
	}
	return &s.eligible[i]
}

// racks counts the racks of replicas; brokers without one are racks of their own.
func (s *spreader) racks(replicas []int32) int {
	seen := map[string]bool{}
	for _, id := range replicas {
		if b := s.broker(id); b != nil {
			seen[cmp.Or(b.rack, fmt.Sprint("\x00", id))] = true
		}
	}
	return len(seen)
}

// best picks the broker for one more replica: in a new rack if possible, then by fewest replicas.
func (s *spreader) best(beside []int32) (id int32, ok bool) {
	var most int
	for _, b := range s.eligible {
		if b.down || slices.Contains(beside, b.id) {
			continue
		}
		racks := s.racks(append(slices.Clone(beside), b.id))
		if !ok || racks > most || (racks == most && s.replicas[b.id] < s.replicas[id]) {
			id, most, ok = b.id, racks, true
		}
	}
	return id, ok
}

// level moves replicas from more loaded to less loaded brokers, starting with each partition's last replica.
func (s *spreader) level(places []TopicPartition, then map[TopicPartition][]int32) (changed bool) {
	for _, p := range places {
		for i := len(then[p]) - 1; i >= 0; i-- {
			from := then[p][i]
			best, fewest := from, s.replicas[from]-1 // a difference of one is even
			for _, b := range s.eligible {
				if b.down || slices.Contains(then[p], b.id) || s.replicas[b.id] >= fewest {
					continue
				}
				other := slices.Clone(then[p])
				other[i] = b.id
				if s.racks(other) >= s.racks(then[p]) {
					best, fewest = b.id, s.replicas[b.id]
				}
			}
			if best != from {
				then[p] = slices.Clone(then[p])
				then[p][i] = best
				s.replicas[from]--
				s.replicas[best]++
				changed = true
			}
		}
	}
	return changed
}

// balanceLeader changes the preferred leader if it leads at least two more partitions than another replica.
func (s *spreader) balanceLeader(replicas []int32) {
	best, fewest := 0, s.leads[replicas[0]]-1
	for i, b := range replicas {
		if s.leads[b] < fewest {
			best, fewest = i, s.leads[b]
		}
	}
	if best > 0 {
		s.leads[replicas[0]]--
		s.leads[replicas[best]]++
		replicas[0], replicas[best] = replicas[best], replicas[0]
	}
}
