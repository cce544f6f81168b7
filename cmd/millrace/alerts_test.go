package main

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"millrace/internal/api/health"
)

func TestAlertsFire(t *testing.T) {
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		t.Skip("promtool is not installed")
	}
	if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", "testdata/alerts_test.yml").CombinedOutput(); err != nil {
		t.Errorf("got %v, want the alerts that the cases expect:\n%s", err, out)
	}
}

// TestAlertsHaveTheActionsOfTheirKinds compares each alert that has the annotation kind with the definition of that kind.
func TestAlertsHaveTheActionsOfTheirKinds(t *testing.T) {
	placeholders := strings.NewReplacer("{{ $labels.topic }}", "TOPIC", "{{ $labels.group }}", "GROUP",
		"{{ $labels.mirror }}", "MIRROR", "{{ $labels.prefix }}", "PREFIX")
	rules, kinds := read(t, "alerts.yml"), health.Kinds()
	alerts := regexp.MustCompile(` kind: (\S+)\s+action: "(.*)"`).FindAllStringSubmatch(rules, -1)
	if want := strings.Count(rules, " kind: "); len(alerts) != want || want == 0 {
		t.Errorf("got %d kinds that an action follows, want all %d, and at least one", len(alerts), want)
	}
	for _, alert := range alerts {
		i := slices.IndexFunc(kinds, func(k *health.Kind) bool { return k.Name == alert[1] })
		if i < 0 {
			t.Errorf("got an alert of the kind %s, want a defined kind", alert[1])
			continue
		}
		got, want := placeholders.Replace(alert[2]), kinds[i].ActionFor(health.Subject{})
		if !strings.HasPrefix(strings.ToLower(got), strings.ToLower(want)) {
			t.Errorf("%s: got the action %q, want it to begin with %q", alert[1], got, want)
		}
	}
}
