package mirror

import "errors"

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
	errTruncated = errors.New("the source was truncated")
	errOutdated  = errors.New("the source has removed tombstones or markers before they were copied")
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
