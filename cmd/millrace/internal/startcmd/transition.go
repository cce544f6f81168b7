package startcmd

import (
	"fmt"

	"github.com/spf13/pflag"

	"millrace"
)

// noSecret is the value of --previous-secret-file for a cluster that has had no secret. An empty file does not mean that,
// because it may be an accident.
const noSecret = "none"

// transitionFlags accept other brokers' earlier credentials during a rolling restart.
type transitionFlags struct {
	previousSecretFile string
	allowPlaintext     bool
}

func (t *transitionFlags) register(f *pflag.FlagSet) {
	f.StringVar(&t.previousSecretFile, "previous-secret-file", "", "while the secret is rotated, also accept brokers with the secret in this `FILE`; "+noSecret+" accepts brokers without one")
	f.BoolVar(&t.allowPlaintext, "peer-allow-plaintext", false, "while peer certificates are introduced, also accept brokers without TLS")
}

// peerCredentials reads the secrets into a node's options.
func (o options) peerCredentials(c *millrace.Options) (err error) {
	if c.Secret, err = o.secret(c.Properties["millrace.secret.file"]); err != nil {
		return err
	}
	previous := o.transition.previousSecretFile
	c.PeerTransition = millrace.PeerTransition{NoSecret: previous == noSecret, Plaintext: o.transition.allowPlaintext}
	if previous == noSecret {
		return nil
	}
	if c.PeerTransition.PreviousSecret, err = (options{}).secret(previous); err != nil {
		return fmt.Errorf("--previous-secret-file: %w", err)
	}
	return nil
}
