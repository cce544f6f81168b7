package core

import "testing"

func TestQueuesFollowTheMachine(t *testing.T) {
	for _, c := range []struct {
		cores                int
		limitGiB, machineGiB int64
		// The wanted sizes are in MiB; 0 is the default.
		segments, peer int64
	}{
		{32, 0, 0, 0, 0},
		{2, 0, 2, 0, 0},
		{2, 0, 64, 0, 4 * 34},
		{32, 0, 4, 0, 128},
		{32, 0, 32, 128, 16 * 34},
		{32, 0, 1024, 256, 16 * 34},
		{32, 2, 1024, 0, 0},
		{32, 32, 1024, 128, 16 * 34},
		{2, 64, 1024, 256, 512},
	} {
		config := Config{Cores: c.cores, Memory: c.limitGiB << 30, MachineMemory: c.machineGiB << 30}
		o := newSettings(config, nil).StoreOptions()
		segments, peer := o.Partitions.QueueBytes>>20, int64(o.PeerQueueBytes>>20)
		if segments != c.segments || peer != c.peer {
			t.Errorf("%+v: got %d MiB for segment writes and %d MiB for a peer", c, segments, peer)
		}
		if c.limitGiB == 0 && o.Memory != 0 {
			t.Errorf("%+v: got a limit of %d bytes for state, want none", c, o.Memory)
		}
	}
}
