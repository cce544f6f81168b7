package startcmd

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/datadir"
)

// inContainer is an invocation with --container, one file if it is named, and one wanted text. It must show no password.
func inContainer(variables, mounts, file, content, want string) invocation {
	v := invocation{args: "--container", variables: variables, mounts: mounts, want: []string{want}, wantNot: []string{"hush"}}
	if file != "" {
		v.files = map[string]string{file: content}
	}
	return v
}

func TestNeverEmptyBesideData(t *testing.T) {
	checkInvocations(t, map[string]invocation{
		"at the mount point":            inContainer("KAFKA_CFG_NODE_ID=0", "/bitnami/kafka", "bitnami/kafka/meta", oldMeta, "set MILLRACE_DATA=/bitnami/kafka to"),
		"mount moved":                   inContainer("", "/bitnami", "bitnami/data/meta", oldMeta, "set MILLRACE_DATA=/bitnami/data to"),
		"log.dirs changed":              inContainer("KAFKA_LOG_DIRS=ROOT/v/b", "/v", "v/a/meta", oldMeta, "set MILLRACE_DATA=/v/a to"),
		"log.dirs removed":              inContainer("", "/data /v", "v/logs/meta", oldMeta, "set MILLRACE_DATA=/v/logs to"),
		"the remedy":                    inContainer("MILLRACE_DATA=ROOT/v/logs", "/data /v", "v/logs/meta", oldMeta, "--data=/v/logs"),
		"a snapshot":                    inContainer("", "/data", "data/.snapshot/1/meta", oldMeta, "--data=/data"),
		"a foreign file":                inContainer("", "/data /v", "v/meta", "text", "--data=/data"),
		"unknown":                       {args: "--container", mounts: "/data /var/lib/kafka/data", loops: "data", want: []string{"error: cannot tell whether /data holds", "chown"}},
		"unknown, but the flag decides": {args: "--container --data ROOT/new", mounts: "/data", loops: "data", want: []string{"--data=/new"}},
		"the runtime's mounts":          {args: "--container", mounts: "/data /sys/firmware", loops: "sys/firmware", want: []string{"--data=/data"}},
	})
}

func TestMountedFilesAreNotDropped(t *testing.T) {
	const line, read = "num.partitions=7", "num.partitions=7 <"
	checkInvocations(t, map[string]invocation{
		"kraft":             inContainer("", "", "opt/kafka/config/kraft/server.properties", line, read),
		"Confluent's":       inContainer("", "", "etc/kafka/server.properties", line, read),
		"Confluent's kraft": inContainer("", "", "etc/kafka/kraft/server.properties", line, read),
		"another name":      inContainer("", "", "etc/kafka/kafka.properties", line, "unused /etc/kafka/kafka.properties"),
		"JAAS without SASL": inContainer("", "", "bitnami/kafka/config/kafka_jaas.conf", "", "unused /bitnami/kafka/config/kafka_jaas.conf"),
		"no such directory": inContainer("KAFKA_MOUNTED_CONF_DIR=/conf", "", "", "", "unused KAFKA_MOUNTED_CONF_DIR"),
		"unknown":           {args: "--container", loops: "mnt/shared/config", want: []string{"error: cannot tell whether", "/mnt/shared/config"}},
		"own command":       {args: "--kafka-env", files: map[string]string{"etc/kafka/server.properties": line}, want: []string{"unused /etc/kafka/server.properties"}},
	})
}

func TestNoSecretIsPrinted(t *testing.T) {
	const sasl, file = "KAFKA_LISTENERS=SASL_PLAINTEXT://:1 KAFKA_SASL_ENABLED_MECHANISMS=PLAIN", "mnt/shared/config/server.properties"
	const key, module = "listener.name.sasl_plaintext.plain.sasl.jaas.config=", "org.apache.kafka.common.security.plain.PlainLoginModule required "
	checkInvocations(t, map[string]invocation{
		"quoted JAAS":      inContainer(sasl, "", file, key+"'"+module+`user_a="hush";'`, "quotes enclose"),
		"quoted option":    inContainer(sasl, "", file, key+module+`"user_a=hush";`, "quotes enclose"),
		"quoted JAAS file": inContainer(sasl, "", "opt/kafka/config/kafka_jaas.conf", "KafkaServer { '"+module+`user_a="hush";' };`, "quotes enclose"),
		"login in a URL":   inContainer("MILLRACE_REMOTE_STORAGE_URL=s3://key:hush/hush@bucket/x", "", "", "", "s3://hidden@bucket/x"),
		"query of a URL":   inContainer("MILLRACE_TABLE_CATALOG_URL=https://catalog/x?token=hush", "", "", "", "https://catalog/x"),
	})
}

