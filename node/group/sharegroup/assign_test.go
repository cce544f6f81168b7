package sharegroup

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"millrace/node/group/kind"
)

// TestAssignIsBalancedAndStable changes the members and partitions of a group at random.
func TestAssignIsBalancedAndStable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := newGroup("g").(*group)
		for range 4 {
			var members []member
			for _, n := range rapid.SliceOfNDistinct(rapid.IntRange(0, 15), 1, 12, rapid.ID).Draw(t, "members") {
				members = append(members, member{id: fmt.Sprint(n), topics: []string{"a", "b"}})
			}
			topics := []kind.Topic{{ID: [16]byte{1}, Name: "a", Partitions: rapid.Int32Range(1, 9).Draw(t, "a")},
				{ID: [16]byte{2}, Name: "b", Partitions: rapid.Int32Range(1, 9).Draw(t, "b")}}
			count := int(topics[0].Partitions + topics[1].Partitions)
			sharing := (len(members) + count - 1) / count
			holders := map[partitionID]int{}
			targets := assign(members, g.targets, topics, g.assignable, false)
			clear(g.targets)
			for i, target := range targets {
				g.targets[members[i].id] = target
				own := map[partitionID]bool{}
				for _, topic := range target {
					for _, p := range topic.Partitions {
						own[partitionID{topic.TopicId, p}] = true
					}
				}
				for p := range own {
					holders[p]++
				}
				if least := sharing * count / len(members); len(own) < least || len(own) > least+1 {
					t.Fatalf("member %d has %d partitions, want %d or one more", i, len(own), least)
				}
			}
			for p, n := range holders {
				if n != sharing || len(holders) != count {
					t.Fatalf("%v has %d members, want %d; %d of %d partitions are assigned", p, n, sharing, len(holders), count)
				}
			}
			for i, again := range assign(members, g.targets, topics, g.assignable, false) {
				if !again.equal(targets[i]) {
					t.Fatalf("without a change member %d went from %v to %v", i, targets[i], again)
				}
			}
		}
	})
}

// TestOrderedMembersOverlap wants no partition to depend on one member, which a slow job could occupy.
func TestOrderedMembersOverlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members := rapid.IntRange(1, 200).Draw(t, "members")
		partitions := rapid.IntRange(1, 1000).Draw(t, "partitions")
		p := pool{members: make([]int, members), partitions: make([]partitionID, partitions)}
		holders := make([]int, partitions)
		for _, share := range p.overlap() {
			for _, at := range share {
				holders[at]++
			}
		}
		want := min(members, overlapMembers)
		if partitions <= overlapPartitions {
			want = members
		}
		for at, got := range holders {
			if got < want || got > members {
				t.Fatalf("partition %d has %d members, want %d to %d", at, got, want, members)
			}
		}
	})
}
