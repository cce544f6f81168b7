package foreigntext

import (
	"regexp"
	"strconv"
	"strings"
)

func mentions(err error, phrase string) bool {
	return err != nil && strings.Contains(err.Error(), phrase)
}

// IsBrokerTooOld reports whether franz-go has not sent a request, because the broker does not advertise it.
func IsBrokerTooOld(err error) bool { return mentions(err, "broker is too old") }

// IsOtherProtocol reports whether franz-go has read the bytes of another protocol as the size of a response.
func IsOtherProtocol(err error) bool { return mentions(err, "invalid large response size") }

// IsNoSuchPartition reports whether franz-go was given a record for a partition that its topic does not have.
func IsNoSuchPartition(err error) bool { return mentions(err, "invalid record partitioning choice") }

// UnknownJSONField returns the quoted name of the field that a strict decoder of encoding/json has rejected.
func UnknownJSONField(err error) (quoted string, ok bool) {
	return strings.CutPrefix(err.Error(), "json: unknown field ")
}

// IsJSONTooDeep reports whether encoding/json has reached its limit on nesting.
func IsJSONTooDeep(err error) bool { return mentions(err, "exceeded max depth") }

// IsRaftQuorumLoss reports whether a log line of etcd/raft says that a leader has stepped down for lack of a quorum.
func IsRaftQuorumLoss(line string) bool { return strings.Contains(line, "since quorum is not active") }

// IsUnknownResourceType reports whether Kafka 3 has rejected a kind of config resource that it does not have.
func IsUnknownResourceType(message string) bool {
	return strings.HasPrefix(message, "Unknown resource type") || strings.Contains(message, "sent to an incompatible broker")
}

// UnknownConfig returns the name in Kafka's message about an unknown config. Millrace uses the same words.
func UnknownConfig(message string) (name string, ok bool) {
	if !strings.HasPrefix(message, "Unknown ") {
		return "", false
	}
	return message[strings.LastIndexByte(message, ' ')+1:], true
}

var outOfRange = regexp.MustCompile(
	`^(\S+) must be (?:(?:in the range|greater than or equal to) (\d+)|less than or equal to \d)`)

// GroupConfigOutOfRange returns the name in Kafka's message about a group config beyond the broker's bounds, and the lower
// bound, or 0 if there is none. Millrace uses the same words.
func GroupConfigOutOfRange(message string) (name string, minimum int64, ok bool) {
	m := outOfRange.FindStringSubmatch(message)
	if m == nil {
		return "", 0, false
	}
	minimum, _ = strconv.ParseInt(m[2], 10, 64) // it is empty without a lower bound
	return m[1], minimum, true
}
