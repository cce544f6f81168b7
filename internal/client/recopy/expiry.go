package recopy

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// maxExpiryMargin limits how long before its expiry a record is at risk.
const maxExpiryMargin = 24 * time.Hour

// Expiry recognizes records that a topic's retention may delete soon after they are appended, because they keep an old
// timestamp. The zero value recognizes none.
type Expiry struct {
	topic           string
	retentionMillis int64
	// cutoffMillis is the oldest timestamp that is not at risk.
	cutoffMillis int64
}

// ExpiryOf returns the Expiry of a topic with the given configs.
func ExpiryOf(topic kadm.ResourceConfig, now time.Time) Expiry {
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
	// A record that has almost expired is at risk too: consumers need time to read it.
	margin := min(retention/10, maxExpiryMargin.Milliseconds())
	return Expiry{topic: topic.Name, retentionMillis: retention, cutoffMillis: now.UnixMilli() - retention + margin}
}

// Affects reports whether a record with this timestamp is at risk. One without a timestamp ages from its append.
func (e Expiry) Affects(timestamp time.Time) bool {
	millis := timestamp.UnixMilli()
	return millis >= 0 && millis < e.cutoffMillis
}

// Risk describes the risk to an operator.
func (e Expiry) Risk() string {
	return fmt.Sprintf("topic %s may soon delete records whose timestamps are near or past its retention.ms=%d: "+
		"raise it to keep them", e.topic, e.retentionMillis)
}

// checkAge adds a warning if the destination's retention may soon delete a record with this timestamp.
func (d *destination) checkAge(timestamp time.Time, report *Report) {
	if d.expiry.Affects(timestamp) {
		addOnce(&report.Warnings, "%s", d.expiry.Risk())
	}
}
