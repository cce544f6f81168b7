package startcmd

import (
	"maps"
	"slices"
	"testing"

	"millrace/node/config"
)

const oldMeta = `{"cluster.id": "b2xkLWNsdXN0ZXItaWQtMQ", "node.id": 1}`

func TestContainerData(t *testing.T) {
	const container = "--container"
	checkInvocations(t, map[string]invocation{
		"default":               {args: container, mounts: "/data /tmp", want: []string{"--data=/data <--container>", "--http=0.0.0.0:9644"}, wantNot: []string{"not on a volume"}},
		"Confluent's":           {args: container, mounts: "/data /var/lib/kafka/data", want: []string{"--data=/var/lib/kafka/data <the volume at"}},
		"Bitnami's":             {args: container, mounts: "/data /bitnami", want: []string{"--data=/bitnami/kafka/data"}},
		"only a config":         {args: container, mounts: "/data /bitnami/kafka/config", want: []string{"--data=/data"}},
		"no volume":             {args: container, mounts: "/data", variables: "KAFKA_LOG_DIRS=ROOT/data2", want: []string{"--data=/data2 <KAFKA_LOG_DIRS>", "not on a volume"}},
		"Kafka's data":          {args: container, mounts: "/bitnami", files: map[string]string{"bitnami/kafka/data/meta.properties": ""}, want: []string{"error: /bitnami/kafka/data holds Kafka's data"}},
		"0.2.0 with log.dirs":   {args: container, variables: "KAFKA_LOG_DIRS=ROOT/new", files: map[string]string{"data/meta": oldMeta}, want: []string{"--data=/data <existing data>", "selects /new"}},
		"0.2.0 with a variable": {args: container, variables: "MILLRACE_DATA=ROOT/new", files: map[string]string{"data/meta": oldMeta}, want: []string{"--data=/data <existing data>"}},
		"0.2.0 with own command": {
			args: "--kafka-env --config ROOT/file", variables: "KAFKA_LOG_DIRS=ROOT/new MILLRACE_LOG_DIR=ROOT/old", files: map[string]string{"file": "", "old/meta": oldMeta},
			want: []string{"--data=/old <existing data>"},
		},
		"the flag decides": {args: "--container --data ROOT/new", files: map[string]string{"data/meta": oldMeta}, want: []string{"--data=/new <command line>"}},
		"both hold data": {
			args: container, variables: "KAFKA_LOG_DIRS=ROOT/new", files: map[string]string{"data/meta": oldMeta, "new/meta": oldMeta},
			want: []string{"--data=/new", "/data also holds"},
		},
		"a shared volume": {
			args: container, variables: "KAFKA_LOG_DIRS=ROOT/data/2 KAFKA_NODE_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1,2@b:1,3@c:1",
			files: map[string]string{"data/1/meta": oldMeta}, want: []string{"--data=/data/2", "/data/1 holds the data of another node"},
		},
		"0.2.0 keeps its IDs": {
			args: container, variables: "KAFKA_CFG_NODE_ID=0 KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@a:1 CLUSTER_ID=bmV3LWNsdXN0ZXItaWQtMQ", files: map[string]string{"data/meta": oldMeta},
			want: []string{"unused node.id", "unused controller.quorum.voters", "unused CLUSTER_ID"}, wantNot: []string{"node.id=0", "ID of a new cluster"},
		},
	})
}

