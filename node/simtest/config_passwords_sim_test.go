package simtest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/sim"
)

// TestPasswordsAreEncrypted sets a key store's password while its broker gets a secret, and new ones, and loses power. The listener must
// always have the last acknowledged password, and the metadata must not hold it in the clear.
func TestPasswordsAreEncrypted(t *testing.T) {
	for seed := range seedsOf(4) {
		if err := runPasswords(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

const storePassword = "listener.name.plaintext.ssl.keystore.password"

// passwordsRun is the store loader of its first broker.
type passwordsRun struct {
	*simBrokers
	loaded string
}

func (x *passwordsRun) Prepare(dynamic map[string]string, _ bool) (commit func(), err error) {
	return func() { x.loaded = dynamic[storePassword] }, nil
}

func runPasswords(seed uint64) error {
	x := &passwordsRun{simBrokers: newSimBrokers(seed, 30*time.Minute, 3, node.Config{})}
	draws := x.world.Draws("passwords")
	return x.drive(5*time.Second, func() error {
		if err := x.awaitBrokers(); err != nil {
			return err
		}
		secret, password := "", "password 0"
		x.restart(secret, "")
		if err := x.set(password); err != nil {
			return err
		}
		for round := 1; round <= 6; round++ {
			old := secret
			secret = fmt.Sprint("secret ", round)
			x.restart(secret, old)
			if draws.Below(2) == 0 { // this races with the encryption of the stored password
				password = fmt.Sprint("password ", round)
				if err := x.set(password); err != nil {
					return err
				}
				if stored := x.stored(); !config.Encrypted(stored) {
					return fmt.Errorf("round %d: the new password is stored as %q, want it encrypted", round, stored)
				}
			}
			x.h.Clock.Sleep(30 * time.Second)
			x.restart(secret, "")
			x.h.Clock.Sleep(10 * time.Second)
			if stored := x.stored(); x.loaded != password || strings.Contains(stored, "password") {
				return fmt.Errorf("round %d: the listener has %q and the metadata %q, want %q only in the listener", round, x.loaded, stored, password)
			}
		}
		return x.checkWrongSecret(secret, password)
	})
}

// checkWrongSecret expects that a start with a wrong secret neither uses nor destroys the password.
func (x *passwordsRun) checkWrongSecret(secret, password string) error {
	for _, c := range [][2]string{{"wrong", ""}, {secret, password}} {
		x.restart(c[0], "")
		x.h.Clock.Sleep(30 * time.Second)
		if x.loaded != c[1] {
			return fmt.Errorf("with the secret %q the listener has %q, want %q", c[0], x.loaded, c[1])
		}
	}
	return nil
}

// restart cuts the first broker's power, and starts it with these secrets.
func (x *passwordsRun) restart(secret, old string) {
	x.brokers[0].Crash(sim.Power)
	x.config.Properties = map[string]string{config.EncoderSecret: secret, config.EncoderOldSecret: old}
	x.config.Listeners = []node.Listener{{Name: "PLAINTEXT", Protocol: config.Plaintext, Listen: x.listens[0], Stores: x}}
	x.boot(0)
}

func (x *passwordsRun) set(password string) error {
	q := &wire.IncrementalAlterConfigsRequest{Resources: []wire.IncrementalAlterConfigsRequestAlterConfigsResource{{
		ResourceType: int8(catalog.ResourceBroker), ResourceName: "1",
		Configs: []wire.IncrementalAlterConfigsRequestAlterableConfig{{Name: storePassword, Value: &password}},
	}}}
	return x.eventually("set the password", func() error {
		response, err := x.c.Do(x.listens[0], q)
		if err != nil {
			return err
		}
		return response.(*wire.IncrementalAlterConfigsResponse).Responses[0].ErrorCode.Err()
	})
}

func (x *passwordsRun) stored() string {
	value, _ := node.Newest(x.started[0]).Configs(catalog.ResourceBroker, "1").Get(storePassword)
	return value
}
