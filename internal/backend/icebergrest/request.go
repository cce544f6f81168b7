package icebergrest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

const (
	maxResponseBytes = 64 << 20
	maxErrorBytes    = 256 << 10 // Java servers include a stack trace

	// statusTokenExpired is the REST catalog specification's alternative to 401.
	statusTokenExpired = 419
)

// call sends an authenticated request: a POST if it has a body, or else a GET.
func (c *Client) call(ctx context.Context, target string, request, response any) (err error) {
	method, body := http.MethodGet, []byte(nil)
	if request != nil {
		method = http.MethodPost
		if body, err = json.Marshal(request); err != nil {
			return err
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	if err := c.auth.Authenticate(r, body); err != nil {
		return err
	}
	err = c.send(r, response)
	c.auth.Observe(statusOf(err))
	return err
}

// send decodes a successful response, unless into is nil.
func (c *Client) send(r *http.Request, into any) error {
	r.Header.Set("Accept", "application/json")
	r.Header.Set("User-Agent", "millrace")
	response, err := c.http.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return c.readError(r, response)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	if len(body) > maxResponseBytes {
		err = fmt.Errorf("it exceeds %d MiB", maxResponseBytes>>20)
	}
	if err == nil && into != nil {
		err = json.Unmarshal(body, into)
	}
	if err != nil {
		return fmt.Errorf("reading the response of %s: %w", r.URL.Host, err)
	}
	return nil
}

// statusError is a response other than 2xx.
type statusError struct {
	host, message string
	status        int
	// fromCatalog means that the body has the specification's format, unlike that of a proxy without a route.
	fromCatalog bool
}

func (e *statusError) Error() string {
	return fmt.Sprintf("%s responded with status %d: %.300q", e.host, e.status, e.message)
}

func (c *Client) readError(r *http.Request, response *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBytes)) // the status is of use without it
	e := &statusError{host: r.URL.Host, status: response.StatusCode, message: strings.TrimSpace(string(body))}
	var doc struct {
		Error *struct{ Message, Type string }
	}
	if json.Unmarshal(body, &doc) == nil && doc.Error != nil {
		e.fromCatalog, e.message = true, cmp.Or(doc.Error.Message, doc.Error.Type)
	}
	// Some servers repeat the request, and the message becomes part of a table's status.
	_, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	for _, secret := range []string{token, r.Header.Get("X-Amz-Security-Token"), c.config.ClientSecret, url.QueryEscape(c.config.ClientSecret)} {
		if secret != "" {
			e.message = strings.ReplaceAll(e.message, secret, "[hidden]")
		}
	}
	return e
}

func statusOf(err error) int {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e.status
	}
	return 0
}

// classify wraps err in meaning if the catalog itself has responded with this status.
func classify(err error, status int, meaning error) error {
	if e, ok := errors.AsType[*statusError](err); ok && e.status == status && e.fromCatalog {
		return fmt.Errorf("%w: %w", meaning, err)
	}
	return err
}
