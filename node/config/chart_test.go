package config

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// TestChartKnowsThePasswords checks the pattern by which the Helm chart keeps secrets out of a pod's arguments.
func TestChartKnowsThePasswords(t *testing.T) {
	text, err := os.ReadFile("../../docs/deploy/helm/millrace/templates/_checks.tpl")
	if err != nil {
		t.Fatal(err)
	}
	definition := regexp.MustCompile(`define "millrace.secretNames" -}}\r?\n(\S+)`).FindSubmatch(text)
	if definition == nil {
		t.Fatal("got no template millrace.secretNames, want one")
	}
	refused := regexp.MustCompile(string(definition[1]))
	for _, k := range slices.Concat(brokerKeys, foreignKeys) {
		for _, name := range []string{k.Name, "listener.name.clients.plain." + k.Name} {
			if got, want := refused.MatchString(name), k.Kind == Password; got != want {
				t.Errorf("%s: got refused=%t from millrace.secretNames, want %t", name, got, want)
			}
		}
	}
}
