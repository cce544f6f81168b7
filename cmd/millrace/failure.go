package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/human"
)

// Exit codes; the package comment explains them.
const (
	exitDone        = 0
	exitFailed      = 1
	exitUsage       = 2
	exitNoBroker    = 3
	exitNotFound    = 4
	exitExists      = 5
	exitRefused     = 6
	exitTimeout     = 7
	exitInterrupted = 130
)

// failure is an error as it is shown: what happened, what to do, and the exit code.
type failure struct {
	exit    int
	message string
	hint    string
	kafka   string // the name of Kafka's error code, if it was one
}

func failureOf(f *failure) *failure { return f }

func (f *failure) Error() string { return f.message }

// usageError is a command line that cannot be understood.
type usageError struct {
	err     error
	command string
}

// usage marks err as an error in the command line of c.
func usageOf(c *cobra.Command, err error) error { return usageError{err, c.CommandPath()} }

func (e usageError) Error() string { return e.err.Error() }

// printFailure writes a failure to standard error.
func (s *session) printFailure(f *failure) {
	if s.json {
		data, err := json.Marshal(struct {
			Error string `json:"error"`
			Hint  string `json:"hint,omitempty"`
			Code  string `json:"code,omitempty"`
			Exit  int    `json:"exit"`
		}{f.message, f.hint, f.kafka, f.exit})
		if err == nil {
			fmt.Fprintf(s.err, "%s\n", data)
		}
		return
	}
	fmt.Fprintf(s.err, "millrace: %s\n", f.message)
	if f.hint != "" {
		fmt.Fprintf(s.err, "  %s\n", f.hint)
	}
}

// onTopic says which topic an error is about.
type onTopic struct {
	topic  string
	err    error
	detail string // what the broker said about it beyond the code
}

func (e onTopic) Error() string { return fmt.Sprintf("topic %s: %v", e.topic, e.err) }
func (e onTopic) Unwrap() error { return e.err }

// explain turns any error of a command into a failure.
func (s *session) explain(ctx context.Context, c *cobra.Command, err error) *failure {
	var ready *failure
	if errors.As(err, &ready) {
		return ready
	}
	var usage usageError
	if errors.As(err, &usage) {
		return &failure{exit: exitUsage, message: err.Error(), hint: "see `" + usage.command + " --help`"}
	}
	if ctx.Err() != nil {
		return &failure{exit: exitInterrupted, message: "interrupted"}
	}
	if f := s.explainLogin(err); f != nil {
		return f
	}
	var code *kerr.Error
	if errors.As(err, &code) {
		return explainCode(c, err, code)
	}
	at := strings.Join(s.brokers, ",")
	if some := (*kadm.ShardErrors)(nil); unreachable(err) && errors.As(err, &some) && !some.AllFailed {
		return &failure{exit: exitNoBroker, message: "a broker of the cluster is unreachable (" + human.RootCause(err).Error() + ")",
			hint: "`millrace cluster describe` shows which; failover takes seconds, so try again"}
	}
	if unreachable(err) {
		f := &failure{
			exit:    exitNoBroker,
			message: "no broker is reachable at " + at + " (" + human.RootCause(err).Error() + ")",
			hint:    "start one with `millrace start`, or specify another address with --brokers HOST:PORT",
		}
		if os.Getenv(brokersVariable) != "" && !c.Flags().Changed("brokers") {
			f.hint += "; " + brokersVariable + " sets this address"
		}
		return f
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kgo.ErrRecordTimeout) {
		return &failure{
			exit:    exitTimeout,
			message: "timed out: " + err.Error(),
			hint:    "the broker at " + at + " may be busy or stopping; try again" + moreTime(c),
		}
	}
	return &failure{exit: exitFailed, message: err.Error()}
}

// moreTime is the advice to give more time, for commands that can be given some.
func moreTime(c *cobra.Command) string {
	if c.Flags().Lookup("timeout") == nil || c.Name() == "consume" { // there it is how long to wait for records
		return ""
	}
	return ", or raise --timeout"
}

