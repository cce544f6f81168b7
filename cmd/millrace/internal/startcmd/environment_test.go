package startcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// invocation is a command line in a directory that stands for a container's root.
type invocation struct {
	args, variables, mounts string
	files                   map[string]string
	// loops are links to themselves: nothing behind them can be inspected, even by root.
	loops string
	// want and wantNot are parts of the report, or of the error.
	want, wantNot []string
}

// outcome returns the lines of --print-config as NAME=VALUE <SOURCE>, or the error. ROOT stands for the root directory.
func (v invocation) outcome(t *testing.T) (text string, one setup) {
	t.Helper()
	o := options{root: t.TempDir()}
	files := map[string]string{"proc/self/mountinfo": "1 0 0:1 / / rw - overlay overlay rw\n"}
	for point := range strings.FieldsSeq(v.mounts) {
		files["proc/self/mountinfo"] += "2 1 8:1 / " + point + " rw - ext4 /dev/sda rw\n"
	}
	for _, all := range []map[string]string{files, v.files} {
		for name, content := range all {
			name = filepath.Join(o.root, name)
			if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name := range strings.FieldsSeq(v.loops) {
		name = filepath.Join(o.root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.Symlink(name, name)); err != nil {
			t.Fatal(err)
		}
	}
	words := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, "ROOT/", o.root+"/")) }
	flags := pflag.NewFlagSet("start", pflag.ContinueOnError)
	o.addFlags(flags)
	if err := flags.Parse(words(v.args)); err != nil {
		t.Fatal(err)
	}
	if err := o.read(flags, words(v.variables)); err != nil {
		return "error: " + err.Error(), one
	}
	setups, err := o.setups()
	if err != nil {
		return "error: " + strings.ReplaceAll(err.Error(), o.root, ""), one
	}
	r := setups[0].report(flags)
	for _, s := range r.Settings {
		text += fmt.Sprintf("%s=%s <%s>\n", s.Name, s.Value, s.Source)
	}
	for _, u := range r.Unused {
		text += fmt.Sprintf("unused %s: %s\n", u.Setting, u.Reason)
	}
	if err := setups[0].refusal(); err != nil {
		text += fmt.Sprintf("refused: %v\n", err)
	}
	return strings.ReplaceAll(text+strings.Join(r.Notices, "\n"), o.root, ""), setups[0]
}

func checkInvocations(t *testing.T, cases map[string]invocation) {
	for name, v := range cases {
		t.Run(name, func(t *testing.T) {
			got, _ := v.outcome(t)
			for _, part := range v.want {
				if !strings.Contains(got, part) {
					t.Errorf("got:\n%s\nwant %q in it", got, part)
				}
			}
			for _, part := range v.wantNot {
				if strings.Contains(got, part) {
					t.Errorf("got:\n%s\nwant no %q in it", got, part)
				}
			}
		})
	}
}

