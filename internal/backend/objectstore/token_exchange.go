//go:build !wasip1

package objectstore

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"millrace/node/host"
)

// maxTokenResponse limits the response of a token service.
const maxTokenResponse = 1 << 20

// tokenFailure classifies the error of a token service. An outage is retried for as long as a 503 of the store.
func tokenFailure(message string, transient bool) error {
	if transient {
		return &host.ThrottledError{Message: message, RetryAfter: renewalPause}
	}
	return fmt.Errorf("%w: %s", host.ErrBucketRefused, message)
}

// tokenExchange carries the requests for one token. The library sends some without a context, and reduces most errors
// to text, so the deadline and the kind of a failure are handled here.
type tokenExchange struct {
	ctx  context.Context
	next *http.Transport
	// retriesNotFound is for Azure's metadata service, which responds with 404 while it is being updated.
	retriesNotFound bool
	// transient is set unless the last request was rejected, or none was sent.
	transient bool
}

func (x *tokenExchange) RoundTrip(r *http.Request) (*http.Response, error) {
	x.transient = true
	response, err := x.next.RoundTrip(r.WithContext(x.ctx))
	if err != nil {
		return nil, err
	}
	switch response.StatusCode {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		x.transient = false
	case http.StatusNotFound:
		x.transient = x.retriesNotFound
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{io.LimitReader(response.Body, maxTokenResponse), response.Body}
	return response, nil
}
