package partition_test

import (
	"testing"

	"millrace/node/host"
	"millrace/partition"
)

// A broker with a memory limit stopped responding when its disk stalled beside a topic with tiny segments.
func TestTinySegmentsCountTowardsTheWriteQueue(t *testing.T) {
	const rolls = 100
	resume := make(chan struct{})
	_, s, _ := onMachine(t, partition.Options{BeforeWrites: func() error {
		<-resume
		return nil
	}})
	l := create(t, s)
	defer l.Close()
	for base := range int64(rolls + 1) {
		add(t, l, base, 10, base > 0)
	}
	got, want := s.Memory().Queued, int64(rolls*2*host.Align)
	close(resume)
	if got != want {
		t.Errorf("got %d queued bytes, want %d: the smallest chunk and a padded block for each segment", got, want)
	}
	if _, err := l.Checkpoint(); err != nil || s.Memory().Queued != 0 {
		t.Errorf("after a checkpoint: got %d queued bytes and %v, want none", s.Memory().Queued, err)
	}
}