func TestKafkaImageDefaults(t *testing.T) {
	const (
		container = "--container"
		three     = "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1,2@b:1,3@c:1 "
		sasl      = "KAFKA_LISTENERS=SASL_PLAINTEXT://:9092,CONTROLLER://:1 KAFKA_SASL_ENABLED_MECHANISMS=PLAIN "
		zooKeeper = "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181 "
	)
	checkInvocations(t, map[string]invocation{
		"Apache's listeners":  {args: container, variables: "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://[::1]:29092", want: []string{"\nlisteners=PLAINTEXT://0.0.0.0:29092"}},
		"Bitnami's listeners": {args: container, variables: "KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://a:29092", want: []string{"\nlisteners=PLAINTEXT://:9092"}},
		"our own listeners":   {args: container, variables: "MILLRACE_ADVERTISED_LISTENERS=PLAINTEXT://a:29092 KAFKA_NODE_ID=1", want: []string{"--listen=0.0.0.0:9092"}},
		"host and port": {
			args: container, variables: "KAFKA_ADVERTISED_HOST_NAME=a KAFKA_ADVERTISED_PORT=29092",
			want: []string{"advertised.listeners=PLAINTEXT://a:29092", "\nlisteners=PLAINTEXT://:9092"}, wantNot: []string{"unused"},
		},
		"ZooKeeper, broker 0":      {args: container, variables: zooKeeper + "KAFKA_BROKER_ID=0", want: []string{"refused: zookeeper.connect"}},
		"ZooKeeper, broker 1":      {args: container, variables: zooKeeper + "KAFKA_BROKER_ID=1", want: []string{"refused: zookeeper.connect"}},
		"ZooKeeper, emptied":       {args: container, variables: zooKeeper + "MILLRACE_ZOOKEEPER_CONNECT=", wantNot: []string{"refused", "error:"}},
		"ZooKeeper, voters":        {args: container, variables: zooKeeper + three, wantNot: []string{"refused", "error:"}},
		"ZooKeeper, existing data": {args: container, variables: zooKeeper, files: map[string]string{"data/meta": oldMeta}, wantNot: []string{"refused", "error:"}},
		"open cluster":             {args: container, variables: three, want: []string{"<public default>", "do not authenticate each other"}},
		"our own voters":           {args: container, variables: "MILLRACE_CONTROLLER_QUORUM_VOTERS=1@a:1,2@b:1,3@c:1 KAFKA_NODE_ID=1", wantNot: []string{"secret"}},
		"SASL needs a secret":      {args: container, variables: three + sasl, want: []string{"error:", "set MILLRACE_PEER_SECRET"}},
		"ACLs need a secret":       {args: container, variables: three + "KAFKA_AUTHORIZER_CLASS_NAME=" + config.StandardAuthorizer, want: []string{"error:", "set MILLRACE_PEER_SECRET"}},
		"SASL with a secret": {
			args: container, variables: three + sasl + "MILLRACE_PEER_SECRET=hush-hush KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:SASL_PLAINTEXT KAFKA_LISTENER_NAME_CONTROLLER_SASL_ENABLED_MECHANISMS=PLAIN",
			want: []string{"<MILLRACE_PEER_SECRET>", "--http=127.0.0.1:9644", "CONTROLLER:PLAINTEXT", "unused listener.name.controller."}, wantNot: []string{"hush"},
		},
		"a secret is no TLS": {
			args: container, variables: three + sasl + "MILLRACE_PEER_SECRET=hush-hush KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:SSL", want: []string{"error:", "--peer-certificate"},
		},
		"two secrets":       {args: "--secret-file ROOT/secret", variables: "MILLRACE_PEER_SECRET=hush-hush", files: map[string]string{"secret": "another secret"}, want: []string{"set only one"}},
		"missing JAAS file": {args: container, variables: sasl + "KAFKA_OPTS=-Djava.security.auth.login.config=/jaas", want: []string{"error:", "/jaas", "mount the file"}},
		"broken JAAS file": {
			args: container, variables: sasl + "KAFKA_OPTS=-Djava.security.auth.login.config=/jaas", files: map[string]string{"jaas": `KafkaServer { a required b="hush";`},
			want: []string{"error: /jaas: not a JAAS file"}, wantNot: []string{"hush"},
		},
		"Kerberos": {
			args: container, variables: sasl, files: map[string]string{"bitnami/kafka/config/kafka_jaas.conf": "KafkaServer { com.sun.Krb5LoginModule required; };"},
			want: []string{"error:", "Krb5LoginModule is not supported"},
		},
		"no default password": {args: container, variables: "KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1", want: []string{"set KAFKA_CLIENT_USERS"}, wantNot: []string{"jaas"}},
		"a password too few":  {args: container, variables: sasl + "KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS=hush", want: []string{"error:", "2 names"}, wantNot: []string{"hush"}},
		"Bitnami's JKS": {
			args: container, variables: "KAFKA_CFG_LISTENERS=SSL://:1,SASL_SSL://:2 KAFKA_CERTIFICATE_PASSWORD=hush",
			files: map[string]string{"opt/bitnami/kafka/config/certs/kafka.keystore.jks": "", "opt/bitnami/kafka/config/certs/kafka.truststore.jks": ""},
			want: []string{"ssl.keystore.location=/opt/bitnami/kafka/config/certs/kafka.keystore.jks", "ssl.truststore.password=[hidden] <KAFKA_CERTIFICATE_PASSWORD>",
				"listener.name.ssl.ssl.client.auth=required"},
			wantNot: []string{"hush", "sasl_ssl.ssl.client.auth"},
		},
		"Bitnami's PEM": {
			args: container, variables: "KAFKA_CFG_LISTENERS=SSL://:1 KAFKA_TLS_TYPE=PEM KAFKA_TLS_CLIENT_AUTH=none",
			files: map[string]string{"bitnami/kafka/config/certs/kafka.keystore.pem": "chain", "bitnami/kafka/config/certs/kafka.keystore.key": "hush"},
			want:  []string{"ssl.keystore.key=[hidden] </bitnami/kafka/config/certs/kafka.keystore.key>", "ssl.client.auth=none <KAFKA_TLS_CLIENT_AUTH>"}, wantNot: []string{"hush", "unused"},
		},
	})
}

