package partition_test

import (
	"fmt"
	"testing"

	"millrace/partition"
)

func TestOnlyAppendsThatAddToFullQueuesWait(t *testing.T) {
	const limit, chunk = 256 << 10, 16 << 10
	resume := make(chan struct{})
	_, s, _ := onMachine(t, partition.Options{
		QueueBytes: limit, SmallestChunk: chunk, LargestChunk: chunk,
		BeforeWrites: func() error {
			<-resume
			return nil
		},
	})
	busy := create(t, s)
	quiet, err := partition.Create(s, "quiet", partition.ID{Topic: topic, Index: 1}, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer quiet.Close()
	defer busy.Close()
	add(t, quiet, 0, 10, false)
	large, small := partition.PlannedAppend{Bytes: chunk}, partition.PlannedAppend{Bytes: 10}
	rolling, urgent := partition.PlannedAppend{Bytes: 10, Rolls: true}, partition.PlannedAppend{Bytes: chunk, Urgent: true}
	for _, c := range []struct {
		queued int64
		want   string
	}{
		{limit / 2, "busy false, quiet false, within its chunk false, rolling false, urgent false"},
		{limit, "busy true, quiet false, within its chunk false, rolling false, urgent false"},
		{2 * limit, "busy true, quiet true, within its chunk false, rolling true, urgent false"},
		{4 * limit, "busy true, quiet true, within its chunk false, rolling true, urgent true"},
	} {
		for s.Memory().Queued <= c.queued {
			add(t, busy, busy.End(), chunk, false)
		}
		got := fmt.Sprintf("busy %t, quiet %t, within its chunk %t, rolling %t, urgent %t",
			busy.QueueWait(large) != nil, quiet.QueueWait(large) != nil, quiet.QueueWait(small) != nil,
			quiet.QueueWait(rolling) != nil, busy.QueueWait(urgent) != nil)
		if got != c.want {
			t.Errorf("above %d queued bytes: got the waits %q, want %q", c.queued, got, c.want)
		}
	}
	wait := quiet.QueueWait(large)
	close(resume)
	wait.Wait()
	if got := s.Memory().Queued; got > 2*limit {
		t.Errorf("the wait ended with %d queued bytes, want at most %d", got, 2*limit)
	}
}
