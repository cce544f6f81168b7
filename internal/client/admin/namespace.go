package admin

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
)

// ErrNoNamespaces is the error of a cluster that does not know namespaces.
var ErrNoNamespaces error = &Error{
	Kind: Rejected, Message: "the cluster does not support namespaces", Hint: "they need Millrace",
}

// callNamespaces makes a call that any broker serves. After Current, that broker has confirmed its metadata.
func callNamespaces[Q, R any](ctx context.Context, k Client, call adminapi.Call[Q, R], q *Q) (*R, error) {
	foreign, err := k.isForeign(ctx)
	if err != nil {
		return nil, err
	}
	if foreign {
		return nil, ErrNoNamespaces
	}
	choose := k.ControllerID
	if _, current := k.reads.(currentReads); current {
		choose = k.chooseBroker
	}
	broker, err := choose(ctx)
	if err != nil {
		return nil, err
	}
	r, err := call.Invoke(k.transport(ctx, broker), q)
	var code error
	if refusal, ok := errors.AsType[*adminapi.Error](err); ok {
		code = kerr.ErrorForCode(int16(refusal.Code))
	}
	switch {
	case adminapi.IsUnknown(err):
		return nil, ErrNoNamespaces
	case errors.Is(code, kerr.RequestTimedOut), errors.Is(code, kerr.NotController):
		return nil, &Error{Kind: Timeout, Message: err.Error(), Hint: "`millrace cluster health` shows the cause"}
	case errors.Is(code, kerr.ResourceNotFound):
		return nil, &Error{Kind: NotFound, Message: err.Error(), Hint: "see `millrace namespace usage`"}
	}
	return r, callError(err)
}

// Namespaces lists all namespaces. It needs DESCRIBE on the cluster.
func (k Client) Namespaces(ctx context.Context) (*adminapi.NamespaceList, error) {
	return callNamespaces(ctx, k, adminapi.CallNamespaceList, &struct{}{})
}

// DeclareNamespace creates a namespace, or replaces the one with its prefix. The result lists the existing topics that
// break its limits.
func (k Client) DeclareNamespace(
	ctx context.Context, n adminapi.Namespace, dryRun bool,
) (*adminapi.NamespaceStatus, error) {
	q := &adminapi.NamespaceDeclaration{Namespace: n, DryRun: dryRun}
	return callNamespaces(ctx, k, adminapi.CallNamespaceDeclare, q)
}

// DeleteNamespace removes a namespace, and keeps its topics.
func (k Client) DeleteNamespace(ctx context.Context, prefix string) error {
	_, err := callNamespaces(ctx, k, adminapi.CallNamespaceDelete, &adminapi.NamespaceDeletion{Prefix: prefix})
	return err
}

// DescribeViolation returns a sentence about a limit that is broken.
func DescribeViolation(v adminapi.NamespaceViolation) string {
	if v.Topic == "" {
		return v.Message
	}
	return "topic " + v.Topic + " breaks a limit: " + v.Message
}

// NamespaceOf returns the namespace that a topic would have among some, or the zero value.
func NamespaceOf(byPrefix map[string]adminapi.Namespace, topic string) adminapi.Namespace {
	found := catalog.FindNamespace(topic, func(name string) *adminapi.Namespace {
		for prefix := name; prefix != ""; prefix = prefix[:len(prefix)-1] {
			if n, ok := byPrefix[prefix]; ok {
				return &n
			}
		}
		return nil
	})
	return *cmp.Or(found, &adminapi.Namespace{})
}
