package config

import (
	"slices"
	"strings"
	"testing"
)

// TestDynamicExtensions finds a new config that extensionPrefixes lacks, and a prefix that includes one of Kafka's.
func TestDynamicExtensions(t *testing.T) {
	check := func(name string, want bool) {
		if got := DynamicExtension(name); got != want {
			t.Errorf("DynamicExtension(%q): got %t, want %t", name, got, want)
		}
	}
	inKafka := strings.Fields(kafkaNames)
	for _, k := range brokerKeys {
		check(k.Name, !k.Fixed && !slices.Contains(inKafka, k.Name))
	}
	for _, k := range topicKeys {
		check(k.Name, k.unlisted)
	}
	for _, k := range groupKeys {
		check(k.Name, strings.Contains(k.Doc, "Not a Kafka config"))
	}
	check("confluent.setting.of.a.plugin", false)
}
