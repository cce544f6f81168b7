package console

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/client/admin"
	"millrace/internal/format/registry"
	"millrace/internal/server/web/memory"
)

// problem is an error as the user sees it. Message and Hint are worded like Go errors, and may have `code` in backquotes.
type problem struct {
	Status  int    `json:"status"`
	Message string `json:"error"`
	Hint    string `json:"hint,omitempty"`
}

func (p *problem) Error() string { return p.Message }

var errNoPage = &problem{Status: http.StatusNotFound, Message: "there is no page at this address"}

var errUnreachable = &problem{http.StatusServiceUnavailable, "a broker that this needs cannot be reached", retryHint}

const (
	aclHint   = "ask an administrator for an ACL; `millrace acl explain` shows which ones apply"
	retryHint = "a broker may be starting or failing over, so try again in a moment"
)

// explain converts any error of a handler.
func explain(err error) *problem {
	if p, ok := errors.AsType[*problem](err); ok {
		return p
	}
	if errors.Is(err, admin.ErrBrokerDown) {
		return errUnreachable
	}
	if e, ok := errors.AsType[*admin.Error](err); ok {
		return adminProblem(e)
	}
	if e, ok := errors.AsType[*registry.Error](err); ok {
		return registryProblem(e)
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return explainCode(err, code)
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok || errors.Is(err, memory.ErrTooManyValues) {
		return &problem{Status: http.StatusRequestEntityTooLarge, Message: "the form is too large"}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return &problem{http.StatusServiceUnavailable, "the cluster did not respond in time", retryHint}
	}
	_, unreachable := errors.AsType[*net.OpError](err)
	_, partly := errors.AsType[*kadm.ShardErrors](err)
	// The client library has no error type for a coordinator that has left the cluster.
	_, ofGroup := errors.AsType[admin.GroupError](err)
	if unreachable || partly || ofGroup {
		return errUnreachable
	}
	return &problem{http.StatusServiceUnavailable, err.Error(), retryHint}
}

func adminProblem(e *admin.Error) *problem {
	status := map[admin.Kind]int{admin.Invalid: http.StatusBadRequest, admin.NotFound: http.StatusNotFound, admin.Timeout: http.StatusServiceUnavailable}
	for _, denial := range []*kerr.Error{kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed} {
		if e.Code == denial.Message {
			return &problem{http.StatusForbidden, e.Message, aclHint}
		}
	}
	return &problem{cmp.Or(status[e.Kind], http.StatusUnprocessableEntity), e.Message, e.Hint}
}

func explainCode(err error, code *kerr.Error) *problem {
	if resource := admin.DeniedResource(code.Code); resource != "" {
		return &problem{http.StatusForbidden, "your ACLs on the " + resource + " do not allow this", aclHint}
	}
	if admin.ExplainCoordinator("", code) != nil {
		return &problem{http.StatusServiceUnavailable, "the coordinator is not available", retryHint}
	}
	var specific interface {
		Explain(*kerr.Error) *admin.Error
	}
	if errors.As(err, &specific) {
		if e := specific.Explain(code); e != nil {
			return adminProblem(e)
		}
	}
	on, _ := errors.AsType[admin.TopicError](err)
	switch {
	case code == kerr.UnknownTopicOrPartition || code == kerr.UnknownTopicID:
		return &problem{Status: http.StatusNotFound, Message: "topic " + on.Topic + " does not exist, or has no such partition"}
	case code == kerr.TopicAlreadyExists:
		return &problem{Status: http.StatusConflict, Message: "topic " + on.Topic + " already exists"}
	case code.Retriable:
		return &problem{http.StatusServiceUnavailable, cmp.Or(on.Detail, code.Description), retryHint}
	}
	return &problem{http.StatusUnprocessableEntity, cmp.Or(on.Detail, code.Description), admin.TopicConfigHint(on.Detail)}
}

func problemPage(p *problem) *page {
	titles := map[int]string{
		http.StatusForbidden: "Not allowed", http.StatusNotFound: "Not found", http.StatusServiceUnavailable: "Not available right now",
		http.StatusTooManyRequests: "Too many requests",
	}
	return &page{Template: "problem", Title: cmp.Or(titles[p.Status], "That did not work"), Status: p.Status, Data: p}
}
