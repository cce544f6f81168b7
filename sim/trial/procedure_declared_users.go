package trial

import (
	"errors"
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/config"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// deployment is one start of a broker with a version of the declared users, and the version that must be in force then.
type deployment struct {
	what              string
	broker            int
	declared, inForce string
}

// deployments follow a start of all three brokers with the version A.
var deployments = []deployment{
	{"a new set", 0, "B", "B"},
	{"a stale broker", 1, "A", "B"},
	{"the next broker of the deployment", 1, "B", "B"},
	{"another new set", 0, "C", "C"},
	{"a late broker", 2, "B", "C"},
	{"a rollback", 0, "A", "A"},
	{"a broker that the rollback has not reached", 1, "B", "A"},
	{"the next broker of the rollback", 1, "A", "A"},
	{"a repeated deployment", 1, "C", "C"},
}

// usersOf returns a version of the declared users: one whose password changes, and one that no other version has.
func usersOf(version string) []config.DeclaredUser {
	return []config.DeclaredUser{
		{Name: "shop", Password: passwordPrefix + version}, {Name: "only-" + version, Password: passwordPrefix},
	}
}

// revertUsers restarts the brokers of a cluster of its own with changing sets of declared users (O22).
func revertUsers(r *round) {
	t, versions := r.t, []string{"A", "A", "A"}
	s := t.newSite("declared-", len(versions), func(b *broker, c *node.Config) {
		addListener(c, node.Listener{Name: "SASL_PLAINTEXT", Protocol: config.SASLPlaintext, Listen: b.node.Name() + saslPort})
		c.Properties["sasl.enabled.mechanisms"] = config.ScramSHA512
		c.DeclaredUsers = []config.DeclaredUsers{{Source: "USERS", Users: usersOf(versions[b.id-1]), Complete: true}}
	})
	defer s.destroy()
	order := pickSome(r.d, s.own, len(s.own))
	ok := all(order, func(b *broker) bool { return expectUsers(t, b, "the first start", "A") })
	for _, step := range deployments {
		if !ok {
			break
		}
		b := order[step.broker]
		versions[b.id-1] = step.declared
		for range 1 + r.d.Below(2) { // the second restart may interrupt the first
			b.node.Crash(sim.Pick(r.d, sim.Kill, sim.Power))
			b.boot()
			t.host.Clock.Sleep(time.Duration(r.d.Skewed(1, 1000)) * time.Millisecond)
		}
		ok = expectUsers(t, b, step.what, step.inForce)
	}
	if !ok {
		r.err = errors.New("the deployments have failed")
	}
}

// expectUsers checks that a broker accepts exactly the credentials of one version, as soon as it serves clients.
func expectUsers(t *trial, b *broker, after, inForce string) bool {
	return all([]string{"A", "B", "C"}, func(version string) bool {
		return all(usersOf(version), func(u config.DeclaredUser) bool {
			accepted := false
			login := &client.Login{Mechanism: config.ScramSHA512, User: u.Name, Password: u.Password}
			responded := t.eventually(checks.D17, "liveness: authenticating at "+b.node.Name(), func() error {
				c := client.New(t.host, client.Options{Name: "declared", Brokers: []string{b.node.Name() + saslPort}, Login: login})
				defer c.Close()
				err := ping(c)
				accepted = err == nil
				if client.IsCode(err, wire.ErrSaslAuthenticationFailed) {
					return nil
				}
				return err
			})
			err := differs(fmt.Sprintf("%s of the version %s is accepted", u.Name, version), accepted, version == inForce)
			if responded && err != nil {
				t.violate(checks.O22, "declared users: after %s: %w", after, err)
			}
			return responded && err == nil
		})
	})
}
