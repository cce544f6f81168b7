package main

import (
	"cmp"
	_ "embed"
	"flag"
	"fmt"
	"os"
	"slices"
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
	inheritedTable(&b, "Topic configs", "*Broker config* supplies the value if the topic does not set one; of several, the first that is set. See also [retention and compaction](retention.md).", config.TopicKeys())
	table(&b, "Broker configs", "Those that only supply a default are listed with their [topic](#topic-configs) or [group](#group-configs) config.", ownBrokerKeys())
	inheritedTable(&b, "Group configs", "Configs of a [consumer group](consumer-groups.md) that uses the consumer protocol (KIP-848), a share group or a streams group. Set them with `millrace config alter group NAME`.", config.GroupKeys())
	table(&b, "Client metrics configs", "Configs of a client metrics subscription. Set them with `millrace config alter client-metrics NAME`.", config.MetricsKeys())
	return strings.TrimRight(b.String(), "\n") + "\n"
}

// ownBrokerKeys returns the broker configs, without those that only supply the default of a topic or group config.
func ownBrokerKeys() []config.Key {
	var defaults []string
	for _, k := range slices.Concat(config.TopicKeys(), config.GroupKeys()) {
		defaults = append(defaults, k.BrokerNames()...)
	}
	var own []config.Key
	for _, k := range config.BrokerKeys() {
		onlyDefault := slices.Contains(defaults, k.Name) && strings.HasPrefix(k.Doc, "Default for the ")
		if !onlyDefault {
			own = append(own, k)
		}
	}
	return own
}

// table writes configs that inherit no value.
func table(b *strings.Builder, title, intro string, keys []config.Key) {
	fmt.Fprintf(b, "## %s\n\n%s\n\n| config | type | default | description |\n|---|---|---|---|\n", title, intro)
	for _, k := range keys {
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", markedName(&k), strings.ToLower(k.Kind.String()), defaultOf(&k), describe(&k))
	}
	b.WriteString("\n")
}

// inheritedTable writes configs that may take their value from broker configs.
func inheritedTable(b *strings.Builder, title, intro string, keys []config.Key) {
	brokerNames := map[string]string{}
	for _, k := range config.BrokerKeys() {
		brokerNames[k.Name] = markedName(&k)
	}
	fmt.Fprintf(b, "## %s\n\n%s\n\n| config | type | default | broker config | description |\n|---|---|---|---|---|\n", title, intro)
	for _, k := range keys {
		if k.Name == "internal.segment.bytes" {
			continue // for tests only, as in Kafka
		}
		var sources []string
		for _, name := range k.BrokerNames() {
			sources = append(sources, cmp.Or(brokerNames[name], "`"+name+"`"))
		}
		fmt.Fprintf(b, "| `%s` | %s | %s | %s | %s |\n",
			k.Name, strings.ToLower(k.Kind.String()), defaultOf(&k), strings.Join(sources, ", "), describe(&k))
	}
	b.WriteString("\n")
}

// markedName is a config's name, with a dagger if it is dynamic.
func markedName(k *config.Key) string {
	if k.Fixed {
		return "`" + k.Name + "`"
	}
	return "`" + k.Name + "`†"
}

func defaultOf(k *config.Key) string {
	switch {
	case k.Null:
		return "none"
	case k.Default == "":
		return "empty"
	}
	return "`" + k.Default + "`"
}

// describe returns the last cell of a config's row.
func describe(k *config.Key) string {
	text := description.Replace(k.Doc)
	if k.Removes.Possible() {
		text += " **Can remove records " + k.Removes.String() + ".**"
	}
	return text
}

// description escapes a config's documentation for a table cell, and replaces the sentences that many configs share with the
// marks that the introduction explains.
var description = strings.NewReplacer(
	"|", `\|`,
	" To set it per listener, prefix it with listener.name.NAME and a dot. With that prefix it can be changed at runtime.", " *Per listener†.*",
	" To set it per listener, prefix it with listener.name.NAME and a dot.", " *Per listener.*",
	" To set it per mechanism, prefix it with the lowercase mechanism name and a dot.", " *Per mechanism.*",
	" Not a Kafka config; described only if set.", " *Extension.*",
	" Accepted for compatibility with Kafka; has no effect.", " *No effect.*",
	"Minimum value of the group config ", "Minimum of ",
	"Maximum value of the group config ", "Maximum of ",
)
