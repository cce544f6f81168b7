package trial

import (
	"cmp"
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/level"
	"millrace/node"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// site is one of several clusters of a run. Its clients do not report to the oracle.
type site struct {
	t    *trial
	name string
	// own holds the brokers of an additional cluster. It is nil for the main cluster, which uses trial.brokers.
	own []*broker
}

// newSite starts an additional cluster with the plan's broker options.
func (t *trial) newSite(name string, nodes int, configure func(*broker, *node.Config)) *site {
	return t.newSiteOn(func(*sim.Node) {}, name, nodes, configure)
}

// newSiteOn is newSite on machines that equip has prepared.
func (t *trial) newSiteOn(equip func(*sim.Node), name string, nodes int, configure func(*broker, *node.Config)) *site {
	s := &site{t: t, name: name}
	t.diagnostics.sites = append(t.diagnostics.sites, s)
	for i := range nodes {
		b := &broker{trial: t, id: i + 1, node: t.addMachine(fmt.Sprint(name, i+1))}
		equip(b.node)
		b.siteConfig = func() node.Config {
			options := t.plan.Broker
			options.SessionTimeout, options.PreferredInterval, options.FillRate = 3*time.Second, 5*time.Second, -1
			c := options.config(b.id, nodes)
			for j := range c.Peers {
				c.Peers[j].Addr = fmt.Sprint(name, j+1, ":9093")
			}
			c.Listen = b.node.Name() + ":9092"
			c.Level = level.Newest
			c.Properties["default.replication.factor"] = fmt.Sprint(nodes)
			configure(b, &c)
			if w := workloadOf[*icebergTables](t); w != nil {
				w.configure(b, &c)
			}
			return c
		}
		s.own = append(s.own, b)
		b.boot()
	}
	return s
}

func (s *site) brokers() []*broker {
	if s.own == nil {
		return s.t.liveBrokers()
	}
	return s.own
}

func (s *site) addresses() (all []string) {
	for _, b := range s.brokers() {
		all = append(all, b.node.Name()+":9092")
	}
	return all
}

func (s *site) client(name string) *client.Client {
	t := s.t
	return client.New(t.host, client.Options{
		Name:    s.name + "-" + name,
		Brokers: s.addresses(),
		Timeout: 5 * time.Second,
		Coders:  t.coders,
		Epochs:  true,
		Corrupt: func(error) bool {
			return t.exempt(checks.ExemptCorruptFetch, t.corruptsSegments() && !t.healed)
		},
		Violated: func(err error) { t.violate(clientCheck(err), "%s-%s: %w", s.name, name, err) },

		Responded: t.keepResponse,
	})
}

// crashAndRestart crashes one broker or all of them, and starts them again.
func (s *site) crashAndRestart(d *sim.Draws) {
	victims, clock := s.brokers(), s.t.host.Clock
	if d.Chance(0.8) {
		victims = []*broker{sim.Pick(d, victims...)}
	}
	for _, b := range victims {
		b.node.Crash(sim.Pick(d, sim.Power, sim.Power, sim.Kill))
	}
	clock.Sleep(time.Duration(d.Skewed(5, 1500)) * time.Millisecond)
	s.boot()
}

func (s *site) boot() {
	for _, b := range s.brokers() {
		b.boot()
	}
}

// withCrashes runs step while another task crashes and restarts brokers the given number of times. It waits for both.
func (s *site) withCrashes(d *sim.Draws, crashes int, step func() bool) bool {
	done := host.NewFuture[struct{}](s.t.host.Tasks)
	s.t.host.Tasks.Go("crashes of "+s.name, func() {
		for range crashes {
			s.t.host.Clock.Sleep(time.Duration(d.Skewed(5, 1500)) * time.Millisecond)
			s.crashAndRestart(d)
		}
		done.Set(struct{}{})
	})
	ok := step()
	done.Get()
	return ok
}

// stop shuts the brokers down, which must leak nothing.
func (s *site) stop() bool {
	return s.t.eventually(checks.D17, "liveness: the start of "+s.name, func() error {
		if !all(s.brokers(), (*broker).up) {
			return errBrokerDown
		}
		return nil
	}) && all(s.brokers(), (*broker).stop)
}

// eventually repeats an attempt until it succeeds, and fails the run if that takes too long.
func (t *trial) eventually(check *checks.Check, what string, attempt func() error) bool {
	clock := t.host.Clock
	for pause, deadline := 20*time.Millisecond, clock.Now().Add(progressTimeout); ; pause = min(2*pause, time.Second) {
		err := attempt()
		if err == nil {
			return true
		}
		if clock.Now() > deadline {
			t.violate(check, "%s (%v): %w", what, progressTimeout, err)
			return false
		}
		t.endWaitsForLost() // a workload's own crashes can tear a write after the faults have ended
		clock.Sleep(pause)
	}
}

// token returns a unique id for a backup or mirror operation.
func (t *trial) token() string { return fmt.Sprint(t.world.Steps()) }

// operate sends a mirror's request to any broker, and polls until the operation has finished.
func operate(c *client.Client, q *adminapi.MirrorQuery) (*adminapi.MirrorReport, error) {
	defer c.Turn()
	for send := adminTransport(c, c.Any()); ; {
		if r, err := adminapi.InvokeMirror(send, q); err != nil || !r.Running {
			return cmp.Or(r, new(adminapi.MirrorReport)), err
		}
	}
}
