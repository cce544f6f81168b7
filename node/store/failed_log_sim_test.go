package store

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// TestAFailedLogEndsAnIdleNode breaks the disk of a node after its last write. The write-ahead log marks its end then, for which nobody
// waits. The node must say that it cannot go on before somebody writes again.
func TestAFailedLogEndsAnIdleNode(t *testing.T) {
	for seed := range seedCount(5, 1) {
		if err := runFailedMark(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func runFailedMark(seed uint64) error {
	w := sim.New(seed, sim.Options{Limit: 10 * time.Minute})
	defer w.Close()
	n := w.AddNode("n")
	n.Boot(func(h host.Host) {
		if err := failMark(h, n); err != nil {
			w.Fail(err)
		}
		w.Stop()
	})
	return w.Run()
}

func failMark(h host.Host, n *sim.Node) error {
	o := smallOptions()
	o.CheckpointBytes, o.CheckpointEvery = 1<<40, time.Hour
	s, err := Open(h, o)
	if err != nil {
		return err
	}
	topic, err := makeTopic(h, s, "events", 1)
	if err != nil {
		return err
	}
	h.Clock.Sleep(time.Second)
	p, err := send(s, topic, 0, -1, partitiontest.Producer{}, "the last value")
	if err != nil {
		return err
	}
	p.Get()
	n.SetDiskFaults(sim.DiskFaults{Sync: 1})
	if err, ok := s.Failed().GetUntil(h.Clock.Now().Add(time.Second)); !ok {
		return errors.New("the node goes on without its write-ahead log")
	} else if !errors.Is(err, host.ErrIO) {
		return fmt.Errorf("the node has failed for another reason: %w", err)
	}
	if n.Said("WAL failed; the node must stop") != 1 {
		return errors.New("something else has failed first")
	}
	return nil
}
