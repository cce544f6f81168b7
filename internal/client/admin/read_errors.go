package admin

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/client/logread"
)

// ReadError explains an error of package logread, which may be nil.
func ReadError(topic string, err error) error {
	if e, ok := errors.AsType[*logread.UnavailableError](err); ok {
		return PartitionUnavailable(topic, e.Partition, "try again")
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return TopicError{Topic: topic, Err: code}
	}
	if err != nil {
		return fmt.Errorf("reading topic %s: %w", topic, err)
	}
	return nil
}

// PartitionUnavailable is the error of a read that has given up on a partition.
func PartitionUnavailable(topic string, partition int32, hint string) error {
	return &Error{Kind: Timeout, Hint: hint, Message: fmt.Sprintf("partition %d of %s is unavailable", partition, topic)}
}
