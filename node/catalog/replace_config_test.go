package catalog

import (
	"testing"

	"millrace/internal/base/level"
)

func TestReplaceConfig(t *testing.T) {
	command := SetConfigs{Type: ResourceBroker, Name: "1", Changes: []ConfigChange{ReplaceConfig(Config{Name: "p", Value: "old"}, "new")}}
	for _, c := range []struct {
		before Configs
		want   string
	}{{Configs{{Name: "p", Value: "old"}}, "new"}, {Configs{{Name: "p", Value: "changed"}}, "changed"}, {nil, ""}} {
		after, result := command.change(c.before)
		if got, _ := after.Get("p"); got != c.want || result.Error != 0 {
			t.Errorf("from %v: got %q (%v), want %q", c.before, got, result.Error, c.want)
		}
	}
	if got := LevelOf(command); got != level.Eight {
		t.Errorf("got feature level %d, want 8", got)
	}
}
