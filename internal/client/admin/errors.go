package admin

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/base/human"
)

// Kind classifies an Error.
type Kind int

// The kinds of errors.
const (
	Rejected Kind = iota // the cluster refused, or cannot do what was asked
	Invalid              // the request is malformed
	NotFound             // a topic, partition, group, broker or other resource does not exist
	Timeout              // the operation did not finish in time, and may be repeated
	// Unreachable means that the connection to a broker has failed.
	Unreachable
)

// Error is a failure that has been explained for an operator.
type Error struct {
	Kind    Kind
	Message string
	// Hint suggests what to do next. It may be empty.
	Hint string
	// Code is the name of the Kafka error code, if there was one.
	Code string
}

func (e *Error) Error() string { return e.Message }

// TopicError is an error about a topic.
type TopicError struct {
	Topic  string
	Err    error
	Detail string // the broker's error message
	// Record is the first invalid record of a rejected batch, counted from 1, or 0 if the broker has named none.
	Record int
}

// WithoutIndex removes the index of the invalid record from a message, for callers that number records themselves.
func (e TopicError) WithoutIndex(message string) string {
	return strings.TrimPrefix(message, fmt.Sprintf("record %d: ", e.Record-1))
}

func (e TopicError) Error() string { return fmt.Sprintf("topic %s: %v", e.Topic, e.Err) }

func (e TopicError) Unwrap() error { return e.Err }

// GroupError is an error about a consumer group.
type GroupError struct {
	Group string
	Err   error
}

func (e GroupError) Error() string { return fmt.Sprintf("group %s: %v", human.OneLine(e.Group), e.Err) }

func (e GroupError) Unwrap() error { return e.Err }

// Explain describes the error codes that are specific to groups, and returns nil for others.
func (e GroupError) Explain(code *kerr.Error) *Error {
	f := &Error{Kind: Rejected, Code: code.Message}
	group := human.OneLine(e.Group)
	switch {
	case errors.Is(code, kerr.GroupIDNotFound):
		f.Kind, f.Message = NotFound, "group "+group+" does not exist"
		f.Hint = "see `millrace group list`; a group is created when a member joins or offsets are committed"
	case errors.Is(code, kerr.NonEmptyGroup):
		f.Message = "group " + group + " has active members"
		f.Hint = "stop its consumers first; `millrace group describe " + group + "` lists them"
	case errors.Is(code, kerr.UnknownMemberID):
		f.Message = "group " + group + " has active members, and only they can commit its offsets"
		f.Hint = "stop its consumers first; `millrace group describe " + group + "` lists them"
	case errors.Is(code, kerr.GroupSubscribedToTopic):
		f.Message = "members of group " + group + " subscribe to the topic"
		f.Hint = "stop those consumers first; `millrace group describe " + group + "` lists them"
	case errors.Is(code, kerr.InconsistentGroupProtocol):
		f.Message = "group " + group + " has another type, or its members use another protocol or assignor"
		f.Hint = "see `millrace group list`; a share group is read with --share-group"
	case errors.Is(code, kerr.InvalidGroupID):
		f.Message = "group " + strconv.Quote(group) + ": not a valid name"
		f.Hint = "a group name must not be empty"
	default:
		return ExplainCoordinator("group "+group, code)
	}
	return f
}

// TransactionError is an error about a transactional ID.
type TransactionError struct {
	ID  string
	err error
}

func (e TransactionError) Error() string { return fmt.Sprintf("transactional id %q: %v", e.ID, e.err) }

func (e TransactionError) Unwrap() error { return e.err }

// Explain describes the error codes that are specific to transactions, and returns nil for others.
func (e TransactionError) Explain(code *kerr.Error) *Error {
	if errors.Is(code, kerr.TransactionalIDNotFound) {
		return &Error{Kind: NotFound, Code: code.Message, Hint: "see `millrace transaction list`",
			Message: fmt.Sprintf("the transactional id %q does not exist or has expired", e.ID)}
	}
	return ExplainCoordinator(fmt.Sprintf("the transactional id %q", e.ID), code)
}

// UserError is an error about a user.
type UserError struct {
	name   string
	err    error
	detail string
}

func (e UserError) Error() string { return fmt.Sprintf("user %s: %v", human.Printable(e.name), e.err) }

func (e UserError) Unwrap() error { return e.err }

// Explain describes the error codes that are specific to users, and returns nil for others.
func (e UserError) Explain(code *kerr.Error) *Error {
	if errors.Is(code, kerr.ResourceNotFound) {
		return &Error{Kind: NotFound, Code: code.Message, Message: "unknown user " + human.Printable(e.name), Hint: "see `millrace user list`"}
	}
	if e.detail != "" {
		return &Error{Kind: Rejected, Code: code.Message, Message: "user " + human.Printable(e.name) + ": " + e.detail}
	}
	return nil
}

// ExplainCoordinator explains the error codes of an unavailable coordinator, and returns nil for others.
func ExplainCoordinator(of string, code *kerr.Error) *Error {
	if !errors.Is(code, kerr.CoordinatorNotAvailable) && !errors.Is(code, kerr.CoordinatorLoadInProgress) && !errors.Is(code, kerr.NotCoordinator) {
		return nil
	}
	return &Error{Kind: Rejected, Code: code.Message, Message: "the coordinator of " + of + " is not available (" + code.Message + ")",
		Hint: "a broker may be starting or failing over, so try again; `millrace cluster describe` shows which are up, and brokers log " +
			"why a coordinator fails to load"}
}

// CollisionHint explains why a topic with a valid name can be refused with INVALID_TOPIC_EXCEPTION.
const CollisionHint = "the names of topics must differ in more than . and _"

// NoPartition returns the error for a partition that does not exist.
func NoPartition(topic string, partition int32, partitions int) error {
	return &Error{Kind: NotFound, Message: fmt.Sprintf("topic %s has no partition %d", topic, partition),
		Hint: fmt.Sprintf("it has %s, numbered from 0", human.Count(partitions, "partition"))}
}

// deniedResources maps authorization error codes to resource types.
var deniedResources = map[int16]string{
	kerr.TopicAuthorizationFailed.Code: "topic", kerr.GroupAuthorizationFailed.Code: "group", kerr.ClusterAuthorizationFailed.Code: "cluster",
	kerr.TransactionalIDAuthorizationFailed.Code: "transactional id", kerr.DelegationTokenAuthorizationFailed.Code: "delegation token",
}

// DeniedResource names the resource type of an authorization error code, and is empty for other codes.
func DeniedResource(code int16) string { return deniedResources[code] }
