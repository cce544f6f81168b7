package human

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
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

// timeLayouts are the accepted time formats. The default zone is UTC, as in Kafka's tools.
var timeLayouts = []string{time.RFC3339Nano, "2006-01-02T15:04:05.999999999Z0700", "2006-01-02T15:04:05.999999999", "2006-01-02T15:04", "2006-01-02",
	"2006-01-02 15:04:05.999999999", "2006-01-02 15:04"}

// ParseTime parses a date with an optional time and zone.
func ParseTime(text string) (time.Time, error) {
	for _, form := range timeLayouts {
		if t, err := time.ParseInLocation(form, text, time.UTC); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a time; use 2006-01-02T15:04:05.000, followed by a zone such as +01:00 unless it is UTC", text)
}

var isoDuration = regexp.MustCompile(`^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$`)

// days matches the days and weeks that Go's durations lack.
var days = regexp.MustCompile(`[\d.]+[dw]`)

// daysAsHours rewrites 7d as 168h.
func daysAsHours(text string) string {
	return days.ReplaceAllStringFunc(text, func(part string) string {
		last := len(part) - 1
		n, err := strconv.ParseFloat(part[:last], 64)
		if err != nil {
			return part
		}
		if part[last] == 'w' {
			n *= 7
		}
		return strconv.FormatFloat(n*24, 'f', 9, 64) + "h"
	})
}

// ParseDuration parses a Go duration, which may have days (d) and weeks (w), or an ISO 8601 duration in days and smaller units,
// as Kafka's tools do.
func ParseDuration(text string) (time.Duration, error) {
	wrong := fmt.Errorf("%q is not a duration; use P1DT2H30M or 26h30m", text)
	if d, err := time.ParseDuration(daysAsHours(text)); err == nil && d >= 0 {
		return d, nil
	}
	m := isoDuration.FindStringSubmatch(text)
	if m == nil || text == "P" || strings.HasSuffix(text, "T") {
		return 0, wrong
	}
	total := 0.0
	for i, unit := range []float64{86400, 3600, 60, 1} {
		if m[i+1] == "" {
			continue
		}
		n, err := strconv.ParseFloat(m[i+1], 64)
		if err != nil {
			return 0, wrong
		}
		total += n * unit
	}
	if total > 100*365*86400 {
		return 0, wrong
	}
	return time.Duration(total * float64(time.Second)), nil
}

// ParseTimeOrAge parses a time, or a duration that counts back from now.
func ParseTimeOrAge(text string) (time.Time, error) {
	if ago, err := ParseDuration(text); err == nil {
		return time.Now().Add(-ago), nil
	}
	t, err := ParseTime(text)
	if err != nil {
		return t, fmt.Errorf("%w; or use an age such as 15m or 26h30m", err)
	}
	return t, nil
}
