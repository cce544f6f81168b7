package main

import "testing"

// A chart can read only its own files.
func TestChartHasTheRules(t *testing.T) {
	for _, name := range []string{"alerts.yml", "kafka-rules.yml"} {
		copied := "deploy/helm/millrace/files/" + name
		if read(t, copied) != read(t, name) {
			t.Errorf("got other rules in the chart than in the manual, want a copy: cp docs/%s docs/%s", name, copied)
		}
	}
}