func TestEnvironment(t *testing.T) {
	checkInvocations(t, map[string]invocation{
		"flags and configs": {
			args: "--rack given", variables: "PATH=/bin MILLRACE_BROKERS=a:1 MILLRACE_LISTEN=b:2 MILLRACE_RACK=other MILLRACE_LOG_RETENTION_MS=5 MILLRACE_WHAT=1",
			want: []string{"--listen=b:2 <MILLRACE_LISTEN>", "--rack=given <command line>", "log.retention.ms=5 <MILLRACE_LOG_RETENTION_MS>",
				"unused MILLRACE_RACK: overridden by --rack", "unused MILLRACE_WHAT"},
			wantNot: []string{"BROKERS", "PATH"},
		},
		"typo":            {variables: "MILLRACE_LOG_RETENTION_MSS=5", want: []string{"error: MILLRACE_LOG_RETENTION_MSS", "did you mean log.retention.ms?"}},
		"typo of Kafka's": {args: "--kafka-env", variables: "KAFKA_ADVERTISED_LISTENER=A://b:1", want: []string{"error: KAFKA_ADVERTISED_LISTENER", "advertised.listeners?"}},
		"misnamed, without effect": {
			args:      "--container --override segment.ms=1h --override log.roll.hours=1 --cluster-id AAAAAAAAAAAAAAAAAAAAAQ",
			files:     map[string]string{"mnt/shared/config/server.properties": "retention.ms=5\ncluster.id=AAAAAAAAAAAAAAAAAAAAAQ"},
			variables: "KAFKA_CLEANUP_POLICY=delete KAFKA_LOG_RETENTION_MS=5 MILLRACE_MAX_MESSAGE_BYTES=9999 KAFKA_MESSAGE_MAX_BYTES=9999",
			want: []string{"unused KAFKA_CLEANUP_POLICY", "unused MILLRACE_MAX_MESSAGE_BYTES", "unused retention.ms (", "unused cluster.id (",
				"unused segment.ms (--override)"},
			wantNot: []string{"error:"},
		},
		"misnamed, and overridden": {
			args: "--kafka-env --override log.retention.ms=6", variables: "KAFKA_RETENTION_MS=5 KAFKA_LOG_RETENTION_MS=5",
			want: []string{"error: KAFKA_RETENTION_MS", "did you mean log.retention.ms?"},
		},
		"invalid value": {args: "--kafka-env", variables: "KAFKA_NUM_PARTITIONS=many", want: []string{"error: KAFKA_NUM_PARTITIONS"}},
		"command":       {args: "--kafka-env", variables: "KAFKA_NODE_ID_COMMAND=hostname", want: []string{"error:", "give the value in KAFKA_NODE_ID"}},
		"short secret":  {variables: "MILLRACE_PEER_SECRET=", want: []string{"error: MILLRACE_PEER_SECRET is shorter"}},
		"not requested": {
			variables: "KAFKA_NUM_PARTITIONS=3 KAFKA_HOME=/opt KAFKA_NODE_ID_COMMAND=x KAFKA_CREATE_TOPICS=a",
			want:      []string{"unused KAFKA_NUM_PARTITIONS: KAFKA_ variables count only with --kafka-env"}, wantNot: []string{"num.partitions", "HOME", "create-topics"},
		},
		"precedence": {
			args:  "--container --override num.partitions=5",
			files: map[string]string{"mnt/shared/config/server.properties": "num.partitions=1\nbroker.rack=1\nlog.retention.ms=1\nlog.roll.ms=1\nlog.retention.bytes=1"},
			variables: "KAFKA_NUM_PARTITIONS=2 KAFKA_BROKER_RACK=2 KAFKA_LOG_RETENTION_MS=2 KAFKA_LOG_ROLL_MS=2 KAFKA_CFG_NUM_PARTITIONS=3 KAFKA_CFG_BROKER_RACK=3 " +
				"KAFKA_CFG_LOG_RETENTION_MS=3 MILLRACE_NUM_PARTITIONS=4 MILLRACE_BROKER_RACK=4",
			want: []string{"num.partitions=5 <--override>", "broker.rack=4 <MILLRACE_BROKER_RACK>", "log.retention.ms=3 <KAFKA_CFG_LOG_RETENTION_MS>",
				"log.roll.ms=2 <KAFKA_LOG_ROLL_MS>", "log.retention.bytes=1 </mnt/shared/config/server.properties>",
				"unused broker.rack (KAFKA_BROKER_RACK): overridden by KAFKA_CFG_BROKER_RACK"},
		},
		"service variables": {
			args: "--container",
			variables: "KAFKA_PORT=tcp://10.0.0.1:9092 KAFKA_SERVICE_HOST=10.0.0.1 KAFKA_PORT_9092_TCP_PORT=9092 KAFKA_ZOOKEEPER_SERVICE_PORT_CLIENT=2181 " +
				"KAFKA_ZOOKEEPER_PORT=tcp://10.0.0.2:2181 MILLRACE_KAFKA_SERVICE_HOST=10.0.0.1 MILLRACE_PORT=tcp://10.0.0.1:9092",
			want: []string{"--listen=0.0.0.0:9092"}, wantNot: []string{"KAFKA_", "MILLRACE_"},
		},
		"the command line of the image of 0.2.0": {
			args: "--data ROOT/data --listen 0.0.0.0:9092", variables: "MILLRACE_LOG_DIRS=/volume MILLRACE_LISTENERS=PLAINTEXT://:19092 MILLRACE_ADVERTISED_LISTENERS=PLAINTEXT://a:19092",
			want: []string{"unused log.dirs (MILLRACE_LOG_DIRS): overridden by --data", "unused listeners (MILLRACE_LISTENERS): overridden by --listen", "listens on 0.0.0.0:9092 only"},
		},
		"names of listeners and mechanisms": {
			variables: "MILLRACE_LISTENERS=SASL://:1,SASL_HOST://:2 MILLRACE_LISTENER_SECURITY_PROTOCOL_MAP=SASL:PLAINTEXT,SASL_HOST:SASL_PLAINTEXT " +
				"MILLRACE_LISTENER_NAME_SASL__HOST_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256 MILLRACE_LISTENER_NAME_SASL_MAX_CONNECTIONS=7 " +
				"MILLRACE_LISTENER_NAME_SASL_HOST_SCRAM___SHA___256_CONNECTIONS_MAX_REAUTH_MS=9",
			want: []string{"listener.name.sasl_host.sasl.enabled.mechanisms=SCRAM-SHA-256", "listener.name.sasl.max.connections=7",
				"listener.name.sasl_host.scram-sha-256.connections.max.reauth.ms=9"},
		},
		"nothing is dropped silently": {
			args: "--container", variables: "KAFKA_NODE_ID=1 KAFKA_HEAP_OPTS=-Xmx1g KAFKA_CLIENT_PASSWORDS=hush KAFKA_NUM_IO_THREADS=8 KAFKA_ANYTHING=hush CLUSTER_ID=short",
			files:   map[string]string{"docker-entrypoint-initdb.d/topics.sh": "", "mnt/shared/config/server.properties": "", "bitnami/kafka/config/server.properties": ""},
			want:    []string{"unused KAFKA_HEAP_OPTS", "unused KAFKA_CLIENT_PASSWORDS", "unused num.io.threads", "unused KAFKA_ANYTHING", "unused CLUSTER_ID", "unused /docker-entry", "unused /bitnami"},
			wantNot: []string{"hush"},
		},
		"topics":         {args: "--kafka-env", variables: "KAFKA_CREATE_TOPICS=a:1;b KAFKA_CREATE_TOPICS_SEPARATOR=;", want: []string{"--create-topics=a:1,b <KAFKA_CREATE_TOPICS>"}},
		"invalid topics": {args: "--kafka-env", variables: "KAFKA_CREATE_TOPICS=a:0", want: []string{`error: KAFKA_CREATE_TOPICS: "a:0" is not`}},
	})
}

