package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// rewordedError is an error with another text.
type rewordedError struct {
	error
	text string
}

func (e rewordedError) Error() string { return e.text }

func (e rewordedError) Unwrap() error { return e.error }

// nameFailedBroker rewords the error of a request to several brokers, and returns others as they are. The client
// library counts "shard errors", which have nothing to do with Millrace's shards, and does not name the broker.
func nameFailedBroker(err error) error {
	parts, ok := errors.AsType[*kadm.ShardErrors](err)
	if !ok || len(parts.Errs) == 0 {
		return err
	}
	first, who := parts.Errs[0], "a broker"
	if first.Broker.NodeID >= 0 {
		who = fmt.Sprint("broker ", first.Broker.NodeID)
	}
	plain := fmt.Sprintf("the request to %s failed (%v)", who, first.Err)
	return rewordedError{err, strings.Replace(err.Error(), parts.Error(), plain, 1)}
}
