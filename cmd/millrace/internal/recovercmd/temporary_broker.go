package recovercmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

// withBroker runs a broker on a data directory for the duration of a call. It accepts only the caller, since it has no ACLs yet.
func withBroker(ctx context.Context, s *cli.Session, dir string, configs map[string]string, do func(context.Context, admin.Client) error) error {
	password := rand.Text()
	properties := map[string]string{
		"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_restore="` + password + `";`,
	}
	maps.Copy(properties, configs)
	b, err := millrace.Start(ctx, millrace.Options{Dir: dir, Properties: properties})
	if err != nil {
		return &cli.Failure{Exit: cli.ExitRefused, Message: err.Error()}
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.SASL(plain.Auth{User: "restore", Pass: password}.AsMechanism()))
	if err == nil {
		err = do(ctx, admin.NewClient(c, s.Timeout))
		c.Close()
	}
	return cmp.Or(err, b.Close())
}
