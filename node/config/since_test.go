package config

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"millrace/internal/base/level"
)

// releasedFile has the configs that the last release can set at runtime, as "resource name".
const releasedFile = "testdata/released.txt"

// TestNewConfigsDeclareTheirLevel keeps a cluster from accepting a config that some of its brokers would ignore.
func TestNewConfigsDeclareTheirLevel(t *testing.T) {
	text, err := os.ReadFile(releasedFile)
	if err != nil {
		t.Fatal(err)
	}
	released := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		var resource, name string
		if _, err := fmt.Sscan(line, &resource, &name); err != nil {
			t.Fatalf("%s: %q: %v", releasedFile, line, err)
		}
		released[resource+" "+name] = true
	}
	for resource, keys := range map[string][]Key{"topic": topicKeys, "broker": brokerKeys, "group": groupKeys, "metrics": metricsKeys} {
		for _, k := range keys {
			if k.Fixed {
				continue
			}
			id := resource + " " + k.Name
			isReleased := released[id]
			delete(released, id)
			switch got := Since(k.Name); {
			case isReleased && got != 0:
				t.Errorf("%s is in the last release: got Since %d, want none", id, got)
			case !isReleased && k.Since <= level.Oldest:
				t.Errorf("%s is not in the last release: got Since %d, want a feature level above %d", id, k.Since, level.Oldest)
			}
		}
	}
	for id := range released {
		t.Errorf("%s can no longer be set at runtime, want it as in the last release", id)
	}
}

func TestLocalConfigsAreNotMirrored(t *testing.T) {
	for _, k := range topicKeys {
		family, _, _ := strings.Cut(k.Name, ".")
		isLocal := family == "remote" || family == "local" || family == "table"
		if isLocal && k.NotMirrored == "" {
			t.Errorf("%s: got no NotMirrored, want one, because each cluster has its own object store", k.Name)
		}
	}
}
