package testcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"millrace/node"
)

// change runs an operation that excludes all others on the same broker.
func (c *Cluster) change(id int32, do func(*member) error) error {
	m, err := c.member(id)
	if err != nil {
		return err
	}
	defer lock(m)()
	return do(m)
}

// Kill ends a broker as kill -9 does: its connections close, and its disk keeps all that was written, synced or not. It does
// nothing to a broker that is down.
func (c *Cluster) Kill(id int32) error {
	return c.change(id, func(m *member) error {
		kill(m)
		return nil
	})
}

// PowerOff kills brokers at one moment, all of them if none is named, and their disks lose what was not synced.
func (c *Cluster) PowerOff(ids ...int32) error {
	for _, id := range ids {
		if _, err := c.member(id); err != nil {
			return err
		}
	}
	members := slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return len(ids) > 0 && !slices.Contains(ids, m.id) })
	defer lock(members...)()
	if c.closed.Load() {
		return ErrClosed
	}
	kill(members...)
	var errs []error
	for _, m := range members {
		if err := m.disk.PowerOff(); err != nil {
			errs = append(errs, fmt.Errorf("discard the unsynced writes of broker %d: %w", m.id, err))
		}
	}
	return errors.Join(errs...)
}

// Stop shuts a broker down gracefully: it transfers its leadership first. A paused broker resumes for that.
func (c *Cluster) Stop(id int32) error {
	return c.change(id, func(m *member) error {
		defer kill(m)
		r, b := m.running(), m.broker()
		if b == nil {
			return nil
		}
		r.process.Resume()
		return b.Stop()
	})
}

// Restart starts a broker with its data and address, after killing it if it runs. It returns when the broker serves clients. If the
// broker cannot reach a quorum it returns at once, and the start completes when there is one.
func (c *Cluster) Restart(id int32) error {
	var r *run
	if err := c.change(id, func(m *member) (err error) {
		kill(m)
		r, err = m.start()
		return err
	}); err != nil {
		return err
	}
	return c.await(context.Background(), fmt.Sprintf("broker %d to start", id), func() (bool, error) {
		b, err := r.result()
		if r.process.Killed() {
			return true, nil
		}
		return b != nil || !slices.Contains(c.quorum(), c.members[id-1]), err
	})
}

// Pause suspends a broker as SIGSTOP does: it does nothing, and its connections stay open.
func (c *Cluster) Pause(id int32) error {
	return c.change(id, func(m *member) error {
		r := m.running()
		if r == nil {
			return fmt.Errorf("broker %d is not running", id)
		}
		r.process.Pause()
		return nil
	})
}

// Resume ends a pause, if there is one.
func (c *Cluster) Resume(id int32) error {
	return c.change(id, func(m *member) error {
		if r := m.running(); r != nil {
			r.process.Resume()
		}
		return nil
	})
}

// Partition lets brokers reach only those on their own side, and replaces an earlier partition. Brokers that are not named form one
// more side. Clients reach all.
func (c *Cluster) Partition(sides ...[]int32) error {
	var side [maxNodes + 1]int
	for i, ids := range sides {
		for _, id := range ids {
			if _, err := c.member(id); err != nil {
				return err
			}
			if side[id] != 0 && side[id] != i+1 {
				return fmt.Errorf("broker %d is on two sides of the partition", id)
			}
			side[id] = i + 1
		}
	}
	c.links.change(func() { c.links.side = side })
	return nil
}

// Isolate cuts a broker off from the other brokers and from clients, until Heal.
func (c *Cluster) Isolate(id int32) error {
	_, err := c.member(id)
	if err == nil {
		c.links.change(func() { c.links.isolated[id] = true })
	}
	return err
}

// Disconnect resets the client connections of a broker. Clients can reconnect at once.
func (c *Cluster) Disconnect(id int32) error {
	if _, err := c.member(id); err != nil {
		return err
	}
	for _, conn := range c.links.of(id) {
		if conn.remote == clients {
			conn.Reset()
		}
	}
	return nil
}

// Heal ends Partition and Isolate.
func (c *Cluster) Heal() { c.links.heal() }

// FillDisk leaves a broker's disk without free space, also across restarts. It returns when the broker has noticed, and so rejects
// records and gives its leadership to brokers that have space.
func (c *Cluster) FillDisk(id int32) error { return c.setFull(context.Background(), id, true) }

// FreeDisk ends FillDisk.
func (c *Cluster) FreeDisk(id int32) error { return c.setFull(context.Background(), id, false) }

func (c *Cluster) setFull(ctx context.Context, id int32, full bool) error {
	m, err := c.member(id)
	if err != nil || m.disk.Full() == full {
		return err
	}
	m.disk.SetFull(full)
	return c.await(ctx, fmt.Sprintf("broker %d to notice its free disk space", id), func() (bool, error) {
		r, b := m.running(), m.broker()
		if r == nil || b == nil || r.process.Paused() || m.disk.Full() != full {
			return true, nil
		}
		r.process.WakeTimers() // it would check only once a second
		return slices.ContainsFunc(b.Node().Conditions(), func(c node.Condition) bool { return c.Name == "room" && c.Met != full }), r.failure()
	})
}
