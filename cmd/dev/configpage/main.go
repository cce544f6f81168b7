package main

import (
	_ "embed"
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

// introduction is the hand-written part of the page.
//
//go:embed introduction.txt
var introduction string

// page returns the Markdown of the whole page.
func page() string {
	var b strings.Builder
	b.WriteString(introduction)
	table(&b, "Topic configs", "*Broker config* supplies the value if the topic does not set one. See also [retention and compaction](retention.md).", config.TopicKeys(), true)
	table(&b, "Broker configs", "A *static* config is read once, at startup. A *dynamic* config can also be changed at runtime.", config.BrokerKeys(), false)
	table(&b, "Group configs", "Configs of a [consumer group](consumer-groups.md) that uses the consumer protocol (KIP-848), a share group or a streams group. Set them with `millrace config alter group NAME`.", config.GroupKeys(), true)
	table(&b, "Client metrics configs", "Configs of a client metrics subscription. Set them with `millrace config alter client-metrics NAME`.", config.MetricsKeys(), false)
	return strings.TrimRight(b.String(), "\n") + "\n"
}

// table writes the configs of one resource type.
func table(b *strings.Builder, title, intro string, keys []config.Key, fallbacks bool) {
	fmt.Fprintf(b, "## %s\n\n%s\n\n| config | type | default |", title, intro)
	if fallbacks {
		b.WriteString(" broker config |")
	} else {
		b.WriteString(" update mode |")
	}
	b.WriteString(" description |\n|---|---|---|---|---|\n")
	for i := range keys {
		k := &keys[i]
		if k.Name == "internal.segment.bytes" {
			continue // for tests only, as in Kafka
		}
		third := "static"
		if !k.Fixed {
			third = "dynamic"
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

// cell escapes text for a table cell.
func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }
