package registryclient

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/system/parallel"
	"millrace/node/schemas"
)

const (
	// maxResponseBytes bounds the memory for one response.
	maxResponseBytes = 256 << 20
	// defaultTimeout limits a request of a command whose --timeout is unlimited.
	defaultTimeout = 30 * time.Second
)

// Client calls Confluent's API on one registry. It is safe for concurrent use.
type Client struct {
	// URL has no credentials, so it can be printed.
	URL string

	http          http.Client
	authorization string
	// renew, if not nil, returns the authorization for each request, since a command may outlive a token.
	renew func(context.Context) (string, error)
	// credentialsHint tells the user how to authenticate.
	credentialsHint string
	wantsGUIDs      bool
	// onStale, if not nil, is called for a response that may lack recent changes. Its error fails the request.
	onStale func() error
}

// WithGUIDs returns a client on the same connections that asks for the fields which registries hide from older clients.
func (c *Client) WithGUIDs() *Client {
	with := *c
	with.wantsGUIDs = true
	return &with
}

// Current returns a client on the same connections that fails where the registry's response may lack recent changes.
func (c *Client) Current() *Client {
	current := *c
	current.onStale = func() error {
		return &cli.Failure{Exit: cli.ExitFailed, Hint: "try again once its topic " + schemas.Topic + " has a leader",
			Message: "the registry at " + c.URL + " cannot confirm that it has all schemas"}
	}
	return &current
}

func newClient(s *cli.Session, at *url.URL, config *tls.Config) *Client {
	bare := *at
	bare.User = nil
	timeout := s.Timeout
	if timeout <= 0 {
		timeout = defaultTimeout
	}
	warn := sync.OnceValue(func() error {
		s.Note("warning: the registry at %s may lack recent changes, because %s has no leader", &bare, schemas.Topic)
		return nil
	})
	return &Client{URL: bare.String(), onStale: warn, http: http.Client{
		Timeout:       max(timeout, time.Second),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: (&net.Dialer{Timeout: s.ConnectLimit()}).DialContext, TLSClientConfig: config.Clone(),
			MaxIdleConnsPerHost: parallel.Requests,
		},
	}}
}

// Close releases the connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Error is a registry's refusal. It wraps the failure that the user sees.
type Error struct {
	Status int
	Code   schemas.Code

	instance string
	failure  *cli.Failure
}

func (e *Error) Error() string { return e.failure.Message }

func (e *Error) Unwrap() error { return e.failure }

// Status returns the HTTP status of a refusal, or 0 for another error.
func Status(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Status
	}
	return 0
}

// Code returns the error_code of a refusal, or 0 for another error.
func Code(err error) schemas.Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return 0
}

// Get decodes the response for a path, which may have a query.
func (c *Client) Get(ctx context.Context, path string, into any) error {
	return c.Do(ctx, http.MethodGet, path, nil, into)
}

// Do sends body as JSON, and decodes the response. Either may be nil.
func (c *Client) Do(ctx context.Context, method, path string, body, into any) error {
	var sent bytes.Buffer
	if body != nil {
		e := json.NewEncoder(&sent)
		e.SetEscapeHTML(false)
		if err := e.Encode(body); err != nil {
			return err
		}
	}
	q, err := http.NewRequestWithContext(ctx, method, c.URL+path, &sent)
	if err != nil {
		return err
	}
	const mediaType = "application/vnd.schemaregistry.v1+json"
	q.Header.Set("Accept", mediaType)
	q.Header.Set("Content-Type", mediaType)
	if c.wantsGUIDs {
		q.Header.Set("Confluent-Accept-Unknown-Properties", "true")
	}
	authorization := c.authorization
	if c.renew != nil {
		if authorization, err = c.renew(ctx); err != nil {
			return err
		}
	}
	if authorization != "" {
		q.Header.Set("Authorization", authorization)
	}
	a, err := c.http.Do(q)
	if err != nil {
		return c.unreachable(ctx, err)
	}
	defer a.Body.Close()
	text, err := io.ReadAll(io.LimitReader(a.Body, maxResponseBytes))
	switch {
	case err != nil:
		return c.unreachable(ctx, err)
	case a.StatusCode/100 != 2:
		return c.refusal(a, text)
	case into != nil && !decode(text, into):
		return &cli.Failure{Exit: cli.ExitFailed, Message: fmt.Sprintf("the server at %s did not respond as a Schema Registry: %.60q", c.URL, text)}
	case c.onStale != nil && a.Header.Get(adminapi.StaleHeader) != "" && into != nil:
		return c.onStale()
	}
	return nil
}

// decode reports whether a text is a value of the target's type. JSON's null fits every type, and would be an empty list.
func decode(text []byte, into any) bool {
	return string(bytes.TrimSpace(text)) != "null" && json.Unmarshal(text, into) == nil
}

func (c *Client) unreachable(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	if rejected, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &cli.Failure{Exit: cli.ExitRefused, Message: fmt.Sprintf("the certificate of the registry at %s is not valid: %v", c.URL, rejected.Err),
			Hint: "schema.registry.ssl.truststore.location in the client properties names the CA to trust"}
	}
	if dial, _ := errors.AsType[*net.OpError](err); errors.Is(err, context.DeadlineExceeded) && (dial == nil || dial.Op != "dial") {
		return &cli.Failure{Exit: cli.ExitTimeout, Message: "timed out: the registry at " + c.URL + " did not respond", Hint: "try again"}
	}
	return &cli.Failure{Exit: cli.ExitNoBroker, Message: fmt.Sprintf("no registry is reachable at %s (%v)", c.URL, human.RootCause(err))}
}

func (c *Client) refusal(a *http.Response, text []byte) error {
	var said struct {
		Code    schemas.Code `json:"error_code"`
		Message string
	}
	f := &cli.Failure{Exit: cli.ExitRefused}
	if json.Unmarshal(text, &said) != nil || said.Code == 0 {
		said.Code, f.Exit, f.Message = 0, cli.ExitFailed, fmt.Sprintf("the server at %s responded %s: %.100q", c.URL, a.Status, text)
	} else {
		f.Message, f.Code = human.OneLine(said.Message), strconv.Itoa(int(said.Code))
	}
	switch {
	case a.StatusCode == http.StatusUnauthorized:
		f.Exit, f.Message, f.Hint = cli.ExitRefused, "the registry at "+c.URL+" requires authentication", c.credentialsHint
		if c.authorization != "" {
			f.Message = "the registry at " + c.URL + " rejected the credentials"
		}
	case said.Code == schemas.SubjectNotFound || said.Code == schemas.VersionNotFound || said.Code == schemas.SchemaNotFound:
		f.Exit, f.Hint = cli.ExitNotFound, listHint
	case said.Code == schemas.ReferenceExists:
		f.Hint = "delete the schemas that refer to it first"
	case said.Code == 50002:
		f.Exit, f.Hint = cli.ExitTimeout, "try again"
	case a.StatusCode == http.StatusServiceUnavailable:
		f.Exit, f.Hint = cli.ExitFailed, "try again"
	case a.StatusCode >= http.StatusInternalServerError:
		f.Exit = cli.ExitFailed
	}
	return &Error{Status: a.StatusCode, Code: said.Code, instance: a.Header.Get(adminapi.InstanceHeader), failure: f}
}

const listHint = "see `millrace schema list`"
