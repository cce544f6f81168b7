package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// TestAFailedLogEndsAnIdleNode breaks a node's disk after its last append. The WAL then fails to write its end mark,
// for which no request waits. The node must still report the failure.
func TestAFailedLogEndsAnIdleNode(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 5, 1) {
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
	o := storetest.SmallOptions()
	o.CheckpointBytes, o.CheckpointEvery = 1<<40, time.Hour
	s, err := store.Open(h, o)
	if err != nil {
		return err
	}
	topic, err := storetest.MakeTopic(h, s, "events", 1)
	if err != nil {
		return err
	}
	h.Clock.Sleep(time.Second)
	p, err := storetest.Send(s, topic, 0, -1, partitiontest.Producer{}, "the last value")
	if err != nil {
		return err
	}
	p.Get()
	n.SetDiskFaults(sim.DiskFaults{Sync: 1})
	if err, ok := s.Failed().GetUntil(h.Clock.Now().Add(time.Second)); !ok {
		return errors.New("got a running node after a WAL failure, want it to fail")
	} else if !errors.Is(err, host.ErrIO) {
		return fmt.Errorf("got %w, want an I/O error", err)
	}
	if n.Said("WAL failed; the node must stop") != 1 {
		return errors.New("got another failure first, want that of the WAL")
	}
	return nil
}
