package recopy

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	// maxExpiryMargin limits how long before its expiry a record causes a warning.
	maxExpiryMargin = 24 * time.Hour
	// defaultRetention is Kafka's default of retention.ms.
	defaultRetention = 7 * 24 * time.Hour
)

// Expiry recognizes records that a topic's retention deletes soon after they are appended, because they keep an old
// timestamp. The zero value recognizes none.
type Expiry struct {
	topic           string
	retentionMillis int64
	// assumed means that the topic's configs are unknown, so that retentionMillis is the default.
	assumed bool
	// cutoffMillis is the oldest timestamp that has not expired, and marginMillis the oldest that is not about to.
	cutoffMillis, marginMillis int64
}

// ExpiryOf returns the Expiry of a topic with the given configs. A topic without any has the default retention.
func ExpiryOf(topic kadm.ResourceConfig, now time.Time) Expiry {
	if len(topic.Configs) == 0 {
		retention := defaultRetention.Milliseconds()
		cutoff := now.UnixMilli() - retention
		return Expiry{topic: topic.Name, retentionMillis: retention, assumed: true, cutoffMillis: cutoff}
	}
	configs := map[string]string{}
	for _, c := range topic.Configs {
		configs[c.Key] = c.MaybeValue()
	}
	retention, err := strconv.ParseInt(configs["retention.ms"], 10, 64)
	if err != nil || retention < 0 {
		return Expiry{}
	}
	deletes := strings.Contains(configs["cleanup.policy"], "delete") && configs["millrace.retention.paused"] != "true"
	if !deletes || configs["message.timestamp.type"] == "LogAppendTime" {
		return Expiry{}
	}
	cutoff := now.UnixMilli() - retention
	margin := min(retention/10, maxExpiryMargin.Milliseconds())
	return Expiry{topic: topic.Name, retentionMillis: retention, cutoffMillis: cutoff, marginMillis: cutoff + margin}
}

// isBefore reports whether a timestamp precedes a limit. A record without one ages from its append.
func isBefore(timestamp time.Time, limit int64) bool {
	millis := timestamp.UnixMilli()
	return millis >= 0 && millis < limit
}

// Affects reports whether retention can delete a record with this timestamp at once. Writing it needs consent.
func (e Expiry) Affects(timestamp time.Time) bool { return isBefore(timestamp, e.cutoffMillis) }

// Risk describes what Affects has found.
func (e Expiry) Risk() string {
	if e.assumed {
		return fmt.Sprintf("topic %s may at once delete records whose timestamps are past the default retention.ms=%d: "+
			"reading its own needs DESCRIBE_CONFIGS on it", e.topic, e.retentionMillis)
	}
	return fmt.Sprintf("topic %s would at once delete records whose timestamps are past its retention.ms=%d: "+
		"raise it to keep them", e.topic, e.retentionMillis)
}

// IsNear reports whether a record with this timestamp has not expired, but leaves consumers little time to read it.
func (e Expiry) IsNear(timestamp time.Time) bool {
	return isBefore(timestamp, e.marginMillis) && !e.Affects(timestamp)
}

// Warning describes what IsNear has found.
func (e Expiry) Warning() string {
	return fmt.Sprintf("topic %s will soon delete records whose timestamps are near its retention.ms=%d: "+
		"raise it to keep them", e.topic, e.retentionMillis)
}

// checkAge adds a risk if the destination's retention would delete a record with this timestamp at once.
func (d *destination) checkAge(timestamp time.Time, report *Report) {
	if d.expiry.Affects(timestamp) {
		addOnce(&report.Risks, "%s", d.expiry.Risk())
	}
	if d.expiry.IsNear(timestamp) {
		addOnce(&report.Warnings, "%s", d.expiry.Warning())
	}
}
