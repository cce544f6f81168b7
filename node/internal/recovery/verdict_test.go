package recovery

import (
	"slices"
	"strings"
	"testing"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
)

// shardOfLetters returns a shard without a leader. It has one member for each letter, on brokers 1, 2, ...:
//
//	u  up        h  up, with holes    s  up, but does not respond
//	d  down      l  declared lost     a  down, and assumed to be lost
func shardOfLetters(members string, holder uint64, fence *catalog.Fence) (*catalog.Image, *catalog.Shard, Evidence) {
	format := catalog.Format{ClusterID: "test", Level: level.Newest}
	image, _ := catalog.Apply(catalog.Empty(), 1, format)
	listed := &catalog.Shard{ID: 1, Partitions: 1, Grant: catalog.Grant{Holder: holder}, Fence: fence}
	var e Evidence
	for i, letter := range members {
		m := catalog.Member{Node: int32(i + 1), Directory: catalog.ID{byte(i + 1)}, Replica: uint64(i + 1)}
		listed.Members = append(listed.Members, m)
		b := &catalog.Broker{Node: m.Node, Directory: m.Directory, Fenced: strings.ContainsRune("dla", letter)}
		image.Brokers = image.Brokers.Set(ordered.Int(m.Node), b)
		survivor := Survivor{Node: m.Node, Replica: m.Replica}
		if fence != nil {
			survivor.Fence = fence.Number
		}
		switch letter {
		case 'l':
			image.Gone = image.Gone.Set(m.Directory, m.Node)
		case 'a':
			e.Lost = append(e.Lost, m.Node)
		case 'h':
			survivor.Gaps = []Gap{{Offsets: 1}}
			fallthrough
		case 'u':
			e.Survivors = append(e.Survivors, survivor)
		}
	}
	return image, listed, e
}

func judgeLetters(members string, holder uint64, fence *catalog.Fence) (Verdict, RescueStep) {
	image, listed, e := shardOfLetters(members, holder, fence)
	return Judge(image, listed, e), NextRescueStep(image, listed)
}

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		members  string
		holder   uint64
		want     State
		waitsFor []int32
	}{
		{"d", 0, Waiting, []int32{1}}, {"l", 0, Lost, nil}, {"a", 0, Lost, nil},
		{"ud", 0, Resuming, nil}, {"ua", 1, Resuming, nil},
		{"ud", 2, Waiting, []int32{2}}, {"ua", 2, NeedsAcceptance, nil}, {"ha", 0, NeedsAcceptance, nil},
		{"uua", 0, Resuming, nil}, {"uha", 0, Resuming, nil}, {"hha", 0, Unproven, nil}, {"usa", 0, Unproven, nil},
		{"udl", 0, Waiting, []int32{2}}, {"sll", 0, Waiting, []int32{1}}, {"ull", 0, NeedsAcceptance, nil},
		{"uudd", 0, Resuming, nil},
	} {
		v, _ := judgeLetters(c.members, c.holder, nil)
		if v.State != c.want || !slices.Equal(v.WaitsFor(), c.waitsFor) {
			t.Errorf("%s with holder %d: got %+v, want state %d and a wait for %v",
				c.members, c.holder, v, c.want, c.waitsFor)
		}
	}
}

func TestOnlyGaps(t *testing.T) {
	for _, c := range []struct {
		members string
		holder  uint64
		want    bool
	}{
		{"ha", 0, true}, {"ha", 1, true}, {"hhll", 0, true},
		{"ha", 2, false}, {"ha", catalog.UnknownHolder, false}, {"hll", 0, false}, {"ua", 1, false},
	} {
		if v, _ := judgeLetters(c.members, c.holder, nil); v.OnlyGaps != c.want {
			t.Errorf("%s with holder %d: got %+v, want OnlyGaps to be %t", c.members, c.holder, v, c.want)
		}
	}
}

// TestVerdictsAgree enumerates all shards of up to five members.
func TestVerdictsAgree(t *testing.T) {
	for queue := strings.Split("uhsdl", ""); len(queue[0]) <= 5; queue = queue[1:] {
		members := queue[0]
		checkAgreement(t, members, 0)
		if len(members) == 2 {
			checkAgreement(t, members, 1)
			checkAgreement(t, members, catalog.UnknownHolder)
		}
		for _, letter := range "uhsdl" {
			queue = append(queue, members+string(letter))
		}
	}
}

// checkAgreement compares a shard's verdict with that of the dry run, and with what the rescuer does.
func checkAgreement(t *testing.T, members string, holder uint64) {
	v, step := judgeLetters(members, holder, nil)
	if !v.Stranded {
		return
	}
	expect := func(what string, got, want any) {
		if got != want {
			t.Errorf("%s with holder %d: %s: got %v, want %v", members, holder, what, got, want)
		}
	}
	dry, _ := judgeLetters(strings.ReplaceAll(members, "l", "a"), holder, nil)
	expect("the state in the dry run", dry.State, v.State)
	expect("lost", v.State == Lost, strings.Trim(members, "l") == "")
	isLost := func(node int32) bool { return members[node-1] == 'l' }
	expect("waits for a lost broker", slices.ContainsFunc(v.WaitsFor(), isLost), false)

	fenced, _ := judgeLetters(members, holder, &catalog.Fence{Number: 7})
	expect("rescued without an operator", step == RescueFence && fenced.Selection.Clean, v.State == Resuming)
	if v.State == NeedsAcceptance {
		accepted, _ := judgeLetters(members, holder, &catalog.Fence{Number: 7, Allows: catalog.LoseAnywhere})
		expect("the source after the loss is accepted", accepted.Selection.Source.Node, v.Best.Node)
	}
}

func TestLostFenceStrands(t *testing.T) { checkLostFenceStrands(t) }

// checkLostFenceStrands has a majority up, but one of them obeys a fence that the recovered catalog lacks.
func checkLostFenceStrands(t testing.TB) {
	image, listed, e := shardOfLetters("uul", 0, nil)
	image.Generation = 2
	e.Survivors[0].Fence, e.Survivors[0].Lost = 1, true
	if v := Judge(image, listed, e); !v.Stranded {
		t.Errorf("got %+v, want a stranded shard", v)
	}
}
