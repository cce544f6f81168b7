package core

import (
	"encoding/json"
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/access"
)

// AdminCall binds one of the operations of package adminapi to its handler and the permission that it requires.
type AdminCall struct {
	Name     string
	Requires Requirements
	// permission is nil if the handler authorizes each resource.
	permission *Permission
	since      level.Level
	serve      func(c *Request, request []byte) (response any, err error)
}

// AdminHandler serves a call in the connection's write task. It may return a partial response with an error. The client
// gets the wire.ErrorCode that the error wraps, or UNKNOWN_SERVER_ERROR.
type AdminHandler[Q, R any] = func(*Request, *Q) (*R, error)

// Admin declares a call. Before the handler runs, core checks the permission and the feature level, and decodes the
// request. Unless the permission is DESCRIBE, it also writes the call's name to the audit log.
func Admin[Q, R any](name adminapi.Call[Q, R], p Permission, handler AdminHandler[Q, R]) AdminCall {
	return AdminAudited(name, p, handler, func(*Q) string {
		if p.Operation == access.Describe {
			return ""
		}
		return string(name)
	})
}

// AdminAudited is Admin with a function that describes the change for the audit log, without secrets. It returns "" for
// a request that changes nothing, such as a dry run or the poll of a running job.
func AdminAudited[Q, R any](name adminapi.Call[Q, R], p Permission, handler AdminHandler[Q, R], change func(*Q) string) AdminCall {
	call := AdminPerResource(name, Needs(p.Resource, p.Operation), func(c *Request, q *Q) (*R, error) {
		// The line precedes the change, whose outcome may remain unknown.
		if text := change(q); text != "" {
			c.AuditChange(p, text)
		}
		return handler(c, q)
	})
	call.permission = &p
	call.Requires.declared = p != Permission{}
	return call
}

// AdminPerResource declares a call whose permissions depend on the topics and groups that it concerns. As with a Route,
// the handler authorizes and audits.
func AdminPerResource[Q, R any](name adminapi.Call[Q, R], r Requirements, handler AdminHandler[Q, R]) AdminCall {
	return AdminCall{Name: string(name), Requires: r, serve: func(c *Request, request []byte) (any, error) {
		q := new(Q)
		if err := adminapi.Decode(request, q); err != nil {
			return nil, err
		}
		response, err := handler(c, q)
		if response == nil {
			return nil, err
		}
		return response, err
	}}
}

// Since restricts the call to clusters at or above a feature level.
func (a AdminCall) Since(l level.Level) AdminCall {
	a.since = l
	return a
}

// ServeAdmin responds to a payload of package adminapi. It fails if the payload is malformed.
func (c *Request) ServeAdmin(payload []byte) ([]byte, error) {
	return adminapi.Serve(payload, c.dispatchAdmin)
}

// ServeAdmin is the adminapi.Transport for callers in the broker's process. It bypasses authorization and the audit log.
func (b *Broker) ServeAdmin(payload []byte) ([]byte, error) {
	return b.InternalRequest().ServeAdmin(payload)
}

func (c *Request) dispatchAdmin(name string, request []byte) ([]byte, error) {
	call, ok := c.Broker.registry.adminCalls[name]
	if !ok {
		return nil, unregisteredCall(name)
	}
	if call.permission != nil {
		if code := c.Authorize(*call.permission); code != wire.ErrNone {
			return nil, code
		}
	}
	if at := c.Broker.Store.Catalog().Level(); at < call.since {
		return nil, &adminapi.Error{Code: wire.ErrUnsupportedVersion, Message: level.Refusal(call.since, at)}
	}
	response, failure := call.serve(c, request)
	if response == nil {
		return nil, failure
	}
	text, err := json.Marshal(response)
	if err != nil {
		return nil, fmt.Errorf("encode the response to %s: %w", name, err)
	}
	return text, failure
}
