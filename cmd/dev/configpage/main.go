// Command configpage writes docs/configuration.md from the tables of configs in node/config. A test says when the page is
// older than the tables.
package main

import (
	"flag"
	"fmt"
	"os"
	"strings"

	"millrace/node/config"
)

func main() {
	out := flag.String("o", "docs/configuration.md", "the file to write")
	flag.Parse()
	if err := os.WriteFile(*out, []byte(page()), 0o644); err != nil {
		fmt.Fprintln(os.Stderr, "configpage:", err)
		os.Exit(1)
	}
}

const introduction = `# Configuration

<!-- Written by cmd/dev/configpage from the tables in node/config: do not edit. ` + "`go generate ./node/config`" + ` writes it again. -->

Nothing needs to be configured to begin. What can be has Kafka's names, types, defaults and bounds.

## Where a value comes from

The first of these that has a value gives a topic's config:

1. what was set for the topic: ` + "`millrace topic create --config`, `millrace config alter topic NAME --set`" + `, or any Kafka tool;
2. what was set at runtime for this broker: ` + "`millrace config alter broker ID --set`" + `;
3. what was set at runtime for all brokers: ` + "`millrace config alter brokers --set`" + `;
4. what the broker was started with: ` + "`--override NAME=VALUE`" + `, then the environment (` + "`MILLRACE_LOG_RETENTION_MS`" + ` is ` + "`log.retention.ms`" + `), then
   the properties file of ` + "`--config FILE`" + `, which may be a Kafka broker's;
5. the default.

` + "`millrace config describe topic NAME --all`" + ` shows what is in force, and why; ` + "`--json`" + ` adds all places where a config has a value. Of configs that say the
same in different units the finer one wins.

What is set at runtime is part of the cluster's metadata: it is there after a restart, and on all brokers. Configs marked *start* are read once.

## What is refused, and what is ignored

- An unknown topic config is an error, and so is a value of the wrong type or out of bounds, or an unknown flag. The message has the nearest known name.
- ` + "`remote.storage.enable=true`" + ` is refused: there is no tiered storage.
- ` + "`flush.messages` and `flush.ms`" + ` are accepted and have no effect: every acknowledged record is on disk already.
- Kafka's broker configs that mean nothing here (threads, buffers ...) are ignored, and so are unknown names. A warning names them once, at the
  start. The broker does not start when an unknown name is a typing error away from a known one, or a known one in capitals. ` + "`--override`" + ` takes
  Kafka's names and those that are in the file.
- It does not start either when a listener with TLS or SASL depends on what is not here: a Java class, or the mechanism ` + "`GSSAPI`" + `.
- The properties file has the syntax of ` + "`java.util.Properties`" + `. It may be UTF-8 or ISO 8859-1, have a byte-order mark, be UTF-16, and end its lines as
  Windows does.
- A duration of more than 100 years counts as 100 years, so the largest number of a type means "never".
- At runtime any broker config can be set that Kafka lets set. Names that mean nothing here, or to nobody, are kept and shown, as in Kafka, without effect.
  ` + "`cordoned.log.dirs`" + `, a ` + "`principal.builder.class`" + ` and references to config providers are refused.
- Environment variables that begin with MILLRACE_ and name neither a flag nor a config are ignored. Kubernetes sets such.

## Starting from a Kafka broker's file

Kafka's file for a single node starts as it is. The settings below would give a new broker another topology, durability or security than they give
Kafka, or cannot work, so they stop its first start. A broker that already has a data directory starts, and logs a warning for each.

| setting | what to do |
|---|---|
| ` + "`controller.quorum.bootstrap.servers`" + ` that names other nodes | write ` + "`controller.quorum.voters=ID@HOST:PORT,...`" + ` on one, three or five nodes; start further brokers with ` + "`--join`" + ` |
| ` + "`zookeeper.connect`" + `, other than one local server beside a broker id of 0 or 1 | the same |
| ` + "`process.roles=controller`" + ` | there are no dedicated KRaft controllers: make brokers the voters, with ` + "`broker,controller`" + ` |
| ` + "`process.roles=broker`" + ` without ` + "`--join`" + ` or ` + "`--peers`" + ` | the same, or join a running cluster |
| ` + "`inter.broker.listener.name`" + ` or ` + "`security.inter.broker.protocol`" + ` with TLS or SASL, in a cluster | give ` + "`--peer-certificate`" + `; for SASL_PLAINTEXT ` + "`--secret-file`" + ` is enough |
| ` + "`create.topic.policy.class.name`" + `, ` + "`alter.config.policy.class.name`" + `, ` + "`client.quota.callback.class`" + `, a custom ` + "`principal.builder.class`" + ` | remove it; use ACLs and quotas |
| ` + "`metadata.log.dir`" + ` outside of the data directory, ` + "`remote.log.storage.system.enable=true`" + ` | remove it |
| ` + "`cordoned.log.dirs`" + ` | use ` + "`millrace broker drain`" + ` |
| a minimum above its maximum; a consumer heartbeat interval that is not below the session timeout; ` + "`broker.id`" + ` that differs from ` + "`node.id`" + ` | correct one of the two |
| more than 100,000 partitions as a default, ` + "`connections.max.idle.ms=0`" + `, a negative ` + "`offset.metadata.max.bytes`" + `, no ` + "`group.consumer.assignors`" + ` | correct it |

## Config providers

Kafka's three config providers are built in. They keep secrets out of the properties file, and are asked once, at the start.

| ` + "`config.providers.NAME.class`" + `, in ` + "`org.apache.kafka.common.config.provider`" + ` | reference | value | ` + "`config.providers.NAME.param.`" + ` |
|---|---|---|---|
| ` + "`FileConfigProvider`" + ` | ` + "`${NAME:/path/to/file:KEY}`" + ` | a key of a properties file | ` + "`allowed.paths`" + ` |
| ` + "`DirectoryConfigProvider`" + ` | ` + "`${NAME:/path/to/directory:FILE}`" + ` | the content of a file | ` + "`allowed.paths`" + ` |
| ` + "`EnvVarConfigProvider`" + ` | ` + "`${NAME:VARIABLE}`" + ` | an environment variable | ` + "`allowlist.pattern`" + ` |

` + "`config.providers`" + ` lists the names. A reference that cannot be resolved stops the start. Passwords appear neither in logs nor in
` + "`millrace config describe`" + `; other configs are described with their resolved values, as in Kafka.

`

