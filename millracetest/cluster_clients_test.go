package millracetest_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"millrace"
	"millrace/millracetest"
)

func TestFaultsWithTLSAndSASL(t *testing.T) {
	for _, config := range []millracetest.ClusterConfig{{TLS: true}, {SASL: "PLAIN"}, {SASL: "SCRAM-SHA-256"}, {TLS: true, SASL: "SCRAM-SHA-512"}} {
		config.Brokers = 3
		t.Run(fmt.Sprintf("TLS=%t,SASL=%s", config.TLS, config.SASL), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := millracetest.StartCluster(t, config)
				cluster.Topic("orders", 1)
				client := connect(t, cluster, kgo.ConsumeTopics("orders"))
				lost := cluster.Inject(millracetest.Rule{API: "Produce", Action: millracetest.DropResponse, Times: 1})
				write(t, client, "2 apples")
				expect(t, client, "2 apples")
				if lost.Hits() != 1 {
					t.Errorf("the rule hit %d requests, want 1", lost.Hits())
				}
				for _, fault := range []func(int32){cluster.Kill, cluster.Pause, cluster.Isolate} {
					fault(cluster.Leader("orders", 0))
					write(t, client, "1 pear")
					expect(t, client, "1 pear")
					cluster.Recover()
				}
			})
		})
	}
}

func TestSecurityIsEnforced(t *testing.T) {
	cluster := millracetest.StartCluster(t, millracetest.ClusterConfig{Brokers: 1, TLS: true, SASL: "PLAIN"})
	user, password := cluster.Credentials()
	as := func(password string) kgo.Opt { return kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()) }
	trust := kgo.DialTLSConfig(cluster.TLSConfig())
	for name, options := range map[string][]kgo.Opt{
		"correct": {trust, as(password)}, "wrong password": {trust, as("wrong")}, "no SASL": {trust}, "no TLS": {as(password)},
	} {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(cluster.Addrs()...))...)
		if err != nil {
			t.Fatal(err)
		}
		if err := client.Ping(t.Context()); (err == nil) != (name == "correct") {
			t.Errorf("%s: got the error %v, want one unless the settings are correct", name, err)
		}
		client.Close()
	}
	for userInfo, want := range map[string]int{"": http.StatusUnauthorized, user + ":" + password + "@": http.StatusOK} {
		response, err := http.Get(strings.Replace(cluster.RegistryURL(), "//", "//"+userInfo, 1) + "/subjects")
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("the registry as %q: got %s, want %d", userInfo, response.Status, want)
		}
	}
}

func TestShareGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := millracetest.StartCluster(t, millracetest.ClusterConfig{Brokers: 3, TLS: true, SASL: "PLAIN"},
			func(o *millrace.Options) { o.Properties["connections.max.reauth.ms"] = "20000" })
		cluster.Topic("orders", 1)
		client := connect(t, cluster, kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"))
		time.Sleep(15 * time.Second) // a share group starts at the end of the topic
		moved := cluster.MoveGroupCoordinator("workers", 0)
		heartbeats := cluster.Inject(millracetest.Rule{API: "ShareGroupHeartbeat", Broker: moved, Error: "NOT_COORDINATOR", Times: 1})
		time.Sleep(15 * time.Second)
		if heartbeats.Hits() != 1 {
			t.Errorf("the rule hit %d heartbeats to the new coordinator, want 1", heartbeats.Hits())
		}
		cluster.Kill(moved)
		write(t, client, "2 apples")
		expect(t, client, "2 apples")
	})
}