func TestUnusableAdvertisedHosts(t *testing.T) {
	const variable = "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://"
	checkInvocations(t, map[string]invocation{
		"wildcard":      inContainer(variable+"0.0.0.0:1", "", "", "", "error: advertised.listeners (KAFKA_ADVERTISED_LISTENERS) advertises"),
		"IPv6 wildcard": inContainer(variable+"[::]:1", "", "", "", "nobody can connect"),
		"placeholder":   inContainer(variable+"${HOST}:1", "", "", "", "nobody can connect"),
		"usable":        {args: "--container", variables: variable + "my_kafka-1.local:1", wantNot: []string{"nobody"}},
		"existing data": {args: "--container", variables: variable + "0.0.0.0:1", files: map[string]string{"data/meta": oldMeta}, want: []string{"nobody can connect", "--data=/data"}},
		"flag":          {args: "--advertise 0.0.0.0:1", want: []string{"--advertise advertises"}, wantNot: []string{"error:"}},
	})
}

func TestPrintConfigNamesRefusals(t *testing.T) {
	checkInvocations(t, map[string]invocation{
		"ZooKeeper":  inContainer("KAFKA_ZOOKEEPER_CONNECT=zk:2181 KAFKA_BROKER_ID=2", "", "", "", "refused: zookeeper.connect"),
		"listen":     inContainer("KAFKA_LISTENERS=SASL_PLAINTEXT://:1 KAFKA_SASL_ENABLED_MECHANISMS=PLAIN MILLRACE_LISTEN=a:1", "", "", "", "refused: MILLRACE_LISTEN"),
		"policy":     inContainer("KAFKA_CREATE_TOPICS=a:1:1:compct", "", "", "", "refused: the topic a"),
		"controller": inContainer("KAFKA_PROCESS_ROLES=controller", "", "", "", "refused: process.roles"),
		"valid":      {args: "--container", variables: "KAFKA_BROKER_ID=1 KAFKA_CREATE_TOPICS=a:1:1:compact,delete", wantNot: []string{"refused", "error:"}},
	})
}

func TestCleanupPolicyWithComma(t *testing.T) {
	got, err := parseTopics("prices:1:1:compact,delete,orders,delete")
	if err != nil || len(got) != 3 || got[0].Configs["cleanup.policy"] != "compact,delete" {
		t.Errorf("got %v and error %v, want prices with compact,delete, orders and delete", got, err)
	}
}

func TestUnlistedUsersAreNamed(t *testing.T) {
	image := &catalog.Image{}
	image.Users = image.Users.Set("app", &catalog.User{Name: "app"}).Set("leaver", &catalog.User{Name: "leaver"})
	const sasl = "KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1 "
	for variables, want := range map[string]string{
		"KAFKA_CLIENT_USERS=app KAFKA_CLIENT_PASSWORDS=hush1": "users=leaver",
		"": `users="app, leaver"`,
	} {
		_, one := invocation{args: "--container", variables: sasl + variables}.outcome(t)
		var got strings.Builder
		warnUnlistedUsers(image, one.derived, slog.New(slog.NewTextHandler(&got, nil)))
		if !strings.Contains(got.String(), want) || strings.Contains(got.String(), "hush") {
			t.Errorf("%s: got %q, want %q and no password", variables, got.String(), want)
		}
	}
}

func TestLeavingZooKeeperNamesTheVolume(t *testing.T) {
	_, one := invocation{args: "--container", variables: "KAFKA_BROKER_ID=1"}.outcome(t)
	for want, err := range map[string]error{
		"remove KAFKA_ZOOKEEPER_CONNECT":           fmt.Errorf("%w: zookeeper.connect=zk:2181: ZooKeeper is not used", node.ErrFirstStart),
		"remove the volume of " + one.options.data: fmt.Errorf("%w (node 1)", datadir.ErrSingleNode),
	} {
		if got := one.options.containerHint(err, errors.Is(err, node.ErrFirstStart)); !strings.Contains(got, want) {
			t.Errorf("%v: got the hint %q, want %q", err, got, want)
		}
	}
}

func TestUnwritableVolumeHints(t *testing.T) {
	o := options{container: true, data: filepath.Join(t.TempDir(), "data")}
	for path, want := range map[string]bool{filepath.Join(o.data, "lock"): true, filepath.Dir(o.data): true, o.data + ".key": false} {
		for _, cause := range []error{syscall.EROFS, os.ErrPermission} {
			got := o.containerHint(&os.PathError{Op: "open", Path: path, Err: cause}, false)
			if strings.Contains(got, "mount a volume") != want {
				t.Errorf("%s: %v: got the hint %q, want one about the volume: %t", path, cause, got, want)
			}
		}
	}
}
