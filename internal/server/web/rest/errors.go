package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/memory"
	"millrace/node/access"
)

// Error is an error response. Code is an HTTP status, or one followed by two digits.
type Error struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
	Detail  string `json:"detail,omitempty"`
	// RetryAfter is in seconds.
	RetryAfter int `json:"-"`
}

// Errorf returns an Error.
func Errorf(code int, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

func (e *Error) Error() string { return e.Message }

// Status is the HTTP status.
func (e *Error) Status() int {
	if e.Code >= 1000 {
		return e.Code / 100
	}
	return e.Code
}

// Explain converts any error to its response.
func Explain(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*registry.Error](err); ok {
		return &Error{Code: e.Status, Message: e.Message}
	}
	if e, ok := errors.AsType[*admin.Error](err); ok {
		code := http.StatusBadRequest
		for n := int16(1); n < 256; n++ {
			if k := kerr.TypedErrorForCode(n); k.Message == e.Code {
				code = codeOf(k)
				break
			}
		}
		return &Error{Code: code, Message: e.Message}
	}
	if k, ok := errors.AsType[*kerr.Error](err); ok {
		return &Error{Code: codeOf(k), Message: err.Error()}
	}
	if errors.Is(err, schema.ErrBusy) || errors.Is(err, memory.ErrBusy) || errors.Is(err, memory.ErrSlowClient) {
		return Errorf(http.StatusServiceUnavailable, "%v", err)
	}
	if errors.Is(err, memory.ErrTooManyValues) {
		return Errorf(http.StatusRequestEntityTooLarge, "%v", err)
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrRecordTimeout) {
		return Errorf(50301, "the cluster did not respond in time: %v", err)
	}
	return &Error{Code: 50002, Message: err.Error()}
}

func codeOf(k *kerr.Error) int {
	switch {
	case admin.DeniedResource(k.Code) != "":
		return 40301
	case k == kerr.UnknownTopicOrPartition, k == kerr.UnknownTopicID, k == kerr.GroupIDNotFound:
		return 40403
	case k == kerr.ThrottlingQuotaExceeded:
		return http.StatusTooManyRequests
	case k == kerr.MessageTooLarge, k == kerr.RecordListTooLarge:
		return http.StatusRequestEntityTooLarge
	case k == kerr.UnknownServerError:
		return 50002
	case k.Retriable:
		return 50003
	}
	return 40002
}

// KafkaError converts the error code and message of a Kafka response.
func KafkaError(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	k := kerr.TypedErrorForCode(code)
	if message == nil || *message == "" {
		return k
	}
	return &Error{Code: codeOf(k), Message: *message}
}

// Fail writes an error response.
func Fail(w http.ResponseWriter, contentType string, err error) {
	e := Explain(err)
	if s := e.Status(); (s == http.StatusTooManyRequests || s == http.StatusServiceUnavailable) && w.Header().Get("Retry-After") == "" {
		w.Header().Set("Retry-After", strconv.Itoa(max(e.RetryAfter, 1)))
	}
	Write(w, contentType, e.Status(), e)
}

// Require returns a 403 unless the user has a permission.
func Require(u endpoint.User, to access.Operation, on access.Resource, name string) error {
	if u.Authorize(to, on, name) {
		return nil
	}
	return Errorf(40301, "%s is not authorized to %v %v %q", u.Who().User(), to, on, name)
}

// CheckQuota returns a 429 while the user is throttled.
func CheckQuota(u endpoint.User) error {
	if s := u.Throttled(); s > 0 {
		return &Error{Code: http.StatusTooManyRequests, Message: fmt.Sprintf("the quota is exceeded; retry in %d s", s), RetryAfter: s}
	}
	return nil
}

// budgetCode is the status of a write that CheckBudget has refused. Unlike 503 it leaves no doubt that nothing was
// written.
const budgetCode = http.StatusInsufficientStorage

// CheckBudget returns a 507 while a budget or a low disk refuses all partitions of a topic.
func CheckBudget(u endpoint.User, topic string) error {
	if why, all := u.LacksSpace(topic); all {
		return &Error{Code: budgetCode, Message: why}
	}
	return nil
}
