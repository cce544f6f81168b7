package cli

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
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
	"millrace/internal/base/topicname"
	"millrace/internal/client/admin"
	"millrace/internal/system/oserror"
)

// Exit codes. Scripts depend on them. The table in docs/cli.md is generated from these lines and their comments. A command that
// returns ExitInconclusive or ExitDrift says so in its help, which puts it into that table.
const (
	ExitOK           = 0   // success
	ExitFailed       = 1   // any other failure, or a failed check such as `cluster health` or `broker can-stop`
	ExitUsage        = 2   // invalid command line
	ExitNoBroker     = 3   // no broker is reachable
	ExitNotFound     = 4   // the topic, partition, group, broker or other resource does not exist
	ExitExists       = 5   // the resource already exists
	ExitRefused      = 6   // the request was rejected as invalid or unauthorized
	ExitTimeout      = 7   // timed out
	ExitInconclusive = 8   // the result is inconclusive or incomplete
	ExitDrift        = 9   // a dry run found differences
	ExitInterrupted  = 130 // interrupted
)

// Failure is an error as the user sees it: message, hint and exit code.
type Failure struct {
	Exit    int
	Message string
	Hint    string
	Code    string // the name of Kafka's error code, if it was one
}

// failureOf gives an error of package admin its exit code.
func failureOf(e *admin.Error) *Failure {
	exit := map[admin.Kind]int{
		admin.Rejected: ExitRefused, admin.Invalid: ExitUsage, admin.NotFound: ExitNotFound,
		admin.Timeout: ExitTimeout, admin.Unreachable: ExitNoBroker,
	}
	return &Failure{Exit: exit[e.Kind], Message: e.Message, Hint: e.Hint, Code: e.Code}
}

func (f *Failure) Error() string { return f.Message }

// UsageError is an invalid command line. Command is the path of the command whose help the hint refers to.
type UsageError struct {
	Err     error
	Command string
}

// Usage marks err as an error in the command line of c.
func Usage(c *cobra.Command, err error) error { return UsageError{err, c.CommandPath()} }

func (e UsageError) Error() string { return e.Err.Error() }

// printFailure writes a failure to standard error.
func (s *Session) printFailure(f *Failure) {
	if s.JSON {
		data, err := json.Marshal(struct {
			Error string `json:"error"`
			Hint  string `json:"hint,omitempty"`
			Code  string `json:"code,omitempty"`
			Exit  int    `json:"exit"`
		}{f.Message, f.Hint, f.Code, f.Exit})
		if err == nil {
			fmt.Fprintf(s.Err, "%s\n", data)
		}
		return
	}
	fmt.Fprintf(s.Err, "millrace: %s\n", f.Message)
	if f.Hint != "" {
		fmt.Fprintf(s.Err, "  %s\n", f.Hint)
	}
}

// explain converts any error of a command to a Failure.
func (s *Session) explain(ctx context.Context, c *cobra.Command, err error) *Failure {
	if ready, ok := errors.AsType[*Failure](err); ok {
		return ready
	}
	if explained, ok := errors.AsType[*admin.Error](err); ok {
		return failureOf(explained)
	}
	if usage, ok := errors.AsType[UsageError](err); ok {
		return &Failure{Exit: ExitUsage, Message: err.Error(), Hint: "see `" + usage.Command + " --help`"}
	}
	if ctx.Err() != nil {
		return &Failure{Exit: ExitInterrupted, Message: "interrupted"}
	}
	err = nameFailedBroker(err)
	if f := s.explainAuth(err); f != nil {
		return f
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return explainCode(c, err, code)
	}
	if admin.LacksRequest(err) {
		return &Failure{Exit: ExitFailed, Message: err.Error(), Hint: "the cluster's release or feature level lacks this feature; Kafka 3 has no share groups, for example"}
	}
	at := strings.Join(s.Brokers, ",")
	if Unreachable(err) {
		return s.explainUnreachable(c, err)
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kgo.ErrRecordTimeout) {
		return &Failure{
			Exit:    ExitTimeout,
			Message: "timed out: " + err.Error(),
			Hint:    "the broker at " + at + " may be busy or stopping; try again" + timeoutHint(c),
		}
	}
	return &Failure{Exit: ExitFailed, Message: err.Error()}
}

// explainUnreachable names the broker that failed. Once a bootstrap broker has responded, that may be any broker of the cluster.
func (s *Session) explainUnreachable(c *cobra.Command, err error) *Failure {
	cause := " (" + human.RootCause(err).Error() + ")"
	if s.connected {
		which := "a broker of the cluster"
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Addr != nil {
			if op.Op == "read" && op.Timeout() {
				return &Failure{Exit: ExitTimeout, Message: "timed out: the broker at " + op.Addr.String() + " did not respond", Hint: "try again" + timeoutHint(c)}
			}
			which += ", at " + op.Addr.String() + ","
			cause = " (" + human.RootCause(op).Error() + ")"
		}
		return &Failure{Exit: ExitNoBroker, Message: which + " is unreachable" + cause,
			Hint: "`millrace cluster describe` shows which brokers are down; failover takes seconds if a majority is up, so try again"}
	}
	f := &Failure{
		Exit:    ExitNoBroker,
		Message: "no broker is reachable at " + strings.Join(s.Brokers, ",") + cause,
		Hint:    "start one with `millrace start`, or specify another address with --brokers HOST:PORT",
	}
	if oserror.Is(err, syscall.ECONNRESET) {
		f.Hint = "a broker with a stalled disk resets connections, and so does a quota of connections for your address: " +
			"try again, check its /readyz, or specify another address with --brokers HOST:PORT"
	}
	if c.Name() == "health" && oserror.Is(err, syscall.ECONNREFUSED) {
		f.Hint = "a broker that is running may still wait for the controller quorum: its log and its /readyz " +
			"name the brokers to start; otherwise " + f.Hint
	}
	switch {
	case c.Flags().Changed("brokers"):
	case s.profile != "":
		f.Hint += "; profile " + s.profile + " sets this address"
	case os.Getenv(BrokersVariable) != "":
		f.Hint += "; " + BrokersVariable + " sets this address"
	}
	return f
}

