package changecheck

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRetentionIsComparedOnEveryBroker(t *testing.T) {
	for _, c := range []struct {
		second     string
		down, want bool
	}{{"5", false, false}, {"-1", false, true}, {"", false, true}, {"5", true, true}} {
		d := &describedConfigs{
			brokers: []string{"1", "2"}, configs: map[ConfigID]*kmsg.DescribeConfigsResponseResourceConfig{},
			known: map[ConfigID]bool{{Kind: KindTopic, Name: "t"}: true}, down: map[string]bool{"t": c.down},
		}
		for broker, value := range map[string]string{"1": "5", "2": c.second} {
			id := ConfigID{KindBroker, broker, "log.retention.ms"}
			if value != "" {
				d.known[id.resource()] = true
				d.configs[id] = &kmsg.DescribeConfigsResponseResourceConfig{Value: &value, Source: id.OverrideSource()}
			}
		}
		change := &Config{ID: ConfigID{KindTopic, "t", "retention.ms"}, Op: kmsg.IncrementalAlterConfigOpSet,
			Value: "10"}
		err := (&Checker{Snapshot: &Snapshot{Configs: d}}).Check(t.Context(), change)
		if err != nil || (change.DataLoss != "") != c.want {
			t.Errorf("broker 2 has %q, a replica is down: %t: got %q and %v, want data loss: %t",
				c.second, c.down, change.DataLoss, err, c.want)
		}
	}
}
