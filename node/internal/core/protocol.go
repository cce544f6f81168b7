package core

// MoveToFront puts some of the topics of an answer before the others.
func MoveToFront[T any](topics []T, some []bool) []T {
	list := make([]T, 0, len(topics))
	for _, first := range []bool{true, false} {
		for i := range topics {
			if some[i] == first {
				list = append(list, topics[i])
			}
		}
	}
	return list
}

// StringValue is an optional string of the protocol: empty when null.
func StringValue(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// Bits of the operations that everybody may do as long as there are no ACLs: 1 << Kafka's AclOperation code.
const (
	TopicOperations   = 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<11
	clusterOperations = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12
	GroupOperations   = 1<<3 | 1<<6 | 1<<8 | 1<<10 | 1<<11
)

// NoOperations is told to who did not ask for operations.
const NoOperations int32 = -1 << 31

// MalformedRequestMessage is what Kafka's brokers say of INVALID_REQUEST when they have nothing better.
const MalformedRequestMessage = "This most likely occurs because of a request being malformed by the client library or the message was sent to an incompatible broker. See the broker logs for more details."

// NotHostedMessage is what they say of UNKNOWN_TOPIC_OR_PARTITION.
const NotHostedMessage = "This server does not host this topic-partition."

// NullString is an optional string of the protocol: null when empty.
func NullString(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
