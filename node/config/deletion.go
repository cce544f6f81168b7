package config

import "strconv"

// The configs of topic deletion, which Kafka does not have.
const (
	deletionProtection   = "millrace.deletion.protection"
	undeleteWindow       = "millrace.undelete.window.ms"
	brokerUndeleteWindow = "millrace.topic.undelete.window.ms"
)

// UndeleteWindowMs returns for how long a topic with the given overrides can be restored after its deletion.
func (l Layers) UndeleteWindowMs(overrides Values) int64 {
	s, _ := l.topic(TopicKey(undeleteWindow), overrides)
	ms, _ := strconv.ParseInt(s.Value, 10, 64)
	return ms
}