// page is the whole page.
func page() string {
	var b strings.Builder
	b.WriteString(introduction)
	table(&b, "Topics", "What a topic has. *Broker config* is where its value comes from when the topic has none of its own.", config.TopicKeys(), true)
	table(&b, "Brokers", "What a broker has.", config.BrokerKeys(), false)
	table(&b, "Groups", "What a consumer group of the newer protocol has (`millrace config alter group NAME`).", config.GroupKeys(), true)
	table(&b, "Client metrics", "What a subscription to client metrics has (`millrace config alter client-metrics NAME`).", config.MetricsKeys(), false)
	return strings.TrimRight(b.String(), "\n") + "\n"
}

// table writes the configs of one kind of thing.
func table(b *strings.Builder, title, what string, keys []config.Key, fallbacks bool) {
	fmt.Fprintf(b, "## %s\n\n%s\n\n| config | type | default |", title, what)
	if fallbacks {
		b.WriteString(" broker config |")
	} else {
		b.WriteString(" when |")
	}
	b.WriteString(" |\n|---|---|---|---|---|\n")
	for i := range keys {
		k := &keys[i]
		if k.Name == "internal.segment.bytes" {
			continue // of tests, as in Kafka
		}
		third := "start"
		if !k.Fixed {
			third = "any time"
		}
		if fallbacks {
			third = code(k.BrokerNames()...)
		}
		fmt.Fprintf(b, "| `%s` | %s | %s | %s | %s |\n", k.Name, strings.ToLower(k.Kind.String()), defaultOf(k), third, cell(k.Doc))
	}
	b.WriteString("\n")
}

func defaultOf(k *config.Key) string {
	switch {
	case k.Null:
		return "none"
	case k.Default == "":
		return "empty"
	}
	return code(k.Default)
}

func code(words ...string) string {
	if len(words) == 0 {
		return ""
	}
	return "`" + strings.Join(words, "`, `") + "`"
}

// cell is text as it may stand in a table.
func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }
