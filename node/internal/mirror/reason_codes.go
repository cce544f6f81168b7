package mirror

import (
	"errors"

	"millrace/node/legacytext"
)

// The codes of the reasons in a mirror's status. Brokers exchange them, and `mirror status --json` shows those of partitions.
const (
	codeOther        = "other"
	codeTruncated    = "source-truncated"
	codeOutdated     = "tombstones-missed"
	codeComparing    = "comparing"
	codeUncompared   = "uncompared"
	codeUnconfirmed  = "unconfirmed"
	codeRecreated    = "source-recreated"
	codeQueueUnknown = "group-configs-unknown"
	codeRewritten    = "source-restored"
)

var (
	errTruncated = errors.New(legacytext.SourceTruncated)
	errOutdated  = errors.New(legacytext.TombstonesMissed)
)

// codeOf returns the code for the failure of a partition or a topic.
func codeOf(err error) string {
	switch {
	case errors.Is(err, errTruncated):
		return codeTruncated
	case errors.Is(err, errOutdated):
		return codeOutdated
	case errors.Is(err, errRecreated):
		return codeRecreated
	}
	return codeOther
}

// setTopicProblem records why a topic is not copied, or differs from its source.
func (s *syncStatus) setTopicProblem(topic, code, reason string) {
	if s.Topics == nil {
		s.Topics = map[string]string{}
	}
	if s.TopicCodes == nil {
		s.TopicCodes = map[string]string{}
	}
	s.Topics[topic], s.TopicCodes[topic] = reason, code
}

// addLegacyCodes derives the codes that the report of a broker up to release 0.4.0 lacks.
func (r *brokerStatus) addLegacyCodes() {
	if r.Coded {
		return
	}
	for _, t := range r.Topics {
		for i, p := range t.Partitions {
			t.Partitions[i].ReasonCode = legacyCode(p.Reason)
		}
	}
	if r.Synced == nil {
		return
	}
	r.Synced.TopicCodes = map[string]string{}
	for topic, reason := range r.Synced.Topics { //host:ordered each topic is independent
		r.Synced.TopicCodes[topic] = legacyCode(reason)
	}
	for _, note := range r.Synced.Notes {
		if cause, ok := legacytext.UnwatchedCause(note); ok {
			r.Synced.Unwatched = cause
		}
	}
}

func legacyCode(reason string) string {
	switch {
	case reason == "":
		return ""
	case legacytext.IsSourceTruncated(reason):
		return codeTruncated
	case legacytext.IsTombstonesMissed(reason):
		return codeOutdated
	case legacytext.IsComparing(reason):
		return codeComparing
	case legacytext.IsUncompared(reason):
		return codeUncompared
	case legacytext.IsSourceRestored(reason):
		return codeRewritten
	}
	return codeOther
}
