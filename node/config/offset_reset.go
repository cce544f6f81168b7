package config

import (
	"regexp"
	"strconv"
	"strings"
	"sync"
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
	reset, _ := parseOffsetReset(g.String(shareOffsetReset))
	return reset
}

func offsetReset(k *Key, value string) (string, string) {
	if _, ok := parseOffsetReset(value); ok {
		return "", ""
	}
	return value, "Invalid value `" + value + "` for configuration " + k.Name +
		". The value must be either 'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'."
}

// isoDuration matches the ISO 8601 durations that Java's Duration.parse accepts, without minus signs.
var isoDuration = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)^\+?P(?:\+?(\d+)D)?(?:T(?:\+?(\d+)H)?(?:\+?(\d+)M)?(?:\+?(\d+)(?:[.,](\d{0,9}))?S)?)?$`)
})

func parseOffsetReset(value string) (reset OffsetReset, ok bool) {
	text, byDuration := strings.CutPrefix(value, "by_duration:")
	if !byDuration {
		return OffsetReset{Earliest: value == "earliest"}, value == "earliest" || value == "latest"
	}
	parts := isoDuration().FindStringSubmatch(text)
	if parts == nil || strings.ContainsAny(text[len(text)-1:], "PpTt") {
		return OffsetReset{}, false
	}
	parts[5] += strings.Repeat("0", 9-len(parts[5]))
	reset.ByDuration = true
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second, time.Nanosecond} {
		n, err := strconv.ParseInt("0"+parts[i+1], 10, 64)
		if err != nil {
			return OffsetReset{}, false
		}
		reset.Duration = min(reset.Duration+Duration(n, unit), Forever)
	}
	return reset, true
}
