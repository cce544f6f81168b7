package storetest

import (
	"errors"
	"fmt"
	"time"

	"millrace/node/host"
	"millrace/sim"
)

// The operations that hang in a stall, the log messages that tests count, and a time that outlasts a broker's session.
const (
	WritesAndSyncs = sim.DiskWrites | sim.DiskSyncs

	LogRescue          = "shards lost their quorum; recovering their partitions from the remaining replicas"
	LogWithdrawal      = "refusing clients until the disk responds and the cluster metadata is current"
	LogFenceDisk       = "fencing broker: its disk is stalled or its metadata is stale"
	LogFenceSession    = "fencing broker: no heartbeat within the session timeout"
	LogSlowDemotion    = "the disk is much slower than those of the other brokers; giving up leadership"
	LongerThanASession = 12 * time.Second
)

// Logged counts the lines with a message on all nodes.
func (c *Cluster) Logged(message string) (n int) {
	for _, node := range c.Nodes {
		n += node.Said(message)
	}
	return n
}

// NeverLogged returns an error if a node has logged one of the messages.
func (c *Cluster) NeverLogged(messages ...string) (err error) {
	for _, message := range messages {
		if n := c.Logged(message); n > 0 {
			err = errors.Join(err, fmt.Errorf("got %q %d times, want never", message, n))
		}
	}
	return err
}

// WithPairs runs a script under load on shards of two replicas, once the controller is entitled to recover shards.
func WithPairs(seed uint64, nodes int, script func(*FencedWorld, host.Host) error) error {
	return NewFencedWorld(seed, nodes).onPairs(script)
}

func (f *FencedWorld) onPairs(script func(*FencedWorld, host.Host) error) error {
	return f.Drive(func(h host.Host) error {
		if err := f.Begin(h, []int32{1, 2}, []int32{2, 3}, []int32{3, 1}); err != nil {
			return err
		}
		h.Clock.Sleep(LongerThanASession)
		if err := script(f, h); err != nil {
			return err
		}
		return f.End(h)
	})
}
