package testcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/node"
)

// patience limits every wait for the cluster, whatever the caller's context.
const patience = time.Minute

// ErrNoQuorum is returned by operations that need a majority of brokers that run and reach each other.
var ErrNoQuorum = errors.New("no majority of the brokers is running and connected")

// await polls until done returns true or an error.
func (c *Cluster) await(ctx context.Context, what string, done func() (bool, error)) error {
	began := time.Now()
	for {
		if c.closed.Load() {
			return ErrClosed
		}
		if ok, err := done(); ok || err != nil {
			return err
		}
		waited := time.Since(began)
		if waited >= patience {
			return fmt.Errorf("waited %v for %s: %w", patience, what, context.DeadlineExceeded)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", what, context.Cause(ctx))
		case <-time.After(min(time.Millisecond+waited/16, 50*time.Millisecond)):
		}
	}
}

// quorum returns the brokers that run, are not paused and reach each other, if they are a majority. Some may still be starting.
func (c *Cluster) quorum() []*member {
	for _, one := range c.members {
		side := slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool {
			up, _ := c.links.up(one.id, m.id)
			r := m.running()
			return !up || r == nil || r.process.Paused()
		})
		if 2*len(side) > len(c.members) {
			return side
		}
	}
	return nil
}

// Recover ends every fault, starts the brokers that are down, and waits until all are ready and every partition has a leader and all
// its replicas in sync. Leadership that was moved may return to the preferred leaders afterwards.
func (c *Cluster) Recover(ctx context.Context) error {
	c.Heal()
	for _, m := range c.members {
		if err := c.change(m.id, (*member).revive); err != nil {
			return err
		}
	}
	for _, m := range c.members {
		if err := c.setFull(ctx, m.id, false); err != nil {
			return err
		}
	}
	var problem string
	err := c.await(ctx, "a healthy cluster", func() (_ bool, err error) {
		problem, err = c.problem()
		return problem == "", err
	})
	if err != nil && problem != "" {
		return fmt.Errorf("%w: %s", err, problem)
	}
	return err
}

func (m *member) revive() error {
	r := m.running()
	if r == nil {
		kill(m)
		m.disk.SetFull(false)
		_, err := m.start()
		return err
	}
	r.process.Resume()
	if b, _ := r.result(); b != nil {
		node.ReleaseLeadership(b.Node())
	}
	return nil
}

// problem returns a reason why the cluster is not healthy yet, or an error if it will not be.
func (c *Cluster) problem() (problem string, err error) {
	var nodes []*node.Broker
	for _, m := range c.members {
		r := m.run.Load()
		if r == nil {
			return "", fmt.Errorf("broker %d was stopped during the recovery", m.id)
		}
		b, err := r.result()
		if err = errors.Join(err, r.failure()); err != nil {
			return "", err
		}
		if b == nil {
			r.process.WakeTimers() // the brokers of a new cluster would ask each other only every 100 ms
			problem = fmt.Sprintf("broker %d is starting", m.id)
			continue
		}
		nodes = append(nodes, b.Node())
	}
	for i := 0; problem == "" && i < len(nodes); i++ {
		if problem = c.problemSeenBy(nodes[i], nodes); problem != "" {
			problem = fmt.Sprintf("on broker %d: %s", nodes[i].NodeID(), problem)
		}
	}
	return problem, nil
}

func (c *Cluster) problemSeenBy(b *node.Broker, all []*node.Broker) string {
	for _, condition := range b.Conditions() {
		if !condition.Met && !condition.Told {
			return condition.Message
		}
	}
	for _, other := range all {
		own, _ := node.Newest(other).Broker(other.NodeID())
		if seen, ok := node.Newest(b).Broker(other.NodeID()); !ok || seen.Epoch != own.Epoch || !node.Serves(b, other.NodeID()) {
			return fmt.Sprintf("broker %d is not available", other.NodeID())
		}
	}
	for _, topic := range node.Newest(b).Topics.All {
		for i := range int32(len(topic.Partitions)) {
			if l, ok := node.LeadershipOf(b, topic.Name, i); ok && (l.Leader < 0 || len(l.InSync) < len(l.Replicas)) {
				return fmt.Sprintf("%s-%d has the leader %d, and of the replicas %v only %v are in sync", topic.Name, i, l.Leader, l.Replicas, l.InSync)
			}
		}
	}
	return ""
}
