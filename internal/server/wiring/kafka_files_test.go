package wiring_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
	"millrace/net/ports"
	"millrace/node"
	"millrace/node/config"
)

// singleNodeFile has the settings of Kafka's config/server.properties that concern the topology.
const singleNodeFile = `process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
`

// startFromFile starts a broker with the single node's file and further lines.
func startFromFile(t *testing.T, dir, lines string, log *slog.Logger) (*millrace.Broker, error) {
	properties, err := config.ParseProperties([]byte(singleNodeFile + lines))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	b, err := millrace.Start(ctx, millrace.Options{Dir: dir, Properties: properties, Log: log})
	if err == nil {
		t.Cleanup(func() { b.Close() })
	}
	return b, err
}

func TestSingleNodeFilesStart(t *testing.T) {
	for _, lines := range []string{
		"",
		"advertised.listeners=PLAINTEXT://kafka:9092\ncontroller.quorum.bootstrap.servers=kafka:9093",
		"process.roles=\ncontroller.quorum.bootstrap.servers=\nzookeeper.connect=",
		"remote.log.storage.system.enable=FALSE\nlog.dirs=/a\nmetadata.log.dir=/a/\nsecurity.inter.broker.protocol=SSL\ninter.broker.listener.name=",
	} {
		if _, err := startFromFile(t, t.TempDir(), lines, nil); err != nil {
			t.Errorf("%q: got %v, want a start", lines, err)
		}
	}
}

// TestFirstStartRefusals gives each setting to a new broker, which refuses it by name, and to one with data, which warns.
func TestFirstStartRefusals(t *testing.T) {
	used := t.TempDir()
	b, err := startFromFile(t, used, "", nil)
	if err != nil || b.Close() != nil {
		t.Fatal(err)
	}
	for _, lines := range []string{
		"controller.quorum.bootstrap.servers=localhost:9093,localhost:9094,localhost:9095",
		"controller.quorum.bootstrap.servers=other.invalid:9093",
		"controller.quorum.bootstrap.servers=localhost:9094",
		"zookeeper.connect=a.invalid:2181,b.invalid:2181/kafka", "zookeeper.connect=localhost:2181",
		"process.roles=controller", "process.roles=broker", "process.roles=broker,observer", "broker.id=2",
		"create.topic.policy.class.name=a.B", "alter.config.policy.class.name=a.B", "client.quota.callback.class=a.B", "principal.builder.class=a.B",
		"remote.log.storage.system.enable=true", "cordoned.log.dirs=*",
		"group.max.session.timeout.ms=5000", "group.consumer.session.timeout.ms=5000", "group.consumer.assignors=", "connections.max.idle.ms=0",
		"log.cleaner.min.compaction.lag.ms=2\nlog.cleaner.max.compaction.lag.ms=1",
		"metadata.log.dir=/elsewhere",
	} {
		name, _, _ := strings.Cut(lines, "=")
		_, err := startFromFile(t, t.TempDir(), lines, nil)
		if !errors.Is(err, millrace.ErrConfig) || !errors.Is(err, node.ErrFirstStart) || !strings.Contains(err.Error(), name) {
			t.Errorf("%q, new: got %v, want a refusal that names it", lines, err)
		}
		var log bytes.Buffer
		b, err := startFromFile(t, used, lines, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil || b.Close() != nil || !regexp.MustCompile(`problem=".*`+name).Match(log.Bytes()) {
			t.Errorf("%q, with data: got %v and the log %q, want a start with a warning", lines, err, &log)
		}
	}
}

func TestUnusedProviderStopsTheFirstStartOnly(t *testing.T) {
	const lines = "config.providers=vault\nconfig.providers.vault.class=a.Vault\nssl.key.password=${vault:a:b}"
	dir := t.TempDir()
	if _, err := startFromFile(t, dir, lines, nil); !errors.Is(err, millrace.ErrConfig) {
		t.Errorf("new: got %v, want ErrConfig", err)
	}
	for _, lines := range []string{"", lines} {
		if b, err := startFromFile(t, dir, lines, nil); err != nil || b.Close() != nil {
			t.Errorf("%q: got %v, want a start", lines, err)
		}
	}
}

// TestClusterFilesWithVoters follows the advice of the refusal: the files of a Kafka cluster, with the voters added, make one cluster.
func TestClusterFilesWithVoters(t *testing.T) {
	servers := ports.For(t, 3)
	var voters []string
	for i := range 3 {
		voters = append(voters, fmt.Sprint(i+1, "@", servers[i]))
	}
	file := func(i int) string {
		return fmt.Sprintf("node.id=%d\nlisteners=PLAINTEXT://127.0.0.1:0,CONTROLLER://%s\nadvertised.listeners=\n"+
			"controller.quorum.bootstrap.servers=%s\ncontroller.quorum.voters=%s\n", i+1, servers[i], strings.Join(servers, ","), strings.Join(voters, ","))
	}
	for protocol, want := range map[string]string{"SSL": "--peer-certificate", "SASL_PLAINTEXT": "--secret-file"} {
		if _, err := startFromFile(t, t.TempDir(), file(0)+"inter.broker.listener.name="+protocol, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s between brokers: got %v, want an error with %s", protocol, err, want)
		}
	}
	brokers, errs := make([]*millrace.Broker, 3), make([]error, 3)
	var wait sync.WaitGroup
	for i := range brokers {
		dir := t.TempDir()
		wait.Go(func() { brokers[i], errs[i] = startFromFile(t, dir, file(i), nil) })
	}
	wait.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, b := range brokers {
		client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
		if err != nil {
			t.Fatal(err)
		}
		m, err := kadm.NewClient(client).BrokerMetadata(t.Context())
		client.Close()
		if ids = append(ids, m.Cluster); err != nil || m.Cluster != ids[0] {
			t.Errorf("got the cluster ids %q (%v), want one", ids, err)
		}
	}
}