// timeoutHint suggests a longer --timeout, for commands where that helps.
func timeoutHint(c *cobra.Command) string {
	if c.Flags().Lookup("timeout") == nil || c.Name() == "consume" { // its --timeout is an idle timeout
		return ""
	}
	return ", or raise --timeout"
}

// explainCode explains the common Kafka error codes, and reports the others by name.
func explainCode(c *cobra.Command, err error, code *kerr.Error) *Failure {
	f := &Failure{Exit: ExitRefused, Code: code.Message}
	var on admin.TopicError
	topic := ""
	if errors.As(err, &on) {
		topic = " " + on.Topic
	}
	var specific interface {
		Explain(*kerr.Error) *admin.Error
	}
	if errors.As(err, &specific) {
		if e := specific.Explain(code); e != nil {
			return failureOf(e)
		}
	}
	switch {
	case errors.Is(code, kerr.UnknownTopicOrPartition), errors.Is(code, kerr.UnknownTopicID):
		f.Exit = ExitNotFound
		f.Message = "topic" + topic + " does not exist, or has no such partition"
		f.Hint = "see `millrace topic list`"
		if topicMayBeNew[strings.TrimPrefix(c.CommandPath(), "millrace ")] {
			f.Hint += ", or create it with `millrace topic create" + topic + "`"
		}
		f.Hint += partitionHint(c, on.Topic)
	case errors.Is(code, kerr.TopicAlreadyExists):
		f.Exit = ExitExists
		f.Message = "topic" + topic + " already exists"
		f.Hint = "see `millrace topic describe" + topic + "`; --if-not-exists suppresses this error"
	case errors.Is(code, kerr.InvalidConfig) && on.Detail != "":
		f.Message = "topic" + topic + ": " + on.Detail
		f.Hint = admin.TopicConfigHint(on.Detail)
	case errors.Is(code, kerr.InvalidTopicException) && topicname.Valid(on.Topic) && on.Detail != "":
		f.Message = "topic" + topic + ": " + on.Detail
		if c.Name() == "create" {
			f.Hint = admin.CollisionHint
		}
	case errors.Is(code, kerr.InvalidTopicException):
		f.Message = "topic" + topic + ": not a valid name"
		f.Hint = "a name has 1 to 249 of the characters a-z A-Z 0-9 . _ - and is neither . nor .."
	case errors.Is(code, kerr.MessageTooLarge), errors.Is(code, kerr.RecordListTooLarge):
		f.Message = "a record is larger than topic" + topic + " accepts"
		f.Hint = "the limit is the topic's max.message.bytes"
	case errors.Is(code, kerr.PolicyViolation) && topic != "" && on.Detail == "":
		f.Message, f.Hint = "topic"+topic+" does not allow this ("+code.Message+")", admin.ReadOnlyHint
	case errors.Is(code, kerr.InvalidTimestamp):
		f.Message = "topic" + topic + " does not accept a record's timestamp (" + code.Message + ")"
		f.Hint = "the limits are the topic's message.timestamp.after.max.ms, by default one hour, and message.timestamp.before.max.ms"
	case errors.Is(code, kerr.RequestTimedOut):
		f.Exit = ExitTimeout
		f.Message = "the request timed out on the broker"
		if on.Detail != "" {
			f.Message += ": " + on.Detail
		}
		f.Hint = "try again" + timeoutHint(c)
	default:
		f.Message = fmt.Sprintf("the broker rejected the request: %s (%s)", code.Message, strings.TrimSuffix(code.Description, "."))
		if topic != "" {
			f.Message = "topic" + topic + ": " + f.Message
		}
		if why := admin.ExplainCoordinator("", code); why != nil {
			f.Hint = why.Hint
		}
	}
	if on.Detail != "" && f.Hint == "" && !strings.Contains(f.Message, on.Detail) {
		f.Hint = on.Detail
	}
	return f
}

// topicMayBeNew lists the commands for which creating a missing topic is a useful hint.
var topicMayBeNew = map[string]bool{"produce": true, "consume": true, "topic describe": true}

// Unreachable reports whether err means that no connection could be made or kept.
func Unreachable(err error) bool {
	var dial *kgo.ErrFirstReadEOF
	var op *net.OpError
	var dns *net.DNSError
	return oserror.Is(err, syscall.ECONNREFUSED) || oserror.Is(err, syscall.ECONNRESET) || errors.As(err, &dial) ||
		errors.As(err, &op) || errors.As(err, &dns) || errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded)
}
