package recopy

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestExpiry(t *testing.T) {
	if err := checkExpiry(); err != nil {
		t.Error(err)
	}
}

func checkExpiry() error {
	const day = 24 * time.Hour
	now := time.UnixMilli(1_800_000_000_000)
	for _, c := range []struct {
		config, value string
		age           time.Duration
		want          bool
	}{
		{"cleanup.policy", "delete", 31 * day, true},
		{"cleanup.policy", "delete", 30*day - time.Hour, true},
		{"cleanup.policy", "delete", 28 * day, false},
		{"cleanup.policy", "delete", now.Sub(time.UnixMilli(-1)), false},
		{"cleanup.policy", "compact,delete", 31 * day, true},
		{"cleanup.policy", "compact", 31 * day, false},
		{"retention.ms", "60000", 50 * time.Second, false},
		{"retention.ms", "60000", 55 * time.Second, true},
		{"retention.ms", "-1", 31 * day, false},
		{"retention.ms", "9223372036854775807", 31 * day, false},
		{"message.timestamp.type", "LogAppendTime", 31 * day, false},
		{"millrace.retention.paused", "true", 31 * day, false},
	} {
		topic := kadm.ResourceConfig{Configs: []kadm.Config{
			{Key: "cleanup.policy", Value: new("delete")},
			{Key: "retention.ms", Value: new(fmt.Sprint(30 * day.Milliseconds()))},
			{Key: c.config, Value: &c.value},
		}}
		var report Report
		into := destination{expiry: ExpiryOf(topic, now)}
		into.checkAge(now.Add(-c.age), &report)
		if got := len(report.Warnings) > 0; got != c.want {
			return fmt.Errorf("a risk with %s=%s at the age %v: got %v, want %v", c.config, c.value, c.age, got, c.want)
		}
	}
	return nil
}
