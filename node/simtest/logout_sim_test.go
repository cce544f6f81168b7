package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/sim"
)

// TestLogouts ends sessions of one user on all brokers at once, while one loses power. After a power loss of the cluster, no broker may
// accept a session whose logout was acknowledged, and all must accept the one that was kept.
func TestLogouts(t *testing.T) {
	for seed := range seedsOf(4) {
		if err := runLogouts(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

type logoutsRun struct {
	*simBrokers
	// jobs are run by the broker with that index, in a task of its own.
	jobs [3]func(node.Gateway)
}

func runLogouts(seed uint64) error {
	bob, err := simUser("bob")
	if err != nil {
		return err
	}
	x := &logoutsRun{simBrokers: newSimBrokers(seed, 10*time.Minute, 3, node.Config{Users: []catalog.User{bob}})}
	draws := x.world.Draws("logouts")
	return x.drive(5*time.Second, func() error {
		if err := x.awaitBrokers(); err != nil {
			return err
		}
		x.restart(0, 1, 2)
		var kept string
		x.onAll(func(g node.Gateway) { kept = x.logIn(g) })
		var ended []string
		for range 4 {
			for i := range x.jobs {
				x.jobs[i] = func(g node.Gateway) {
					session := x.logIn(g)
					if l, ok := g.Unseal(session); ok && g.LogOut(l) == nil {
						ended = append(ended, session)
					}
				}
			}
			x.h.Clock.Sleep(time.Duration(draws.Below(200)) * time.Millisecond)
			x.restart(int(draws.Below(3)))
		}
		if len(ended) < 6 {
			return fmt.Errorf("got %d acknowledged logouts, want at least 6 to check", len(ended))
		}
		x.restart(0, 1, 2)
		x.onAll(func(g node.Gateway) {
			for _, session := range append(ended, kept) {
				if _, valid := g.Unseal(session); valid != (session == kept) {
					x.world.Fail(fmt.Errorf("a session is valid: got %t, want %t", valid, session == kept))
				}
			}
		})
		return nil
	})
}

func (x *logoutsRun) logIn(g node.Gateway) (session string) {
	l, err := g.Authenticate("10.0.0.1:1", "bob", "bob")
	if err == nil {
		session, err = g.Seal(l, time.Hour)
	}
	if err != nil {
		x.world.Fail(fmt.Errorf("log in: %w", err))
	}
	return session
}

func (x *logoutsRun) onAll(job func(node.Gateway)) {
	done := 0
	for i := range x.jobs {
		x.jobs[i] = func(g node.Gateway) {
			job(g)
			done++
		}
	}
	for done < len(x.jobs) {
		x.h.Clock.Sleep(time.Second)
	}
}

// restart cuts the power of some brokers, starts them with a task for their jobs, and lets the cluster recover.
func (x *logoutsRun) restart(brokers ...int) {
	for _, i := range brokers {
		x.brokers[i].Crash(sim.Power)
		x.jobs[i] = nil
		x.brokers[i].Boot(func(h host.Host) {
			b, err := node.Start(h, x.configOf(i))
			if err != nil {
				x.world.Fail(fmt.Errorf("start: %w", err))
				return
			}
			for {
				if job := x.jobs[i]; job != nil {
					x.jobs[i] = nil
					job(b.Gateway())
				}
				h.Clock.Sleep(20 * time.Millisecond)
			}
		})
	}
	x.h.Clock.Sleep(20 * time.Second)
}
