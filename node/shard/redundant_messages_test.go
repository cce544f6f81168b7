package shard

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

func TestOnlyRepeatedAcknowledgementsAreOmitted(t *testing.T) {
	var last acknowledgement
	incomplete, tick := false, 0
	repeats := func(m *raftpb.Message) bool { return last.repeats(m, incomplete, tick) }
	m := &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), To: new(uint64(1)), Term: new(uint64(2)), Index: new(uint64(3))}
	heartbeat := &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum()}
	for _, c := range []struct {
		after  string
		change func()
	}{
		{"the start", func() {}},
		{"an entry", func() { *m.Index++ }},
		{"an election", func() { *m.Term++ }},
		{"a tick", func() { tick++ }},
		{"a heartbeat", func() { repeats(heartbeat) }},
		{"a hole", func() { incomplete = true }},
		{"a rejection", func() { m.Reject = new(true) }},
	} {
		c.change()
		got := [2]bool{repeats(m), repeats(m)}
		if want := [2]bool{false, !m.GetReject()}; got != want {
			t.Errorf("two equal responses after %s: got omitted %v, want %v", c.after, got, want)
		}
	}
}