func TestMisspelledSettingsStopTheStart(t *testing.T) {
	cases := map[string]invocation{
		"file":     {args: "--config ROOT/f", files: map[string]string{"f": "log.retention.days=30"}, want: []string{"error:"}},
		"override": {args: "--override remote.log.retention.ms=-1", want: []string{"error:", "log.retention.ms"}},
		"variables of scripts": {
			args: "--data ROOT/d", wantNot: []string{"error:"},
			variables: "MILLRACE_DATA_DIR=d MILLRACE_FLAGS=x MILLRACE_BINARY=x MILLRACE_FAULT_URL=x MILLRACE_STATE_DIR=x " +
				"MILLRACE_TEST=1 MILLRACE_VERSION=1 MILLRACE_HOME=x MILLRACE_HOST=x MILLRACE_PORT=1 MILLRACE_SERVICE_PORT=1",
		},
		"both a topic and a broker config": {variables: "MILLRACE_MIN_INSYNC_REPLICAS=1", want: []string{"replicas=1"}},
		"Bitnami's prefix": {
			args: "--container", variables: "KAFKA_CFG_NODE_ID=1 KAFKA_CFG_CLUSTER_ID=bmV3LWNsdXN0ZXItaWQtMQ",
			want: []string{"ID of a new cluster"},
		},
	}
	for variable, meant := range map[string]string{
		"MILLRACE_RETENTION_MS": "log.retention.ms", "MILLRACE_LOG_RETENTION_DAYS": "log.retention.ms",
		"MILLRACE_CLUSTERID": "MILLRACE_CLUSTER_ID", "MILLRACE_CLUSTR_ID": "MILLRACE_CLUSTER_ID",
		"MILLRACE_NODEID": "MILLRACE_NODE_ID", "MILLRACE_JION": "MILLRACE_JOIN", "MILLRACE_PEER": "MILLRACE_PEERS",
		"MILLRACE_DATADIR": "MILLRACE_DATA?", "MILLRACE_PEERSECRET": "MILLRACE_PEER_SECRET",
		"KAFKA_RETENTION_MS": "log.retention.ms", "KAFKA_CFG_LOG_RETENTION_DAYS": "log.retention.ms",
		"KAFKA_CLUSTERID": "MILLRACE_CLUSTER_ID",
	} {
		cases[variable] = invocation{args: "--kafka-env", variables: variable + "=1", want: []string{"error: " + variable, meant}}
	}
	checkInvocations(t, cases)
}
