package trial

import (
	"slices"
	"strconv"

	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// These exceed what the encoding, with any codec, adds to a batch and to a record.
const (
	maxBatchOverhead  = 128
	maxRecordOverhead = 16
)

// retentionMayDelete reports whether the retention that a topic was created with may have deleted an offset. With
// retention.bytes, that many bytes must remain after it. Every batch counts that is not known to begin earlier.
func (o *oracle) retentionMayDelete(l *partitionLog, offset int64) bool {
	configs := l.topic.plan.Configs
	i := slices.Index(configs, "retention.bytes")
	tracksBatches := slices.Contains(o.trial.topics, l.topic)
	if i < 0 || slices.Contains(configs, "retention.ms") || !tracksBatches {
		return l.hasRetention
	}
	needed, _ := strconv.Atoi(configs[i+1]) // the broker has validated it
	for _, b := range l.batches {
		id, _ := parseValue(b.Records[0].Value)
		at := o.values[id].offset
		if b.Outcome == client.Refused || (at >= 0 && at <= offset) {
			continue
		}
		needed -= maxBatchOverhead
		for _, r := range b.Records {
			needed -= len(r.Key) + len(r.Value) + maxRecordOverhead
		}
	}
	return needed <= 0
}

// mayBeDeleted reports whether a request or the topic's retention explains why an offset is out of range.
func (o *oracle) mayBeDeleted(l *partitionLog, offset int64) bool {
	requested := offset < l.maxStart
	return o.trial.exempt(checks.ExemptRetention, !requested && o.retentionMayDelete(l, offset)) || requested
}
