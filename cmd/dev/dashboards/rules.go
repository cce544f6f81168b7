package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// rule is a recording rule.
type rule struct{ Record, Expr string }

func readRules(path string) (rules []rule, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var file struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal(text, &file); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for _, g := range file.Groups {
		rules = append(rules, g.Rules...)
	}
	return rules, nil
}

// kafkaNames returns the sorted names of Kafka's metrics that the rules record, without the other spellings of
// the traffic counters, which the JMX exporter in the comparison does not have.
func kafkaNames(rules []rule) (names []string) {
	for _, r := range rules {
		if strings.HasPrefix(r.Record, "kafka_") && !strings.Contains(r.Record, "persec") {
			names = append(names, r.Record)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
