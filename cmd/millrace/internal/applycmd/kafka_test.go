//go:build unix

package applycmd

import (
	"flag"
	"testing"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/kafka"
	"millrace/cmd/millrace/internal/cli"
	"millrace/net/ports"
	"millrace/node/config"
)

var withKafka = flag.Bool("kafka", false, "also run the tests against Apache Kafka (Java 25, Maven)")

func startKafka(t *testing.T) (admin target, sasl string) {
	if !*withKafka {
		t.Skip("-kafka is not set")
	}
	jars, err := kafka.Fetch(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	port, err := ports.Claim(1)
	if err != nil {
		t.Fatal(err)
	}
	k, err := broker.Kafka(jars, t.TempDir(), ports.Address(port),
		"authorizer.class.name="+config.StandardAuthorizer, "super.users=User:ANONYMOUS", "sasl.enabled.mechanisms=SCRAM-SHA-256",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENTS:SASL_PLAINTEXT",
		"listener.name.clients.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;")
	if err != nil {
		t.Fatal(err)
	}
	k.Secure = ports.For(t, 1)[0]
	if err := k.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { k.Kill() })
	if err := k.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	return target{t: t, address: k.Listen, dir: t.TempDir()}, k.Secure
}

func TestKafka(t *testing.T) {
	from, sasl := startKafka(t)
	checkLifecycle(from, `"matches":false`, `"unverified":[{"kind":"user","name":"bob"}]`)
	checkDataLoss(from)
	checkSecretConfigs(from)
	from.apply("all", everything).want(ok)

	exported := from.run("export").want(ok, "PASSWORD_BOB", "Group:eng", "connection_creation_rate", "consumer.session.timeout.ms").out
	to, toSASL := guarded(t)
	path := to.write("export.yaml", exported)
	to.run("apply "+path).want(cli.ExitUsage, "PASSWORD_BOB is empty or not set")
	t.Setenv("PASSWORD_BOB", "moved")
	to.run("apply " + path).want(ok)
	to.run("apply "+path+" --dry-run").want(ok, same)
	to.run("export --json").want(ok, from.run("export --json").want(ok).out)
	to.as(toSASL, "bob", "moved").run("topic list").want(ok, "orders")

	checkLockout(from, sasl)
}
