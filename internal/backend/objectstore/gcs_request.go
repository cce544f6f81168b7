//go:build !wasip1

package objectstore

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

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/smithy-go/encoding/httpbinding"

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
		Transport: newTransport(),
		// After a redirect, net/http would turn a PUT or DELETE into a GET, whose success proves nothing.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// do sends a request, and maps its error to those of host.Bucket.
func (b *gcsBucket) do(q gcsRequest, deadline host.Instant) error {
	ctx, cancel := b.begin(deadline)
	defer cancel()
	err := b.send(ctx, q)
	if e, ok := errors.AsType[*storeError](err); ok && e.rejectsToken() {
		err = b.send(ctx, q) // only the rejection of a new token needs an operator
	}
	if e, ok := errors.AsType[*storeError](err); ok {
		return b.explain(q, e)
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("the object store is unreachable: %w", cmp.Or(context.Cause(ctx), failed.Err))
	}
	return err
}

func (b *gcsBucket) send(ctx context.Context, q gcsRequest) error {
	token, err := b.token.get(ctx)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("no access token from %s: %w", b.identity.origin, context.Cause(ctx))
	}
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, q.method, b.endpoint+httpbinding.EscapePath(q.path, false), http.NoBody)
	if err != nil {
		return err
	}
	r.URL.RawQuery = strings.ReplaceAll(q.query.Encode(), "+", "%20")
	maps.Copy(r.Header, q.header)
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	if len(q.body) > 0 {
		body, end := lend(q.body)
		defer end()
		r.Body, r.ContentLength = io.NopCloser(body), body.Size()
	}
	response, err := progressClient{b.client}.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		e := parseGCSError(response, token)
		if e.rejectsToken() {
			b.token.discard(token)
		}
		return e
	}
	if q.read == nil {
		return nil
	}
	return q.read(response)
}

func (e *storeError) rejectsToken() bool { return e.status == http.StatusUnauthorized || e.expired() }

func redactToken(text, token string) string {
	return sanitize(text, aws.Credentials{SessionToken: token})
}

// parseGCSError also keeps the element Details, in which Google names the principal and the missing permission.
func parseGCSError(r *http.Response, token string) *storeError {
	var body struct{ Code, Message, Details string }
	text, _ := io.ReadAll(io.LimitReader(r.Body, maxGCSError))
	_ = xml.Unmarshal(text, &body) // the status describes a response without XML, such as a proxy's
	return &storeError{
		status:     r.StatusCode,
		code:       redactToken(cmp.Or(body.Code, http.StatusText(r.StatusCode)), token),
		message:    redactToken(strings.TrimSpace(body.Message+" "+body.Details), token),
		retryAfter: parseRetryAfter(r.Header),
	}
}

func (b *gcsBucket) explain(q gcsRequest, e *storeError) error {
	refused := func(cause string) error { return fmt.Errorf("%w: %s (%w)", host.ErrBucketRefused, cause, e) }
	switch {
	case e.code == "NoSuchKey":
		return host.ErrNotExist
	case e.status == http.StatusPreconditionFailed:
		// The constraints of an organization policy have this status too.
		if q.header.Get(gcsCondition) == "" || e.mentions("constraint") {
			return refused("a policy forbids the request")
		}
		return host.ErrExist
	case e.throttled():
		return &host.ThrottledError{Message: e.Error(), RetryAfter: e.retryAfter}
	case e.code == "NoSuchBucket":
		return refused("the bucket " + b.name + " does not exist")
	case e.rejectsToken():
		return refused("the access token is not accepted")
	case e.code == "UserProjectMissing":
		return refused("buckets with Requester Pays are not supported")
	case e.code == "AccessDenied" && e.mentions("scope"):
		return refused("the machine's access scopes do not allow the request")
	case e.code == "AccessDenied" && !e.mentions("kms"):
		return refused("access denied: the identity needs " + q.permission + " on the bucket " + b.name)
	case e.refusal() || e.status == http.StatusMovedPermanently:
		return fmt.Errorf("%w: %w", host.ErrBucketRefused, e)
	}
	return e
}
