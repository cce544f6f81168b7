package transfer

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"millrace/node/host"
)

// maxTokenResponse limits the response of a token service.
const maxTokenResponse = 1 << 20

// TokenFailure classifies the error of a token service. An outage is retried for as long as a 503 of the store.
func TokenFailure(message string, transient bool) error {
	if transient {
		return &host.ThrottledError{Message: message, RetryAfter: renewalPause}
	}
	return fmt.Errorf("%w: %s", host.ErrBucketRefused, message)
}

// TokenExchange carries the requests for one token. The library sends some without a context, and reduces most errors
// to text, so the deadline and the kind of a failure are handled here.
type TokenExchange struct {
	Context context.Context
	Next    *http.Transport
	// RetriesNotFound is for Azure's metadata service, which responds with 404 while it is being updated.
	RetriesNotFound bool
	// Transient is set unless the last request was rejected, or none was sent.
	Transient bool
}

// RoundTrip implements http.RoundTripper.
func (x *TokenExchange) RoundTrip(r *http.Request) (*http.Response, error) {
	x.Transient = true
	response, err := x.Next.RoundTrip(r.WithContext(x.Context))
	if err != nil {
		return nil, err
	}
	switch response.StatusCode {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		x.Transient = false
	case http.StatusNotFound:
		x.Transient = x.RetriesNotFound
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{io.LimitReader(response.Body, maxTokenResponse), response.Body}
	return response, nil
}
