package core

// MoveToFront moves the marked topics of a response to the front, keeping their order.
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

// StringValue returns the value of a nullable string, or "" for null.
func StringValue(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// The operation masks of each resource type: 1 << Kafka's AclOperation code.
const (
	TopicOperations   = 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<11
	clusterOperations = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12
	GroupOperations   = 1<<3 | 1<<6 | 1<<8 | 1<<10 | 1<<11
)

// NoOperations is the mask for a client that did not request authorized operations.
const NoOperations int32 = -1 << 31

// MalformedRequestMessage is Kafka's default message for INVALID_REQUEST.
const MalformedRequestMessage = "This most likely occurs because of a request being malformed by the client library or the message was sent to an incompatible broker. See the broker logs for more details."

// NotHostedMessage is Kafka's default message for UNKNOWN_TOPIC_OR_PARTITION.
const NotHostedMessage = "This server does not host this topic-partition."

// NullString returns a nullable string that is null for "".
func NullString(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
