package gcsstore

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/node/host"
)

// maxGCSError limits what is read of an error response.
const maxGCSError = 64 << 10

// gcsRequest is one request to Google Cloud Storage.
type gcsRequest struct {
	// path is not escaped.
	method, path string
	query        url.Values
	header       http.Header
	body         []byte
	// permission is what IAM requires for the request.
	permission string
	// read, if not nil, consumes a successful response.
	read func(*http.Response) error
}

func newGCSClient() *http.Client {
	return &http.Client{
		Transport: transfer.NewTransport(),
		// After a redirect, net/http would turn a PUT or DELETE into a GET, whose success proves nothing.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// do sends a request, and maps its error to those of host.Bucket.
func (b *gcsBucket) do(q gcsRequest, deadline host.Instant) error {
	ctx, cancel := b.Begin(deadline)
	defer cancel()
	err := b.send(ctx, q)
	if e, ok := errors.AsType[*transfer.StoreError](err); ok && rejectsToken(e) {
		err = b.send(ctx, q) // only the rejection of a new token needs an operator
	}
	if e, ok := errors.AsType[*transfer.StoreError](err); ok {
		return b.explain(q, e)
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("the object store is unreachable: %w", cmp.Or(context.Cause(ctx), failed.Err))
	}
	return err
}

func (b *gcsBucket) send(ctx context.Context, q gcsRequest) error {
	token, err := b.token.Get(ctx)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("no access token from %s: %w", b.identity.origin, context.Cause(ctx))
	}
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, q.method, b.endpoint+escapePath(q.path), http.NoBody)
	if err != nil {
		return err
	}
	r.URL.RawQuery = strings.ReplaceAll(q.query.Encode(), "+", "%20")
	maps.Copy(r.Header, q.header)
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	if len(q.body) > 0 {
		body, end := transfer.Lend(q.body)
		defer end()
		r.Body, r.ContentLength = io.NopCloser(body), body.Size()
	}
	response, err := transfer.ProgressClient{Next: b.client}.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		e := parseGCSError(response, token)
		if rejectsToken(e) {
			b.token.Discard(token)
		}
		return e
	}
	if q.read == nil {
		return nil
	}
	return q.read(response)
}

// escapePath escapes all but the unreserved characters and slashes. url.PathEscape would keep a plus sign, which stores
// may read as a space.
func escapePath(path string) string {
	return strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(path))
}

func rejectsToken(e *transfer.StoreError) bool {
	return e.Status == http.StatusUnauthorized || e.Expired()
}

// parseGCSError also keeps the element Details, in which Google names the principal and the missing permission.
func parseGCSError(r *http.Response, token string) *transfer.StoreError {
	var body struct{ Code, Message, Details string }
	text, _ := io.ReadAll(io.LimitReader(r.Body, maxGCSError))
	_ = xml.Unmarshal(text, &body) // the status describes a response without XML, such as a proxy's
	return &transfer.StoreError{
		Status:     r.StatusCode,
		Code:       transfer.Sanitize(cmp.Or(body.Code, http.StatusText(r.StatusCode)), token),
		Message:    transfer.Sanitize(strings.TrimSpace(body.Message+" "+body.Details), token),
		RetryAfter: transfer.ParseRetryAfter(r.Header),
	}
}

func (b *gcsBucket) explain(q gcsRequest, e *transfer.StoreError) error {
	refused := func(cause string) error { return fmt.Errorf("%w: %s (%w)", host.ErrBucketRefused, cause, e) }
	switch {
	case e.Code == "NoSuchKey":
		return host.ErrNotExist
	case e.Status == http.StatusPreconditionFailed:
		// The constraints of an organization policy have this status too.
		if q.header.Get(gcsCondition) == "" || e.Mentions("constraint") {
			return refused("a policy forbids the request")
		}
		return host.ErrExist
	case e.Throttled():
		return &host.ThrottledError{Message: e.Error(), RetryAfter: e.RetryAfter}
	case e.Code == "NoSuchBucket":
		return refused("the bucket " + b.name + " does not exist")
	case rejectsToken(e):
		return refused("the access token is not accepted")
	case e.Code == "UserProjectMissing":
		return refused("buckets with Requester Pays are not supported")
	case e.Code == "AccessDenied" && e.Mentions("scope"):
		return refused("the machine's access scopes do not allow the request")
	case e.Code == "AccessDenied" && !e.Mentions("kms"):
		return refused("access denied: the identity needs " + q.permission + " on the bucket " + b.name)
	case e.Refusal() || e.Status == http.StatusMovedPermanently:
		return fmt.Errorf("%w: %w", host.ErrBucketRefused, e)
	}
	return e
}
