package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
)

// TestVotesAreTakenAndGiven lets a client choose who decides about metadata.
func TestVotesAreTakenAndGiven(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	b := nodes[0].Broker
	directory := func(node int32) wire.UUID {
		r, _ := partsOf(b).core.Store.Catalog().Broker(node)
		return wire.UUID(r.Directory)
	}
	remove := func(node int32, id wire.UUID) wire.ErrorCode {
		q := wire.NewRemoveRaftVoterRequest()
		q.VoterId, q.VoterDirectoryId = node, id
		return ask[*wire.RemoveRaftVoterResponse](dialRaw(t, b), q, 0).ErrorCode
	}
	add := func(node int32, id wire.UUID) wire.ErrorCode {
		q := wire.NewAddRaftVoterRequest()
		q.VoterId, q.VoterDirectoryId, q.TimeoutMs = node, id, 10_000
		return ask[*wire.AddRaftVoterResponse](dialRaw(t, b), q, 1).ErrorCode
	}
	for _, c := range []struct {
		what      string
		got, want wire.ErrorCode
	}{
		{"a second vote", add(2, directory(2)), wire.ErrDuplicateVoter},
		{"another directory", remove(2, directory(3)), wire.ErrVoterNotFound},
		{"one of three", remove(2, directory(2)), wire.ErrNone},
		{"one that has none", remove(2, directory(2)), wire.ErrVoterNotFound},
	} {
		if c.got != c.want {
			t.Errorf("%s: %v, want %v", c.what, c.got, c.want)
		}
	}
	voters := func(want int) func() string {
		return func() string {
			for _, n := range nodes {
				votes, learns := 0, 0
				q, code := partsOf(n.Broker).core.Store.Quorum(partsOf(n.Broker).core.Host.Clock.Now().Add(time.Second))
				for _, v := range q.Voters {
					if v.Learner {
						learns++
					} else {
						votes++
					}
				}
				if code != wire.ErrNone || votes != want || learns != 3-want {
					return fmt.Sprintf("broker %d sees %d voters and %d learners: %v", n.NodeID(), votes, learns, code)
				}
			}
			return ""
		}
	}
	eventually(t, 10*time.Second, voters(2))
	if code := add(2, directory(2)); code != wire.ErrNone {
		t.Errorf("its vote again: %v", code)
	}
	eventually(t, 10*time.Second, voters(3))
}

// TestNeededVotesAreKept has brokers 1 and 2 decide about metadata. Broker 2 is missed for a moment, and its disk is not given up then:
// nobody could ever decide again.
func TestNeededVotesAreKept(t *testing.T) {
	if err := giveNeededVote(t); err != nil {
		t.Error(err)
	}
}

func giveNeededVote(t *testing.T) error {
	t.Helper()
	nodes := startCluster(t, 3, nil)
	b := nodes[0].Broker
	third, _ := partsOf(b).core.Store.Catalog().Broker(3)
	rest := wire.NewRemoveRaftVoterRequest()
	rest.VoterId, rest.VoterDirectoryId = 3, wire.UUID(third.Directory)
	if a := ask[*wire.RemoveRaftVoterResponse](dialRaw(t, b), rest, 0); a.ErrorCode != wire.ErrNone {
		t.Fatal(a.ErrorCode)
	}
	said := ""
	eventually(t, 30*time.Second, func() string {
		second, _ := partsOf(b).core.Store.Catalog().Broker(2)
		fence := catalog.FenceBroker{Node: 2, Epoch: second.Epoch, Fenced: true}
		if r := partsOf(b).core.Store.Change(fence, partsOf(b).core.Host.Clock.Now().Add(5*time.Second)); r.Error != wire.ErrNone {
			return r.Message
		}
		q := wire.NewUnregisterBrokerRequest()
		q.BrokerId, q.MillraceGone = 2, adminapi.GoneForReplace
		a := ask[*wire.UnregisterBrokerResponse](dialRaw(t, b), q, 0)
		if said = fmt.Sprintf("%v: %s", a.ErrorCode, *a.ErrorMessage); strings.Contains(said, "is alive") { // it was heard again
			return said
		}
		return ""
	})
	if !strings.Contains(said, "broker 2 is not given up yet: without broker 2 there would be 1 of 2 controller quorum voters available, and 2 are needed") {
		// A broker that was given up fails when it learns of it, which may be before or after this.
		nodes[1].end(func(b *Broker) error {
			t.Logf("broker 2 stopped with: %v", b.Close())
			return nil
		})
		return fmt.Errorf("answered %q", said)
	}
	if gone := partsOf(b).core.Store.Catalog().Gone.Len(); gone != 0 {
		return fmt.Errorf("%d disks are given up", gone)
	}
	return nil
}
