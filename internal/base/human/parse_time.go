package human

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// timeLayouts are the accepted time formats. The default zone is UTC, as in Kafka's tools.
var timeLayouts = []string{
	time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05", "2006-01-02T15:04Z07:00", "2006-01-02T15:04",
	"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05", "2006-01-02 15:04Z07:00", "2006-01-02 15:04", time.DateOnly,
	"2006-01-02 15:04:05 UTC", "2006-01-02 15:04 UTC", // as TimestampUTC and Date print them
	"2006-01-02 15:04:05 Z07:00", "2006-01-02 15:04 Z07:00", "2006-01-02 15:04:05 Z0700", "2006-01-02 15:04 Z0700",
	"2006-01-02T15:04:05 Z07:00", "2006-01-02T15:04 Z07:00",
}

// millisecondDigits is the length of Unix milliseconds since 2001. A shorter number is more likely an offset, or
// seconds.
const millisecondDigits = 13

// ParseTime parses a point in time: a date with an optional time and zone, Unix milliseconds, an age such as 15m or
// -15m, now, today or yesterday. Days begin at midnight in UTC. It refuses +15m, which suggests the future.
func ParseTime(text string, now time.Time) (time.Time, error) {
	const day = 24 * time.Hour
	switch strings.ToLower(text) {
	case "now":
		return now, nil
	case "today":
		return now.UTC().Truncate(day), nil
	case "yesterday":
		return now.UTC().Truncate(day).Add(-day), nil
	}
	if age, err := ParseDuration(strings.TrimPrefix(text, "-")); err == nil {
		if strings.Contains(text, "+") {
			return time.Time{}, fmt.Errorf("%.100q: a duration is an age, which counts back from now; "+
				"give a future time as 2006-01-02T15:04:05", text)
		}
		return now.Add(-age), nil
	}
	if t, ok := ParseAbsoluteTime(text); ok {
		return t, nil
	}
	return time.Time{}, fmt.Errorf("%.100q is not a time; use 2006-01-02T15:04:05 (UTC unless a zone such as +01:00 "+
		"follows), an age such as 15m, yesterday, or Unix milliseconds with 13 digits", text)
}

// ParseAbsoluteTime parses those forms of ParseTime that do not depend on the present.
func ParseAbsoluteTime(text string) (_ time.Time, ok bool) {
	if ms, err := strconv.ParseUint(text, 10, 63); err == nil && len(text) == millisecondDigits {
		return time.UnixMilli(int64(ms)).UTC(), true
	}
	text, years := shortenYear(text)
	for _, layout := range timeLayouts {
		if t, err := time.ParseInLocation(layout, text, time.UTC); err == nil {
			t = t.UTC().AddDate(years, 0, 0)
			fitsMilliseconds := time.UnixMilli(t.UnixMilli()).Unix() == t.Unix()
			return t, fitsMilliseconds
		}
	}
	return time.Time{}, false
}

// longYear matches a date whose year has more digits than Go parses.
var longYear = regexp.MustCompile(`^([+-]?\d{5,9})(-.*)`)

// shortenYear replaces a long year by one of four digits with the same calendar, and returns their difference.
func shortenYear(date string) (_ string, years int) {
	const calendarCycle = 400
	m := longYear.FindStringSubmatch(date)
	if m == nil {
		return date, 0
	}
	year, _ := strconv.Atoi(m[1]) // the pattern admits only numbers
	short := 2000 + year%calendarCycle
	return strconv.Itoa(short) + m[2], year - short
}

var (
	isoDuration = regexp.MustCompile(`(?i)^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$`)
	// days matches the days and weeks that Go's durations lack.
	days = regexp.MustCompile(`[\d.]+[dw]`)
	// spacedUnit matches a unit with the spaces around it. Those between digits stay, and are an error.
	spacedUnit = regexp.MustCompile(` *([a-zµμ]+) *`)
)

// ParseDuration parses a duration that is not negative: Go's, which may also have days (d), weeks (w) and spaces, or
// that of ISO 8601 in days and smaller units, as Kafka's tools do.
func ParseDuration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(daysAsHours(spacedUnit.ReplaceAllString(text, "$1"))); err == nil && d >= 0 {
		return d, nil
	}
	if d, ok := parseISODuration(text); ok {
		return d, nil
	}
	return 0, fmt.Errorf("%.100q is not a duration, such as 500ms, 26h30m, 7d or P1DT2H30M", text)
}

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

func parseISODuration(text string) (time.Duration, bool) {
	m := isoDuration.FindStringSubmatch(text)
	if m == nil || strings.ContainsAny(text[len(text)-1:], "PTpt") {
		return 0, false
	}
	total := 0.0
	for i, unit := range []float64{86400, 3600, 60, 1} {
		if m[i+1] == "" {
			continue
		}
		n, err := strconv.ParseFloat(m[i+1], 64)
		if err != nil {
			return 0, false
		}
		total += n * unit
	}
	if total > 100*365*86400 {
		return 0, false
	}
	return time.Duration(total * float64(time.Second)), true
}
