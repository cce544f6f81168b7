package recopy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestExpiry(t *testing.T) {
	if err := checkExpiry(); err != nil {
		t.Error(err)
	}
}

func TestUnknownRetentionIsTheDefault(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_000)
	e := ExpiryOf(kadm.ResourceConfig{Name: "orders"}, now)
	for beyond, want := range map[time.Duration]bool{-time.Second: false, time.Second: true} {
		if got := e.Affects(now.Add(-defaultRetention - beyond)); got != want {
			t.Errorf("%v beyond the default: got a risk: %v, want %v", beyond, got, want)
		}
	}
}

func checkExpiry() error {
	const day = 24 * time.Hour
	now := time.UnixMilli(1_800_000_000_000)
	for _, c := range []struct {
		config, value string
		age           time.Duration
		want          string
	}{
		{"cleanup.policy", "delete", 31 * day, "risk"},
		{"cleanup.policy", "delete", 30*day - time.Hour, "warning"},
		{"cleanup.policy", "delete", 28 * day, ""},
		{"cleanup.policy", "delete", now.Sub(time.UnixMilli(-1)), ""},
		{"cleanup.policy", "compact,delete", 31 * day, "risk"},
		{"cleanup.policy", "compact", 31 * day, ""},
		{"retention.ms", "60000", 50 * time.Second, ""},
		{"retention.ms", "60000", 55 * time.Second, "warning"},
		{"retention.ms", "-1", 31 * day, ""},
		{"retention.ms", "9223372036854775807", 31 * day, ""},
		{"message.timestamp.type", "LogAppendTime", 31 * day, ""},
		{"millrace.retention.paused", "true", 31 * day, ""},
	} {
		topic := kadm.ResourceConfig{Configs: []kadm.Config{
			{Key: "cleanup.policy", Value: new("delete")},
			{Key: "retention.ms", Value: new(fmt.Sprint(30 * day.Milliseconds()))},
			{Key: c.config, Value: &c.value},
		}}
		var report Report
		into := destination{expiry: ExpiryOf(topic, now)}
		into.checkAge(now.Add(-c.age), &report)
		got := strings.Repeat("risk", len(report.Risks)) + strings.Repeat("warning", len(report.Warnings))
		if got != c.want {
			return fmt.Errorf("%s=%s at the age %v: got %q, want %q", c.config, c.value, c.age, got, c.want)
		}
	}
	return nil
}