// explainCode words the error codes that people meet most, and names the others as Kafka does.
func explainCode(c *cobra.Command, err error, code *kerr.Error) *failure {
	f := &failure{exit: exitRefused, kafka: code.Message}
	var on onTopic
	topic := ""
	if errors.As(err, &on) {
		topic = " " + on.topic
	}
	var specific interface{ Explain(*kerr.Error) *failure }
	if errors.As(err, &specific) {
		if e := specific.Explain(code); e != nil {
			return failureOf(e)
		}
	}
	switch {
	case errors.Is(code, kerr.UnknownTopicOrPartition), errors.Is(code, kerr.UnknownTopicID):
		f.exit = exitNotFound
		f.message = "topic" + topic + " does not exist, or has no such partition"
		f.hint = "see `millrace topic list`"
		if topicMayBeNew[strings.TrimPrefix(c.CommandPath(), "millrace ")] {
			f.hint += ", or create it with `millrace topic create" + topic + "`"
		}
	case errors.Is(code, kerr.TopicAlreadyExists):
		f.exit = exitExists
		f.message = "topic" + topic + " already exists"
		f.hint = "see `millrace topic describe" + topic + "`; --if-not-exists suppresses this error"
	case errors.Is(code, kerr.InvalidConfig) && on.detail != "":
		f.message = "topic" + topic + ": " + on.detail
		f.hint = topicConfigHint(on.detail)
	case errors.Is(code, kerr.InvalidTopicException):
		f.message = "topic" + topic + ": not a valid name"
		f.hint = "a name has 1 to 249 of the characters a-z A-Z 0-9 . _ - and is neither . nor .."
	case errors.Is(code, kerr.MessageTooLarge), errors.Is(code, kerr.RecordListTooLarge):
		f.message = "a record is larger than topic" + topic + " accepts"
		f.hint = "the limit is the topic's max.message.bytes"
	case errors.Is(code, kerr.RequestTimedOut):
		f.exit = exitTimeout
		f.message = "the request timed out on the broker"
		f.hint = "try again" + moreTime(c)
	default:
		f.message = fmt.Sprintf("the broker rejected the request: %s (%s)", code.Message, strings.TrimSuffix(code.Description, "."))
		if topic != "" {
			f.message = "topic" + topic + ": " + f.message
		}
		if why := explainCoordinator("", code); why != nil {
			f.hint = why.hint
		}
	}
	if on.detail != "" && f.hint == "" && !strings.Contains(f.message, on.detail) {
		f.hint = on.detail
	}
	return f
}

// explainCoordinator words that the coordinator of something does not answer; nil when the code says something else.
func explainCoordinator(of string, code *kerr.Error) *failure {
	if !errors.Is(code, kerr.CoordinatorNotAvailable) && !errors.Is(code, kerr.CoordinatorLoadInProgress) && !errors.Is(code, kerr.NotCoordinator) {
		return nil
	}
	return &failure{exit: exitRefused, kafka: code.Message, message: "the coordinator of " + of + " is not available (" + code.Message + ")",
		hint: "a broker may be starting or failing over, so try again; `millrace cluster describe` shows which are up, and brokers log " +
			"why a coordinator fails to load"}
}

// topicMayBeNew are the commands whose user may want the topic that is missing. Who deletes one does not.
var topicMayBeNew = map[string]bool{"produce": true, "consume": true, "topic describe": true}

// noPartition says that a topic has no partition of that number.
func noPartition(topic string, partition int32, partitions int) error {
	return &failure{exit: exitNotFound, message: fmt.Sprintf("topic %s has no partition %d", topic, partition),
		hint: fmt.Sprintf("it has %s, numbered from 0", count(partitions, "partition"))}
}

// unreachable reports whether err means that no connection could be made or kept.
func unreachable(err error) bool {
	var dial *kgo.ErrFirstReadEOF
	var op *net.OpError
	var dns *net.DNSError
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET) || errors.As(err, &dial) ||
		errors.As(err, &op) || errors.As(err, &dns) || errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded)
}
