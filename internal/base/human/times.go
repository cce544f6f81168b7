package human

import (
	"fmt"
	"time"
)

// Ago formats the time since a Unix millisecond timestamp.
func Ago(ms int64) string {
	if ms <= 0 {
		return "unknown"
	}
	d := time.Since(time.UnixMilli(ms)).Truncate(time.Millisecond)
	if d < time.Second {
		return "now"
	}
	return d.Truncate(time.Second).String() + " ago"
}

// Seconds formats a duration given in seconds.
func Seconds(s float64) string {
	d := time.Duration(s * float64(time.Second))
	if d < 10*time.Second {
		return fmt.Sprintf("%.1fs", d.Seconds())
	}
	return d.Truncate(time.Second).String()
}

// Timestamp formats Unix milliseconds in UTC, without the zone.
func Timestamp(ms int64) string {
	return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05.000")
}

// TimestampUTC formats Unix milliseconds with the zone, or "unknown" if they are negative.
func TimestampUTC(ms int64) string {
	if ms < 0 {
		return "unknown"
	}
	return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05.000 UTC")
}

// Date formats a time in UTC, to the minute.
func Date(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") + " UTC" }
