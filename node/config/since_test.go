package config

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"millrace/internal/base/level"
)

// releasedFile has the configs that the last release can set at runtime, as "resource name since".
const releasedFile = "testdata/released.txt"

// releasedLevel is the newest feature level of that release. A release raises it, and adds its configs to the file.
const releasedLevel = level.Twelve

// TestNewConfigsDeclareTheirLevel keeps a cluster from accepting a config that some of its brokers would ignore.
func TestNewConfigsDeclareTheirLevel(t *testing.T) {
	text, err := os.ReadFile(releasedFile)
	if err != nil {
		t.Fatal(err)
	}
	released := map[string]level.Level{}
	for line := range strings.Lines(string(text)) {
		var resource, name string
		var since level.Level
		if _, err := fmt.Sscan(line, &resource, &name, &since); err != nil {
			t.Fatalf("%s: %q: %v", releasedFile, line, err)
		}
		released[resource+" "+name] = since
	}
	for resource, keys := range map[string][]Key{"topic": topicKeys, "broker": brokerKeys, "group": groupKeys, "metrics": metricsKeys} {
		for _, k := range keys {
			if k.Fixed {
				continue
			}
			id := resource + " " + k.Name
			want, isReleased := released[id]
			delete(released, id)
			switch got := Since(k.Name, nil); {
			case isReleased && got != want:
				t.Errorf("%s: got Since %d, want %d as in the last release", id, got, want)
			case !isReleased && k.Since <= releasedLevel:
				t.Errorf("%s is not in the last release: got Since %d, want a feature level above %d", id, k.Since, releasedLevel)
			}
		}
	}
	for id := range released {
		t.Errorf("%s can no longer be set at runtime, want it as in the last release", id)
	}
}

func TestAValueCanBeNewerThanItsConfig(t *testing.T) {
	for value, want := range map[string]level.Level{"raw": level.Seven, "latest": level.Eight, " latest\x01": level.Eight} {
		if got := Since(tableColumns, &value); got != want {
			t.Errorf("%s=%q: got level %d, want %d", tableColumns, value, got, want)
		}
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
