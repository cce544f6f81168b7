package simtest_test

import (
	"crypto/pbkdf2"
	"crypto/sha512"
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/login"
	"millrace/sim/client"
)

// TestLogins has clients under a clock that jumps.
func TestLogins(t *testing.T) {
	for seed := range uint64(4) {
		if err := runLogins(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// simSession is how long a login holds in these worlds.
const simSession = 20 * time.Second

// simUser has its name for a password, and a credential that is made quickly.
func simUser(name string) (catalog.User, error) {
	c, err := login.NewCredential(catalog.SCRAMSHA512, name, []byte("salt"), 1)
	return catalog.User{Name: name, Credentials: []catalog.Credential{c}}, err
}

// simLogins is a broker whose only listener wants logins.
func simLogins(listen string) (node.Config, error) {
	bob, err := simUser("bob")
	kim, other := simUser("kim")
	return node.Config{
		Users: []catalog.User{bob, kim},
		Listeners: []node.Listener{{Name: "CLIENTS", Protocol: config.SASLPlaintext, Listen: listen, SASL: config.SASL{
			Mechanisms: []string{config.Plain, config.ScramSHA512},
			Sessions:   map[string]time.Duration{config.Plain: simSession, config.ScramSHA512: simSession},
		}}},
	}, errors.Join(err, other)
}

// runLogins has a client that stays for longer than its session, one that wants to become another, and one that does all as it
// should, while the broker's wall clock jumps both ways.
func runLogins(seed uint64) error {
	c, err := simLogins("n1:9092")
	if err != nil {
		return err
	}
	x := newSimBrokers(seed, 30*time.Minute, 1, c)
	mechanism := []string{config.Plain, config.ScramSHA512}[seed%2]
	return x.drive(5*time.Second, func() error {
		newClient := func(name, user, password string, overstays bool) *client.Client {
			return client.New(x.h, client.Options{Name: name, Brokers: x.listens, Timeout: 5 * time.Second, Violated: x.world.Fail,
				Login: &client.Login{Mechanism: mechanism, User: user, Password: password}, Overstays: overstays})
		}
		good, late := newClient("good", "bob", "bob", false), newClient("late", "bob", "bob", true)
		defer good.Close()
		defer late.Close()
		asks := func(c *client.Client) error {
			_, err := c.Do(x.listens[0], wire.NewMetadataRequest())
			return err
		}
		x.c = good
		if err := x.eventually("log in", func() error { return asks(good) }); err != nil {
			return err
		}
		for name, stranger := range map[string]*client.Client{
			"a wrong password": newClient("wrong", "bob", "kim", false), "an unknown name": newClient("eve", "eve", "eve", false),
		} {
			if err := asks(stranger); !client.IsCode(err, wire.ErrSaslAuthenticationFailed) {
				return fmt.Errorf("%s: %v", name, err)
			}
		}
		for round := range 4 {
			if err := asks(late); err != nil {
				return fmt.Errorf("round %d: %w", round, err)
			}
			began := x.h.Clock.Now()
			x.brokers[0].WallOffset = time.Duration(1-2*(round%2)) * time.Hour
			if err := x.session(began, good, late, asks); err != nil {
				return fmt.Errorf("round %d, with the wall clock at %v: %w", round, x.brokers[0].WallOffset, err)
			}
		}
		if err := x.changePassword(good, newClient); err != nil {
			return err
		}
		if err := client.LogIn(good, x.listens[0], client.Login{Mechanism: mechanism, User: "kim", Password: "new"}); !client.IsCode(err, wire.ErrSaslAuthenticationFailed) {
			return fmt.Errorf("bob becomes kim: %v", err)
		}
		return nil
	})
}

// changePassword gives kim another one, after which the old one is wrong.
func (x *simBrokers) changePassword(admin *client.Client, newClient func(name, user, password string, overstays bool) *client.Client) error {
	try := func(password string) error {
		c := newClient("kim", "kim", password, false)
		defer c.Close()
		_, err := c.Do(x.listens[0], wire.NewMetadataRequest())
		return err
	}
	if err := try("kim"); err != nil {
		return fmt.Errorf("before the change: %w", err)
	}
	salted, err := pbkdf2.Key(sha512.New, "new", []byte("salt"), login.LeastIterations, sha512.Size)
	if err != nil {
		return err
	}
	q := wire.NewAlterUserScramCredentialsRequest()
	q.Upsertions = []wire.AlterUserScramCredentialsRequestScramCredentialUpsertion{
		{Name: "kim", Mechanism: int8(catalog.SCRAMSHA512), Iterations: login.LeastIterations, Salt: []byte("salt"), SaltedPassword: salted},
	}
	if _, err := admin.Do(x.listens[0], q); err != nil {
		return err
	}
	if err := try("kim"); !client.IsCode(err, wire.ErrSaslAuthenticationFailed) {
		return fmt.Errorf("the old password after the change: %v", err)
	}
	return try("new")
}

// session lets one pass: who logs in again goes on, who does not is served until its end and not after it.
func (x *simBrokers) session(began host.Instant, good, late *client.Client, asks func(*client.Client) error) error {
	for x.h.Clock.Now() < began.Add(simSession-time.Second) {
		if err := asks(late); err != nil {
			return fmt.Errorf("the session is over after %v: %w", x.h.Clock.Now().Sub(began), err)
		}
		if err := asks(good); err != nil {
			return fmt.Errorf("who logs in again is sent away: %w", err)
		}
		x.h.Clock.Sleep(time.Second)
	}
	x.h.Clock.Sleep(3 * time.Second)
	if err := asks(late); err == nil {
		return errors.New("the session goes on after its end")
	}
	return nil
}
