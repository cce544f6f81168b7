package changecheck

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/config"
)

// The ends of the names of the configs that are never meant to be a few milliseconds, or a few bytes.
var (
	longTimes = []string{
		"retention.ms", "segment.ms", "log.roll.ms", "max.compaction.lag.ms", "undelete.window.ms",
	}
	largeSizes = []string{
		"retention.bytes", "max.message.bytes", "message.max.bytes", "fetch.max.bytes", "throttled.rate",
	}
)

// NewTopicConfigs returns the changes for the configs of a topic that is to be created.
func NewTopicConfigs(topic string, configs map[string]*string) (changes []Change) {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		changes = append(changes, &Config{ID: ConfigID{KindTopic, topic, name}, Op: kmsg.IncrementalAlterConfigOpSet,
			Value: *configs[name], OfNewTopic: true})
	}
	return changes
}

// checkNumber refuses a number that is too large for its config, and doubts one that seems to be in another unit.
func (ch *Config) checkNumber() {
	n, err := strconv.ParseInt(strings.TrimSpace(ch.Value), 10, 64)
	if err != nil || ch.Secret || ch.Op != kmsg.IncrementalAlterConfigOpSet {
		return
	}
	name, key := ch.ID.Key, ch.ID.Definition()
	among := func(ends []string) bool {
		return slices.ContainsFunc(ends, func(end string) bool { return strings.HasSuffix(name, end) })
	}
	switch tiny := admin.TinySize(name, float64(n), ""); {
	case key != nil && CheckRange(name, key.Kind, ch.Value) != nil:
		ch.Refusal = &admin.Error{Kind: admin.Rejected, Code: kerr.InvalidConfig.Message,
			Message: CheckRange(name, key.Kind, ch.Value).Error()}
	case among(largeSizes) && tiny != "":
		ch.doubt("%s", tiny)
	case among(longTimes) && seemsCoarser(n):
		ch.doubt("%s=%d is only %v, since a number without a unit counts milliseconds; write a unit, as in %s",
			name, n, time.Duration(n)*time.Millisecond, withLikelyUnit(n))
	}
}

// CheckRange returns an error for a number that exceeds a config of 32 bits, which brokers call "not a number".
func CheckRange(name string, kind config.Kind, value string) error {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if err != nil || kind != config.Int || n <= math.MaxInt32 {
		return nil
	}
	return fmt.Errorf("%s cannot exceed %s", name, largestInt(name))
}

// largestInt describes the largest value of a config of 32 bits.
func largestInt(name string) string {
	largest := strconv.Itoa(math.MaxInt32)
	switch {
	case strings.Contains(name, ".bytes"):
		return largest + ", which is " + human.Bytes(math.MaxInt32)
	case strings.HasSuffix(name, ".ms"):
		return largest + ", which is about 24 days"
	}
	return largest
}

// seemsCoarser reports whether a number of milliseconds is less than a second, or is an odd time that would be whole
// hours or days if it counted seconds.
func seemsCoarser(ms int64) bool {
	const hour, day = 3600, 86_400
	wholeHours, wholeDays := ms%hour == 0 && ms%1000 != 0, ms%day == 0 && ms%60_000 != 0
	return ms > 0 && (ms < 1000 || wholeHours || wholeDays)
}

func withLikelyUnit(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10) + "d"
	}
	return strconv.FormatInt(n, 10) + "s"
}
