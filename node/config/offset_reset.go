package config

import (
	"strconv"
	"strings"
	"time"
)

// OffsetReset is the value of share.auto.offset.reset. The zero value is latest.
type OffsetReset struct {
	Earliest bool
	// ByDuration starts at the first record whose timestamp is at most Duration ago.
	ByDuration bool
	Duration   time.Duration
}

// OffsetReset returns where the share group starts in a partition that it has not read.
func (g GroupValues) OffsetReset() OffsetReset {
	reset, _ := parseOffsetReset(g.String(ShareOffsetReset))
	return reset
}

func offsetReset(k *Key, value string) (string, string) {
	if _, ok := parseOffsetReset(value); ok {
		return "", ""
	}
	return value, "Invalid value `" + value + "` for configuration " + k.Name +
		". The value must be either 'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'."
}

func parseOffsetReset(value string) (reset OffsetReset, ok bool) {
	text, byDuration := strings.CutPrefix(value, "by_duration:")
	if !byDuration {
		return OffsetReset{Earliest: value == "earliest"}, value == "earliest" || value == "latest"
	}
	d, ok := parseISODuration(text)
	return OffsetReset{ByDuration: true, Duration: d}, ok
}

// parseISODuration parses PnDTnHnMn.nS like Java's Duration.parse, but without minus signs. The result saturates at Forever.
func parseISODuration(text string) (total time.Duration, ok bool) {
	text, ok = strings.CutPrefix(strings.TrimPrefix(strings.ToUpper(text), "+"), "P")
	if !ok || text == "" || strings.HasSuffix(text, "T") {
		return 0, false
	}
	add := func(digits string, unit time.Duration) {
		n, err := strconv.ParseUint(digits, 10, 63)
		total, ok = min(total+Duration(int64(n), unit), Forever), ok && err == nil
	}
	take := func(from, suffix string, unit time.Duration) (rest string) {
		number, rest, found := strings.Cut(from, suffix)
		if !found {
			return from
		}
		if whole, fraction, has := strings.Cut(strings.Replace(number, ",", ".", 1), "."); has && unit == time.Second && len(fraction) <= 9 {
			add(fraction+strings.Repeat("0", 9-len(fraction)), time.Nanosecond)
			number = whole
		}
		add(strings.TrimPrefix(number, "+"), unit)
		return rest
	}
	days, clock, _ := strings.Cut(text, "T")
	rest := take(days, "D", 24*time.Hour) + take(take(take(clock, "H", time.Hour), "M", time.Minute), "S", time.Second)
	return total, ok && rest == ""
}