func TestUsersOfEachListener(t *testing.T) {
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	const listeners = "KAFKA_CFG_LISTENERS=IN://:1,OUT://:2 KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=IN:SASL_PLAINTEXT,OUT:SASL_PLAINTEXT KAFKA_CFG_INTER_BROKER_LISTENER_NAME=IN "
	for name, c := range map[string]struct {
		invocation
		in, out map[string]string
	}{
		"JAAS sections": {
			invocation{variables: listeners, files: map[string]string{
				"bitnami/kafka/config/kafka_jaas.conf": "KafkaServer {\r\n" + module + `user_a="x\"}//"; }; // in.KafkaServer {` + "\n" + `in.KafkaServer { ` + module + `user_b=y; };`,
			}},
			map[string]string{"b": "y"}, map[string]string{"a": `x"}//`},
		},
		"one name with two passwords": {
			invocation{variables: listeners + "KAFKA_CLIENT_PASSWORDS=x KAFKA_INTER_BROKER_PASSWORD=y"},
			map[string]string{"user": "y"}, map[string]string{"user": "x"},
		},
		"variables": {
			invocation{
				variables: listeners + "KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN KAFKA_CLIENT_USERS=a;b KAFKA_CLIENT_PASSWORDS_FILE=/passwords KAFKA_INTER_BROKER_USER=admin KAFKA_INTER_BROKER_PASSWORD=z,z",
				files:     map[string]string{"passwords": "x\" y\n"},
			},
			map[string]string{"a": `x"`, "b": "y", "admin": "z,z"}, map[string]string{"a": `x"`, "b": "y"},
		},
	} {
		c.args = "--container"
		report, one := c.outcome(t)
		for listener, want := range map[string]map[string]string{"IN": c.in, "OUT": c.out} {
			got, err := config.Listener{Name: listener}.SASL(one.config.Properties)
			users := map[string]string{}
			for _, set := range one.derived.Users {
				for _, u := range set.Users {
					if len(u.Listeners) == 0 || slices.Contains(u.Listeners, listener) {
						users[u.Name] = u.Password
					}
				}
			}
			maps.Copy(users, got.Users)
			if err != nil || !maps.Equal(users, want) {
				t.Errorf("%s, %s: got the users %q and error %v, want %q\n%s", name, listener, users, err, want, report)
			}
		}
	}
}
