package human

import (
	"testing"
	"time"
)

func TestDurationSyntax(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "500us": 500 * time.Microsecond, "5µs": 5 * time.Microsecond, "+1h": time.Hour, "1d": 24 * time.Hour,
		"1w": 168 * time.Hour, "90 m": 90 * time.Minute, "1 h 30 m": 90 * time.Minute, "pt1h": time.Hour,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("%q: got %v and %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"1 2h", "1M", "-1d", "p", "p1dt", "1 day", "d", "999999999d"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

func TestTimeSyntax(t *testing.T) {
	// In its own zone, this is already the next day.
	now := time.Date(2026, 11, 22, 23, 30, 0, 0, time.UTC).In(time.FixedZone("", 3600))
	for want, texts := range map[string][]string{
		"2026-11-22T23:30:00Z": {"now", "0", "0s"},
		"2026-11-22T00:00:00Z": {"today", "2026-11-22", "2026-11-22 00:00", "2026-11-22 00:00 UTC"},
		"2026-11-21T00:00:00Z": {"yesterday", "Yesterday", "2026-11-21T01:00+01:00", "2026-11-21 01:00:00+01:00",
			"2026-11-21 01:00 +01:00", "2026-11-20 23:00:00 -0100"},
		"2026-11-21T23:30:00Z": {"1d", "-1d", "-24h", "P1D", "2026-11-22T00:30:00+0100"},
		"2023-11-14T22:13:20.001Z": {
			"1700000000001", "2023-11-14T22:13:20.001", "2023-11-14 22:13:20.001", "2023-11-14T22:13:20.001+0000",
			TimestampUTC(1700000000001),
		},
	} {
		for _, text := range texts {
			if got, err := ParseTime(text, now); err != nil || got.UTC().Format(time.RFC3339Nano) != want {
				t.Errorf("%q: got %v and %v, want %s", text, got, err, want)
			}
		}
	}
	for _, text := range []string{"", "-", "17", "-17", "1700000000", "--1h", "0:17", "2026-11-22 00:00 CET"} {
		if got, err := ParseTime(text, now); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

func TestRateSyntax(t *testing.T) {
	for text, want := range map[string]float64{
		"10Gb": 1e10, "10/s": 10, "13 MB/s": 13e6, "2MiB/s": 2 << 20, "1Gbit/s": 125e6, "1 Gbit": 125e6,
		"100Mbps": 125e5, "8Kibit/s": 1024, "80bit/s": 10,
	} {
		if got, err := ParseRate(text, true); err != nil || got != want {
			t.Errorf("%q: got %v and %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"10Gb/s", "10MBps", "10GBbit", "1Gbps/s", "/s", "bit", "0/s", "10MB/h", "-1Gbit"} {
		if got, err := ParseRate(text, true); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
	if got, err := ParseRate("2.5/s", false); err != nil || got != 2.5 {
		t.Errorf("2.5/s: got %v and %v, want 2.5", got, err)
	}
	for _, text := range []string{"1Gbit", "1MB/s"} {
		if got, err := ParseSize(text); err == nil {
			t.Errorf("the size %q: got %v, want an error", text, got)
		}
	}
}
