package main

import "testing"

func TestDifferences(t *testing.T) {
	for _, c := range []struct {
		name            string
		agreement       agreement
		kafka, millrace result
		want            int
	}{
		{"equal", equal, result{"a": 0, "b": 2}, result{"a": 0, "b": 2}, 0},
		{"both empty", equal, nil, nil, 1},
		{"another value", equal, result{"a": 1000}, result{"a": 1001}, 1},
		{"a missing zero", equal, result{"a": 1, "b": 0}, result{"a": 1}, 1},
		{"other labels", equal, result{"a": 1}, result{"b": 1}, 2},
		{"a similar area", sameArea, result{"a": 100}, result{"a": 91}, 0},
		{"a larger area", sameArea, result{"a": 100}, result{"a": 111}, 1},
		{"no traffic", sameArea, result{"a": 0}, result{"a": 0}, 1},
		{"the same bucket", sameBucket, result{"a": 5002}, result{"a": 8500}, 0},
		{"the next bucket", sameBucket, result{"a": 5002}, result{"a": 8600}, 1},
		{"seconds", sameBucket, result{"a": 5002}, result{"a": 5}, 1},
		{"no time", sameBucket, result{"a": 0}, result{"a": 0}, 1},
	} {
		if got := c.agreement.differences(c.kafka, c.millrace); len(got) != c.want {
			t.Errorf("%s: got the differences %q, want %d", c.name, got, c.want)
		}
	}
}

func TestParseJMXConfig(t *testing.T) {
	const manifests = "kind: Kafka\n---\nkind: ConfigMap\ndata:\n  kafka-metrics-config.yml: |\n    rules: [{pattern: a}]\n"
	for text, want := range map[string]bool{string(defaultJMXConfig): true, manifests: true, "kind: Kafka\n": false, "[": false, "": false} {
		config, err := parseJMXConfig([]byte(text))
		if got := err == nil && config["rules"] != nil; got != want {
			t.Errorf("%.40q: got rules: %t (%v), want %t", text, got, err, want)
		}
	}
}
