package store

import (
	"testing"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
)

// TestVotesAreCounted checks countVotes for three voters and a learner, before and after the disk of broker 3 is
// declared lost.
func TestVotesAreCounted(t *testing.T) {
	image := &catalog.Image{}
	var voters []Voter
	for n := int32(1); n <= 4; n++ {
		v := Voter{Node: n, Directory: catalog.ID{byte(n)}, Learner: n == 4}
		voters = append(voters, v)
		image.Brokers = image.Brokers.Set(ordered.Int(n), &catalog.Broker{Node: n, Directory: v.Directory})
	}
	all := func(int32) bool { return true }
	if b := countVotes(image, voters, 3, all); b.votes != 3 || b.available != 2 || b.transferPending {
		t.Errorf("without broker 3: got %+v, want 2 of 3 available and no transfer", b)
	}
	image.Gone = image.Gone.Set(voters[2].Directory, 3)
	if b := countVotes(image, voters, -1, all); b.available != 2 || !b.transferPending {
		t.Errorf("disk of broker 3 lost: got %+v, want 2 available and a pending transfer", b)
	}
	if b := countVotes(image, voters, -1, func(n int32) bool { return n != 4 }); b.transferPending {
		t.Errorf("learner unreachable: got %+v, want no pending transfer", b)
	}
	want := "1 of 3 controller quorum voters available, and 2 are needed; " +
		"the vote of broker 3, whose disk was declared lost, has not been transferred yet"
	if got := countVotes(image, voters, 2, all).summary(); got != want {
		t.Errorf("without broker 2: got %q, want %q", got, want)
	}
	image.Brokers = image.Brokers.Delete(ordered.Int(3))
	if b := countVotes(image, voters, -1, func(n int32) bool { return n != 4 }); !b.transferPending {
		t.Errorf("broker 3 unregistered: got %+v, want a pending transfer", b)
	}
}
