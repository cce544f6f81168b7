package webtest

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// Client sends requests to one broker as one user. It follows no redirects and keeps no cookies.
type Client struct {
	cluster        *Cluster
	broker         int
	url            string
	name, password string
}

// Stranger returns a client without credentials, for the first broker.
func (c *Cluster) Stranger() Client { return Client{cluster: c} }

// As returns a client that sends Basic credentials.
func (c *Cluster) As(name, password string) Client {
	return Client{cluster: c, name: name, password: password}
}

// Admin returns a client that may do everything, whether the cluster is secured or not.
func (c *Cluster) Admin() Client {
	if c.secured {
		return c.As(Admin, Password(Admin))
	}
	return c.Stranger()
}

// On returns the client for the broker at an index.
func (k Client) On(broker int) Client {
	k.broker, k.url = broker, ""
	return k
}

// At returns the client for another base URL, such as a broker's RegistryURL.
func (k Client) At(url string) Client {
	k.url = url
	return k
}

// Request builds a request with the client's credentials. Headers are pairs of a name and a value.
func (k Client) Request(method, path string, body io.Reader, headers ...string) *http.Request {
	t := k.cluster.t
	t.Helper()
	if k.url == "" {
		k.url = k.cluster.URL(k.broker)
	}
	r, err := http.NewRequestWithContext(t.Context(), method, k.url+path, body)
	k.cluster.check("build a request", err)
	if k.name != "" {
		r.SetBasicAuth(k.name, k.password)
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	if name := r.Header.Get("Host"); name != "" {
		r.Host = name
	}
	return r
}

// Open sends a request, and returns the response with its body unread, as for a stream. The body closes when the test ends.
func (k Client) Open(method, path string, body io.Reader, headers ...string) *http.Response {
	t := k.cluster.t
	t.Helper()
	response, err := http.DefaultTransport.RoundTrip(k.Request(method, path, body, headers...))
	k.cluster.check(method+" "+path, err)
	t.Cleanup(func() { response.Body.Close() })
	return response
}

// Do sends a request and reads the response.
func (k Client) Do(method, path, body string, headers ...string) Response {
	t := k.cluster.t
	t.Helper()
	response := k.Open(method, path, strings.NewReader(body), headers...)
	text, err := io.ReadAll(response.Body)
	k.cluster.check("read the response to "+method+" "+path, err)
	return Response{Status: response.StatusCode, Header: response.Header, Body: string(text), t: t,
		request: method + " " + path, client: k}
}

// Get is Do for a GET request.
func (k Client) Get(path string, headers ...string) Response {
	k.cluster.t.Helper()
	return k.Do(http.MethodGet, path, "", headers...)
}

// Response is a response that has been read.
type Response struct {
	Status int
	Header http.Header
	Body   string

	t       testing.TB
	request string
	client  Client
}

// Want fails the test unless the response has the status, and its body contains each of the texts.
func (r Response) Want(status int, texts ...string) Response {
	r.t.Helper()
	if r.Status != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(r.Body, text) }) {
		r.t.Fatalf("%s: got %d %.2000s\nwant %d with %q", r.request, r.Status, r.Body, status, texts)
	}
	return r
}

// JSON decodes the body.
func (r Response) JSON(into any) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(r.Body), into); err != nil {
		r.t.Fatalf("%s: got %.2000s: %v", r.request, r.Body, err)
	}
}
